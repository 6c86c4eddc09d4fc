package io.flotilla.cli.command;

import com.google.protobuf.ByteString;
import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.OverallProgress;
import io.flotilla.cli.rdb.DumpFormat;
import io.flotilla.cli.rdb.PipedDump;
import io.flotilla.cli.recovery.RecoveryProcess;
import io.flotilla.cli.recovery.WorkDirectory;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportCheckpoint;
import io.flotilla.proto.admin.ImportDeadlines;
import io.flotilla.proto.admin.ImportReport;
import io.flotilla.proto.follow.DescribeTargetRequest;
import io.flotilla.proto.follow.FollowGrpc;
import io.flotilla.proto.recovery.ArchiveExport;
import io.flotilla.proto.recovery.RecoveryRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.PositionalParamSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.Spec;

/**
 * {@code flotilla restore}: an import with support for backups. An empty cluster becomes a copy of
 * the backed-up one; a cluster with keys gets only the requested data.
 *
 * <p>A file is validated in full before loading starts. A pipe cannot be, so it is only restored
 * into an empty cluster, where a partial restore damages nothing.
 */
@Command(
    name = "restore",
    description = {
      "Restore a backup, or any Redis RDB file, into a running cluster with any"
          + " number of shards.",
      "Function libraries and search indexes are restored with the keys."
          + " An empty cluster also gets the"
          + " backup's settings and ACL users. Restoring into a cluster that has keys"
          + " requires --existing. Use - as FILE to read standard input; the cluster must"
          + " then be empty, because a pipe cannot be validated first.",
      "With --from instead of FILE, restore the data of an earlier time from an archive."
          + " No key is deleted. To undo a FLUSHALL and keep the later writes, use --from URL"
          + " --before-flush last --existing skip.",
      "Every key reported as loaded has been acknowledged by the cluster. To continue"
          + " an interrupted restore, run the same command with --resume.",
      "Exits with 0 if everything was loaded, 10 if some data could not be loaded, 11"
          + " if the restore stopped partway, or 12 if the file was rejected or the archive lacks the requested data."
    })
public final class RestoreCommand extends ImportCommand {
  /** How to restore TTLs. */
  enum TtlMode {
    KEEP(ImportDeadlines.IMPORT_DEADLINES_UNSPECIFIED),
    SHIFT(ImportDeadlines.IMPORT_DEADLINES_SHIFT),
    DROP(ImportDeadlines.IMPORT_DEADLINES_DROP);

    private final ImportDeadlines message;

    TtlMode(ImportDeadlines message) {
      this.message = message;
    }

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  private static final List<String> ARCHIVE_OPTIONS =
      List.of("--at", "--before-flush", "--cluster", "--history", "--heap", "--temp-dir");
  private static final List<String> FILE_OPTIONS = List.of("--resume", "--restart", "--checkpoint");

  /** Below this level, a check must reject an export that has numbered databases. */
  private static final int ALL_DATABASES_LEVEL = 3;

  private long restoreTimeMillis = System.currentTimeMillis();

  /** Whether this cluster wrote the archive. Its users and settings are then the newer ones. */
  private boolean isOwnArchive;

  @Spec private CommandSpec spec = CommandSpec.create();

  @Option(
      names = "--match",
      paramLabel = "GLOB",
      description =
          "Restore only keys that match this KEYS-style pattern, for example 'user:17:*'."
              + " Repeatable. Settings, users and function libraries are not restored,"
              + " and search indexes only with '*'.")
  private List<String> patterns = new ArrayList<>();

  @Option(
      names = "--ttl",
      paramLabel = "keep|shift|drop",
      description =
          "How to restore TTLs. keep: use the original expiration times and skip keys"
              + " that have since expired. shift: extend them by the age of the backup. drop:"
              + " remove them. Default: ${DEFAULT-VALUE}.",
      defaultValue = "keep")
  private TtlMode ttlMode = TtlMode.KEEP;

  @Option(
      names = "--from",
      paramLabel = "URL",
      description =
          "Restore from this archive instead of a file: a directory, or s3://BUCKET/PREFIX.")
  private @Nullable String archiveUrl;

  @Mixin private RecoveryOptions.Target archiveTarget = new RecoveryOptions.Target();
  @Mixin private RecoveryOptions.Source archiveSource = new RecoveryOptions.Source();
  @Mixin private RecoveryOptions.Replay archiveReplay = new RecoveryOptions.Replay();

