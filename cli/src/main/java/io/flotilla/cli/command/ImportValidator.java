package io.flotilla.cli.command;

import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_DAMAGED;
import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_ELSEWHERE;
import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_OTHER_DATABASE;
import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_TOO_LONG;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.rdb.DumpFile;
import io.flotilla.cli.rdb.DumpFormat;
import io.flotilla.cli.rdb.DumpSource;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportCounts;
import io.flotilla.proto.admin.ImportLeftOut;
import io.flotilla.proto.admin.ImportPlace;
import io.flotilla.proto.admin.ImportProgress;
import io.flotilla.proto.admin.ImportReport;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Decides whether a dump may be loaded. A node parses the whole dump without loading it; this class
 * evaluates the result and looks for AOF files with later writes.
 */
final class ImportValidator {
  /** Size of the RDB trailer after the last position: the EOF marker and the checksum. */
  private static final int TRAILER_BYTES = 9;

  private final CliContext context;
  private final RdbUpload transfer;
  private final Path file;
  private final boolean skipInvalid;

  /**
   * Creates a validator.
   *
   * @param file the dump's name as the user gave it, for messages
   * @param skipInvalid whether to accept a dump with data that cannot be loaded
   */
  ImportValidator(CliContext context, RdbUpload transfer, Path file, boolean skipInvalid) {
    this.context = context;
    this.transfer = transfer;
    this.file = file;
    this.skipInvalid = skipInvalid;
  }

  /** Validates the whole dump. Returns whether any needed data would be skipped. */
  boolean check(DumpSource dump, ImportBegin options, ImportReport.Builder report) {
    ImportBegin begin = options.toBuilder().setCheckOnly(true).build();
    ImportProgress last = transfer.validateOnNode(dump, begin);
    ImportCounts counts = last.getCounts();
    if (counts.getOtherDatabases() > 0 && options.getDatabasesCount() == 0) {
      throw badFile(
          "other-databases",
          "The file contains "
              + ImportReports.describeSkipped(counts, IMPORT_LEFT_OUT_REASON_OTHER_DATABASE)
              + (options.getKeepDatabases()
                  ? ", but a cluster has only databases 0 to 15, and only database 0 until 'flotilla"
                      + " upgrade finalize' has raised it to feature level 3. Use"
                  : ", but the cluster port has only database 0. Use --keep-databases to load them"
                      + " for the plain port,")
              + " --database 0 to skip them, --database N to load another database, or"
              + " --all-databases to merge them. Nothing was loaded.");
    }
    List<ImportLeftOut> later = laterWrites(dump, last.getPlace());
    if (!skipInvalid) {
      rejectIfInvalid(counts, later);
    }
    printNotices(dump, last.getPlace(), later);
    printMemoryWarnings(last.getMemoryWarningsList());
    ImportCounts all = counts.toBuilder().addAllLeftOut(later).build();
    ImportReports.addFileInfo(report.setCheckedOnly(true).setCounts(all), last);
    return ImportReports.incomplete(all);
  }

  private void printMemoryWarnings(List<String> warnings) {
    if (!warnings.isEmpty()) {
      warnings.forEach(warning -> context.err().println("Warning: " + warning + "."));
      context
          .err()
          .println(
              "Unless keys are replaced or evicted, loading will stop when memory is full. Raise -Xmx"
                  + " (or maxmemory, if it is set) or add nodes; a stopped load continues with --resume.");
      context.err().flush();
    }
  }

  /** Prints notices about conditions that lose no data. */
  private void printNotices(DumpSource dump, ImportPlace end, List<ImportLeftOut> later) {
    long trailingBytes = dump.size() - end.getOffset() - TRAILER_BYTES;
    if (later.isEmpty()
        && dump instanceof DumpFile dumpFile
        && DumpFormat.isBase(dumpFile.header())) {
      context
          .err()
          .println(
              file
                  + " is the base of an append-only file. No files with later writes were found in"
                  + " its directory.");
    } else if (later.isEmpty() && trailingBytes > 0) {
      context
          .err()
          .println(
              trailingBytes
                  + " bytes after the end of the dump are ignored, as they are by Redis.");
    }
  }

  private void rejectIfInvalid(ImportCounts counts, List<ImportLeftOut> later) {
    String hint = " Use --skip-invalid to load the rest. Nothing was loaded.";
    if (!later.isEmpty()) {
      String where =
          String.join(", ", later.stream().flatMap(l -> l.getKeysList().stream()).toList());
      throw badFile("later-writes", DumpFormat.baseOnlyMessage(file, where) + "." + hint);
    }
    if (counts.getTooLong() > 0) {
      throw badFile(
          "too-long",
          "The file contains "
              + ImportReports.describeSkipped(counts, IMPORT_LEFT_OUT_REASON_TOO_LONG)
              + ". Increase write.max-command-mebibytes on all nodes."
              + hint);
    }
    String damaged =
        ImportReports.describeSkipped(
            counts, IMPORT_LEFT_OUT_REASON_DAMAGED, IMPORT_LEFT_OUT_REASON_ELSEWHERE);
    if (!damaged.isEmpty()) {
      throw badFile("damaged-keys", "The file contains " + damaged + "." + hint);
    }
  }

  /** If the dump is the base of an append-only file, reports where its later writes are stored. */
  static List<ImportLeftOut> laterWrites(DumpSource bytes, ImportPlace end) {
    if (!(bytes instanceof DumpFile dump) || !DumpFormat.isBase(dump.header())) {
      return List.of();
    }
    List<String> where =
        new ArrayList<>(
            DumpFormat.incrementalFiles(dump.path()).stream()
                .map(part -> String.valueOf(part.getFileName()))
                .toList());
    if (dump.size() > end.getOffset() + TRAILER_BYTES) {
      where.add("the AOF tail of the same file");
    }
    return where.isEmpty()
        ? List.of()
        : List.of(
            ImportLeftOut.newBuilder()
                .setReason(IMPORT_LEFT_OUT_REASON_ELSEWHERE)
                .setWhat("files with writes newer than this AOF base")
                .setCount(where.size())
                .setMissed(true)
                .addAllKeys(where)
                .build());
  }

  private static CliException badFile(String reason, String message) {
    return new CliException(ExitCode.BAD_FILE, reason, message);
  }
}