  private RestoreCommand(CliContext context) {
    super(context);
  }

  /** Returns the command. Unlike that of an import, its FILE is optional. */
  public static CommandLine commandLine(CliContext context) {
    CommandLine line = new CommandLine(new RestoreCommand(context));
    PositionalParamSpec file = line.getCommandSpec().positionalParameters().getFirst();
    PositionalParamSpec optional =
        PositionalParamSpec.builder()
            .index("0")
            .arity("0..1")
            .paramLabel(file.paramLabel())
            .description(file.description())
            .type(file.type())
            .getter(file.getter())
            .setter(file.setter())
            .hasInitialValue(false)
            .build();
    line.getCommandSpec().remove(file).addPositional(optional);
    return line;
  }

  @Override
  ImportBegin begin() {
    ImportBegin.Builder begin =
        super.begin().toBuilder().setDeadlines(ttlMode.message).setMomentMillis(restoreTimeMillis);
    begin.setKeepDatabases(!selectsDatabases());
    patterns.forEach(pattern -> begin.addMatching(ByteString.copyFromUtf8(pattern)));
    return begin.build();
  }

  @Override
  ImportBegin initialBegin() {
    long keys = keys();
    if (keys > 0 && !spec.commandLine().getParseResult().hasMatchedOption("--existing")) {
      throw new CliException(
          ExitCode.REFUSED,
          "not-empty",
          "The cluster already has "
              + keys
              + " keys. Choose how to handle conflicting keys with --existing replace, skip or"
              + " fail. Nothing was loaded.");
    }
    return begin().toBuilder()
        .setSharedState(keys == 0 && patterns.isEmpty() && !isOwnArchive)
        .build();
  }

  /** Returns the number of keys in the cluster, as counted by the leaders. */
  private long keys() {
    try (AdminSession session = connection.open(context, RPC_TIMEOUT)) {
      return ClusterKeys.count(session);
    }
  }

  @Override
  public Integer call() {
    checkSource();
    if (archiveUrl != null) {
      return restoreArchive(archiveUrl);
    }
    if (!file.toString().equals("-")) {
      return super.call();
    }
    checkOptions();
    long startNanos = System.nanoTime();
    PipedDump dump = new PipedDump(System.in);
    ImportReport.Builder report = ImportReport.newBuilder().setFile("-");
    boolean incomplete = checkOnly ? check(dump, report) : load(dump, report);
    return printReport(report.setFileSize(dump.size()), incomplete, startNanos);
  }

  private void checkSource() {
    ParseResult parsed = spec.commandLine().getParseResult();
    if (parsed.hasMatchedPositional(0) == (archiveUrl != null)) {
      throw new ParameterException(
          spec.commandLine(),
          archiveUrl == null
              ? "Missing required parameter: 'FILE', or --from URL"
              : "FILE and --from cannot be used together.");
    }
    for (String option : archiveUrl == null ? ARCHIVE_OPTIONS : FILE_OPTIONS) {
      if (parsed.hasMatchedOption(option)) {
        throw new ParameterException(
            spec.commandLine(),
            option
                + (archiveUrl == null
                    ? " requires --from URL."
                    : " cannot be used with --from. Run the restore again with --existing, or"
                        + " use `flotilla archive export` and restore that file."));
      }
    }
  }

  /**
   * Nothing changes before the export is complete, and either validated or found to need no
   * validation.
   */
  private int restoreArchive(String url) {
    checkOptions();
    long startNanos = System.nanoTime();
    RecoveryRequest.Builder request = archiveSource.request(context, url);
    request.getExportBuilder().setTarget(archiveTarget.parse(context));
    RecoveryProcess process = archiveReplay.process(context);
    ArchiveSource archive = new ArchiveSource(context, request, process);
    ImportBegin unused = checkOnly ? begin() : initialBegin(); // fails before the long export
    recovery = new OverallProgress(!maySkipCheck(), !checkOnly);
    process.showWithin(recovery);
    try (WorkDirectory work = archiveReplay.workDirectory(context)) {
      archive.sync(timeout -> connection.open(context, timeout));
      file = work.path().resolve("backup.rdb");
      ArchiveExport export = archive.export(file);
      isTrusted = maySkipCheck() && fitsCluster(export) && ExportChecks.isIntact(file, export);
      isOwnArchive = export.getBackup().getClusterId().equals(clusterId());
      if (isOwnArchive && export.getBeforeFlush() != 0) {
        selectFlushedData(export.getFlushedDatabasesList());
      }
      restoreTimeMillis = System.currentTimeMillis();
      try {
        int exitCode = loadFile(request.getUrl(), startNanos);
        if (!checkOnly) {
          archive.remindToArchive();
        }
        return exitCode;
      } catch (CliException e) {
        if (e.exitCode() == ExitCode.PARTIALLY_APPLIED) {
          work.keep();
        }
        throw e;
      }
    }
  }

  private boolean maySkipCheck() {
    return !checkOnly && keys() == 0 && featureLevel() >= ALL_DATABASES_LEVEL;
  }

  private boolean fitsCluster(ArchiveExport export) {
    DescribeTargetRequest request =
        DescribeTargetRequest.newBuilder()
            .addAllDatabaseBytes(export.getDatabaseBytesList())
            .build();
    try (AdminSession session = connection.open(context, RPC_TIMEOUT)) {
      return ExportChecks.fits(
          export,
          session.query(admin ->
              FollowGrpc.newBlockingStub(admin.getChannel())
                  .withDeadline(admin.getCallOptions().getDeadline())
                  .describeTarget(request)));
    } catch (CliException e) {
      return false; // The validation works with older nodes, and reports a lasting failure.
    }
  }

  /**
   * Undoes only the flush. Restoring other databases or function libraries would revert what has
   * changed in them since. Options that the user gave take precedence.
   */
  private void selectFlushedData(List<Integer> flushedDatabases) {
    if (patterns.isEmpty()) {
      patterns = List.of("*");
    }
    if (!flushedDatabases.isEmpty() && !keepDatabases && !selectsDatabases()) {
      keepDatabases = true;
      databases = flushedDatabases.stream().map(Integer::longValue).toList();
      context.err().println("Restoring only the flushed databases: " + databases + ".");
      context.err().flush();
    }
  }

  @Override
  String resumeCommand() {
    if (archiveUrl == null) {
      return super.resumeCommand();
    }
    List<String> words = new ArrayList<>(List.of("flotilla", "restore", file.toString()));
    patterns.forEach(pattern -> words.addAll(List.of("--match", pattern)));
    databases.forEach(database -> words.addAll(List.of("--database", database.toString())));
    if (keepDatabases || allDatabases) {
      words.add(keepDatabases ? "--keep-databases" : "--all-databases");
    }
    if (ttlMode != TtlMode.KEEP) {
      words.addAll(List.of("--ttl", ttlMode.toString()));
    }
    return words.stream().map(DumpFormat::quoted).collect(Collectors.joining(" ", "`", "`"))
        + " (the exported data; delete it afterward)";
  }

  @Override
  int printReport(ImportReport.Builder report, boolean incomplete, long startNanos) {
    int exitCode = super.printReport(report, incomplete, startNanos);
    if (archiveUrl != null && report.getCounts().getExpired() > 0) {
      context
          .err()
          .println(
              report.getCounts().getExpired()
                  + " keys have expired since the recovered time. To restore them too, add --ttl"
                  + " shift.");
      context.err().flush();
    }
    return exitCode;
  }

  private boolean load(PipedDump dump, ImportReport.Builder report) {
    if (resume || restart) {
      throw new CliException(
          ExitCode.USAGE,
          "bad-options",
          "--resume and --restart cannot be used with standard input. Empty the cluster"
              + " (FLUSHALL) and run the restore again.");
    }
    long keys = keys();
    if (keys > 0) {
      throw new CliException(
          ExitCode.REFUSED,
          "not-empty",
          "The cluster already has "
              + keys
              + " keys, and standard input cannot be validated before loading. Save the backup"
              + " to a file and restore from that. Nothing was loaded.");
    }
    ImportCheckpoint begin =
        ImportCheckpoint.newBuilder().setClusterId(clusterId()).setBegin(initialBegin()).build();
    appliesSharedState = begin.getBegin().getSharedState();
    return ImportReports.addResults(transfer().load(dump, null, begin), List.of(), report);
  }
}
