package io.flotilla.cli.command;

import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_DAMAGED;
import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_ELSEWHERE;
import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_OTHER_DATABASE;
import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_TOO_LONG;
import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_UNSPECIFIED;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.Terminal;
import io.flotilla.cli.output.CellFormat;
import io.flotilla.cli.output.ProgressLine;
import io.flotilla.cli.output.Table;
import io.flotilla.cli.rdb.DumpFile;
import io.flotilla.cli.rdb.DumpFormat;
import io.flotilla.cli.rdb.DumpSource;
import io.flotilla.cli.rdb.ImportCheckpointFile;
import io.flotilla.cli.rdb.ImportStream;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportCheckpoint;
import io.flotilla.proto.admin.ImportCounts;
import io.flotilla.proto.admin.ImportExisting;
import io.flotilla.proto.admin.ImportLeftOut;
import io.flotilla.proto.admin.ImportLeftOutReason;
import io.flotilla.proto.admin.ImportPlace;
import io.flotilla.proto.admin.ImportProgress;
import io.flotilla.proto.admin.ImportReport;
import io.flotilla.proto.admin.ImportTypeCount;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * {@code flotilla import}: loads a Redis dump file into the running cluster.
 *
 * <pre>
 *   send the whole file to a node to validate ─▶ reject, or
 *   send the file to a node to load ─▶ receive positions ─▶ save checkpoint file
 *        ▲                                   │
 *        └── resume at any reachable node ◀─ node or connection fails
 * </pre>
 *
 * <p>The file is read twice so that nothing is loaded from a corrupt file. Loading is idempotent:
 * an existing key with the same content counts as loaded. It is therefore safe to resume after any
 * interruption, or to rerun the whole command.
 */
@Command(
    name = "import",
    description = {
      "Import an RDB file (Redis 2.8 to 8.10, or Valkey) into the running cluster.",
      "The whole file is validated before loading starts. Every key reported as"
          + " loaded has been acknowledged by the cluster. Expiration times are preserved.",
      "To continue an interrupted import, run the same command with --resume.",
      "Exits with 0 if everything was loaded, 10 if some data could not be loaded, 11"
          + " if the import stopped partway, or 12 if the file was rejected."
    })
public class ImportCommand extends ClusterCommand {
  /** Policy for keys that already exist with different content. */
  enum Existing {
    FAIL(ImportExisting.IMPORT_EXISTING_FAIL),
    REPLACE(ImportExisting.IMPORT_EXISTING_REPLACE),
    SKIP(ImportExisting.IMPORT_EXISTING_SKIP);

    private final ImportExisting message;

    Existing(ImportExisting message) {
      this.message = message;
    }

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  static final Duration RPC_TIMEOUT = Duration.ofSeconds(10);

  /**
   * How long the cluster may be unreachable before the import stops. Allows for a restart of all
   * nodes.
   */
  private static final Duration UNREACHABLE_TIMEOUT = Duration.ofSeconds(60);

  private static final Duration RETRY_DELAY = Duration.ofMillis(500);

  /**
   * Checkpoint interval. After an interruption, keys loaded since the last checkpoint are compared
   * again.
   */
  private static final long CHECKPOINT_NANOS = Duration.ofSeconds(1).toNanos();

  /** Maximum number of example keys to report. */
  private static final int MAX_REPORTED_KEYS = 10;

  /** Size of the RDB trailer after the last position: the EOF marker and the checksum. */
  private static final int TRAILER_BYTES = 9;

  @Parameters(
      index = "0",
      paramLabel = "FILE",
      description = "RDB file to load, for example dump.rdb.")
  Path file = Path.of("dump.rdb");

  @Option(
      names = "--existing",
      paramLabel = "fail|replace|skip",
      description =
          "Action for a key that already exists with different content: stop, replace it,"
              + " or keep it. Identical keys never conflict. Can be changed with --resume."
              + " Default: fail.")
  private @Nullable Existing existing;

  @Option(
      names = "--database",
      paramLabel = "N",
      description =
          "Load only keys from this database. Repeatable. A cluster has only database 0,"
              + " so a file with keys in other databases requires this option or"
              + " --all-databases.")
  private List<Long> databases = new ArrayList<>();

  @Option(
      names = "--all-databases",
      description = "Merge the keys of all databases into database 0.")
  private boolean allDatabases;

  @Option(
      names = {"--skip-invalid", "--leave-out"},
      description =
          "Skip data that cannot be loaded instead of rejecting the file: corrupt or"
              + " oversized keys, and writes stored in other AOF files. Reports what was"
              + " skipped and exits with 10.")
  private boolean skipInvalid;

  @Option(
      names = "--check",
      description = "Validate the file and count its keys without loading anything.")
  boolean checkOnly;

  @Option(
      names = "--resume",
      description = "Continue an interrupted import of FILE from its checkpoint.")
  boolean resume;

  @Option(
      names = "--restart",
      description = "Discard the checkpoint and import FILE from the beginning.")
  boolean restart;

  @Option(
      names = "--checkpoint",
      paramLabel = "PATH",
      description =
          "File that records progress for --resume. Deleted when the import completes."
              + " Default: FILE.flotilla-import.")
  private @Nullable Path checkpointPath;

  public ImportCommand(CliContext context) {
    super(context);
  }

  /** Rejects invalid or conflicting options. */
  void checkOptions() {
    if (resume && restart) {
      throw new CliException(
          ExitCode.USAGE, "bad-options", "--resume and --restart cannot be used together.");
    }
    if (allDatabases && !databases.isEmpty()) {
      throw new CliException(
          ExitCode.USAGE, "bad-options", "--database and --all-databases cannot be used together.");
    }
    if (databases.stream().anyMatch(d -> d < 0)) {
      throw new CliException(ExitCode.USAGE, "bad-options", "--database must not be negative.");
    }
  }

  @Override
  public Integer call() {
    checkOptions();
    long startNanos = System.nanoTime();
    try (DumpFile dump = DumpFile.open(context.workingDirectory().resolve(file))) {
      ImportReport.Builder report =
          ImportReport.newBuilder().setFile(file.toString()).setFileSize(dump.size());
      boolean incomplete = checkOnly ? check(dump, report) : load(dump, report);
      return printReport(report, incomplete, startNanos);
    }
  }

  /** Prints the report and returns the exit code. */
  int printReport(ImportReport.Builder report, boolean incomplete, long startNanos) {
    report.setTookMillis(Duration.ofNanos(System.nanoTime() - startNanos).toMillis());
    ViewCommands.show(context, output, report.build(), p -> formatReport(report.build()));
    return (incomplete ? ExitCode.LEFT_OUT : ExitCode.OK).number();
  }

  /** Builds the begin message from the options. */
  ImportBegin begin() {
    return ImportBegin.newBuilder()
        .setExisting((existing == null ? Existing.FAIL : existing).message)
        .addAllDatabases(databases)
        .setAllDatabases(allDatabases)
        .build();
  }

  /** Builds the begin message for a new import, after the file has been validated. */
  ImportBegin initialBegin() {
    return begin();
  }

  /**
   * Returns the options that must match on resume, without progress state and options that may
   * change.
   */
  private static ImportBegin fixedOptions(ImportBegin begin) {
    return begin.toBuilder()
        .clearFrom()
        .clearExisting()
        .clearSharedState()
        .clearMomentMillis()
        .clearWrittenMillis()
        .build();
  }

  // ---------------------------------------------------------------- validation

  /** Validates the whole dump. Returns whether any needed data would be skipped. */
  boolean check(DumpSource dump, ImportReport.Builder report) {
    ImportBegin begin = begin().toBuilder().setCheckOnly(true).build();
    ImportProgress last = validateOnNode(dump, begin);
    ImportCounts counts = last.getCounts();
    if (counts.getOtherDatabases() > 0 && databases.isEmpty()) {
      throw badFile(
          "other-databases",
          "The file contains "
              + describeSkipped(counts, IMPORT_LEFT_OUT_REASON_OTHER_DATABASE)
              + ", but a cluster has only database 0. Use --database 0 to skip them, --database"
              + " N to load another database, or --all-databases to merge them. Nothing was"
              + " loaded.");
    }
    List<ImportLeftOut> later = laterWrites(dump, last.getPlace());
    if (!skipInvalid) {
      rejectIfInvalid(counts, later);
    }
    printNotices(dump, last.getPlace(), later);
    ImportCounts all = counts.toBuilder().addAllLeftOut(later).build();
    addFileInfo(report.setCheckedOnly(true).setCounts(all), last);
    return incomplete(all);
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
              + describeSkipped(counts, IMPORT_LEFT_OUT_REASON_TOO_LONG)
              + ". Increase write.max-command-mebibytes on all nodes."
              + hint);
    }
    String damaged =
        describeSkipped(counts, IMPORT_LEFT_OUT_REASON_DAMAGED, IMPORT_LEFT_OUT_REASON_ELSEWHERE);
    if (!damaged.isEmpty()) {
      throw badFile("damaged-keys", "The file contains " + damaged + "." + hint);
    }
  }

  /** If the dump is the base of an append-only file, reports where its later writes are stored. */
  private static List<ImportLeftOut> laterWrites(DumpSource bytes, ImportPlace end) {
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

  /** Validates the file on a node, retrying on another node if that one fails. */
  private ImportProgress validateOnNode(DumpSource dump, ImportBegin begin) {
    ProgressLine line = new ProgressLine(context, "Checking", 0, dump.size());
    long startNanos = System.nanoTime();
    try {
      while (true) {
        try (AdminSession session = connection.open(context, RPC_TIMEOUT)) {
          return new ImportStream()
              .run(
                  session,
                  begin,
                  dump,
                  p -> {
                    dump.discardBefore(p.getPlace().getOffset());
                    line.update(p.getPlace().getOffset(), keys(p.getCounts()));
                  });
        } catch (CliException e) {
          if (e.reason().equals("damaged-file")) {
            throw badFile(e.reason(), e.userMessage() + " Nothing was loaded.");
          }
          if (!isUnreachable(e) || System.nanoTime() - startNanos > UNREACHABLE_TIMEOUT.toNanos()) {
            throw new CliException(
                isUnreachable(e) ? ExitCode.UNREACHABLE : e.exitCode(),
                e.reason(),
                e.userMessage() + " Nothing was loaded.",
                e);
          }
          pause();
        }
      }
    } finally {
      line.end();
    }
  }

  private static boolean isUnreachable(CliException e) {
    return e.exitCode() == ExitCode.UNREACHABLE || e.exitCode() == ExitCode.UNKNOWN_OUTCOME;
  }

  private static CliException badFile(String reason, String message) {
    return new CliException(ExitCode.BAD_FILE, reason, message);
  }

  private static void addFileInfo(ImportReport.Builder report, ImportProgress last) {
    report
        .setRdbVersion(last.getPlace().getRdbVersion())
        .setRedisVersion(last.getRedisVersion())
        .setWrittenMillis(last.getWrittenMillis());
  }

  // ---------------------------------------------------------------- loading

  private boolean load(DumpFile dump, ImportReport.Builder report) {
    Path path =
        checkpointPath == null
            ? dump.path().resolveSibling(dump.path().getFileName() + ".flotilla-import")
            : context.workingDirectory().resolve(checkpointPath);
    ImportCheckpointFile checkpoint = new ImportCheckpointFile(path);
    String cluster = clusterId();
    if (restart) {
      checkpoint.remove();
    }
    ImportCheckpoint saved = checkpoint.read();
    checkpoint.prepare();
    if (saved == null) {
      check(dump, report);
      saved =
          ImportCheckpoint.newBuilder()
              .setClusterId(cluster)
              .setFileFingerprint(dump.fingerprint())
              .setBegin(initialBegin())
              .build();
      checkpoint.write(saved);
    } else {
      saved = resumeFrom(dump, checkpoint, saved, cluster);
    }
    report.setCheckedOnly(false).setResumed(saved.getBegin().hasFrom());
    ImportCheckpoint result = run(dump, checkpoint, saved);
    checkpoint.remove();
    return addResults(result, laterWrites(dump, result.getBegin().getFrom()), report);
  }

  /**
   * Adds the load results and any later writes to the report. Returns whether any needed data was
   * skipped.
   */
  static boolean addResults(
      ImportCheckpoint result, List<ImportLeftOut> later, ImportReport.Builder report) {
    ImportCounts counts = result.getCounts().toBuilder().addAllLeftOut(later).build();
    report
        .setRdbVersion(result.getBegin().getFrom().getRdbVersion())
        .setWrittenMillis(result.getBegin().getWrittenMillis())
        .setRedisVersion(result.getRedisVersion())
        .setCounts(counts);
    return incomplete(counts);
  }

  String clusterId() {
    try (AdminSession session = connection.open(context, RPC_TIMEOUT)) {
      return session.query(s -> s.identify(IdentifyRequest.getDefaultInstance())).getClusterId();
    }
  }

  /**
   * Returns the checkpoint to resume from. Only the --existing policy may differ from the saved
   * one.
   */
  private ImportCheckpoint resumeFrom(
      DumpFile dump, ImportCheckpointFile checkpoint, ImportCheckpoint saved, String cluster) {
    if (!resume) {
      throw new CliException(
          ExitCode.REFUSED,
          "interrupted-before",
          "A previous import of "
              + file
              + " was interrupted at byte "
              + saved.getBegin().getFrom().getOffset()
              + " ("
              + checkpoint.path()
              + "). Use --resume to continue or --restart to start over.");
    }
    String other =
        !saved.getFileFingerprint().equals(dump.fingerprint())
            ? "of a different file"
            : !saved.getClusterId().equals(cluster)
                ? "into a different cluster"
                : !fixedOptions(saved.getBegin()).equals(fixedOptions(begin()))
                    ? "with different options"
                    : "";
    if (!other.isEmpty()) {
      throw new CliException(
          ExitCode.USAGE,
          "other-import",
          checkpoint.path() + " belongs to an import " + other + ". Use --restart to start over.");
    }
    if (existing == null) {
      return saved;
    }
    return saved.toBuilder()
        .setBegin(saved.getBegin().toBuilder().setExisting(existing.message))
        .build();
  }

  /**
   * Sends the file to any reachable node until all of it is acknowledged.
   *
   * @param checkpoint null if the import cannot be resumed
   */
  ImportCheckpoint run(
      DumpSource dump, @Nullable ImportCheckpointFile checkpoint, ImportCheckpoint saved) {
    ProgressTracker tracker = new ProgressTracker(dump, checkpoint, saved);
    try {
      while (true) {
        try (AdminSession session = connection.open(context, RPC_TIMEOUT)) {
          new ImportStream().run(session, tracker.latest.getBegin(), dump, tracker.newListener());
          return tracker.latest;
        } catch (CliException e) {
          if (!isUnreachable(e)
              || System.nanoTime() - tracker.lastProgressNanos > UNREACHABLE_TIMEOUT.toNanos()) {
            throw stopped(e, tracker);
          }
          pause();
        }
      }
    } finally {
      tracker.line.end();
      tracker.save();
    }
  }

  private CliException stopped(CliException e, ProgressTracker tracker) {
    long offset = tracker.latest.getBegin().getFrom().getOffset();
    return new CliException(
        ExitCode.PART_WAY,
        e.reason(),
        e.userMessage()
            + " The import stopped. Everything before byte "
            + offset
            + " is loaded and acknowledged; some later keys may also be loaded."
            + (tracker.checkpoint == null ? "" : resumeHint(e)),
        e);
  }

  private static String resumeHint(CliException e) {
    return " To continue, run the same command with --resume"
        + (e.reason().equals("key-exists")
            ? " and either --existing replace or --existing skip."
            : ".");
  }

  private static void pause() {
    try {
      Thread.sleep(RETRY_DELAY);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CliException(ExitCode.PART_WAY, "interrupted", "The import was interrupted.", e);
    }
  }

  /** Tracks the progress of an import across all its streams. */
  private final class ProgressTracker {
    private final DumpSource dump;
    private final @Nullable ImportCheckpointFile checkpoint;
    private final ProgressLine line;
    private ImportCheckpoint latest;
    private long lastProgressNanos = System.nanoTime();
    private long savedNanos = lastProgressNanos;

    ProgressTracker(
        DumpSource dump, @Nullable ImportCheckpointFile checkpoint, ImportCheckpoint saved) {
      this.dump = dump;
      this.checkpoint = checkpoint;
      this.latest = saved;
      this.line =
          new ProgressLine(context, "Loading", saved.getBegin().getFrom().getOffset(), dump.size());
    }

    /** Returns the progress listener for a new stream, whose counts start from zero. */
    java.util.function.Consumer<ImportProgress> newListener() {
      ImportCheckpoint before = latest;
      return progress -> {
        ImportPlace position = progress.getPlace();
        if (position.getOffset() > latest.getBegin().getFrom().getOffset()) {
          lastProgressNanos = System.nanoTime();
        }
        latest =
            before.toBuilder()
                .setBegin(
                    before.getBegin().toBuilder()
                        .setFrom(position)
                        .setWrittenMillis(progress.getWrittenMillis()))
                .setCounts(sum(before.getCounts(), progress.getCounts()))
                .setRedisVersion(
                    progress.getRedisVersion().isEmpty()
                        ? before.getRedisVersion()
                        : progress.getRedisVersion())
                .build();
        dump.discardBefore(position.getOffset());
        line.update(position.getOffset(), keys(latest.getCounts()));
        if (System.nanoTime() - savedNanos > CHECKPOINT_NANOS) {
          save();
        }
      };
    }

    void save() {
      savedNanos = System.nanoTime();
      if (checkpoint != null) {
        checkpoint.write(latest);
      }
    }
  }

  // ---------------------------------------------------------------- counts and report

  static ImportCounts sum(ImportCounts one, ImportCounts other) {
    Map<String, ImportTypeCount> types = new TreeMap<>();
    Map<String, ImportLeftOut> skipped = new LinkedHashMap<>();
    for (ImportCounts counts : List.of(one, other)) {
      counts
          .getTypesList()
          .forEach(t ->
              types.merge(
                  t.getType(),
                  t,
                  (a, b) ->
                      a.toBuilder()
                          .setKeys(a.getKeys() + b.getKeys())
                          .setElements(a.getElements() + b.getElements())
                          .build()));
      counts
          .getLeftOutList()
          .forEach(l -> skipped.merge(l.getWhat(), l, ImportCommand::mergeSkipped));
    }
    return ImportCounts.newBuilder()
        .addAllTypes(types.values())
        .addAllLeftOut(skipped.values())
        .setExpired(one.getExpired() + other.getExpired())
        .setSame(one.getSame() + other.getSame())
        .setExisting(one.getExisting() + other.getExisting())
        .setInPieces(one.getInPieces() + other.getInPieces())
        .setOtherDatabases(one.getOtherDatabases() + other.getOtherDatabases())
        .setTooLong(one.getTooLong() + other.getTooLong())
        .setOtherNames(one.getOtherNames() + other.getOtherNames())
        .setSettings(one.getSettings() + other.getSettings())
        .setUsers(one.getUsers() + other.getUsers())
        .addAllUsersUnconfirmedBy(one.getUsersUnconfirmedByList())
        .addAllUsersUnconfirmedBy(other.getUsersUnconfirmedByList())
        .setLibraries(one.getLibraries() + other.getLibraries())
        .build();
  }

  private static ImportLeftOut mergeSkipped(ImportLeftOut one, ImportLeftOut other) {
    long more = Math.max(0, MAX_REPORTED_KEYS - one.getKeysCount());
    return one.toBuilder()
        .setCount(one.getCount() + other.getCount())
        .addAllKeys(other.getKeysList().stream().limit(more).toList())
        .build();
  }

  private static long keys(ImportCounts counts) {
    return counts.getTypesList().stream().mapToLong(ImportTypeCount::getKeys).sum()
        + counts.getSame();
  }

  private static boolean incomplete(ImportCounts counts) {
    return counts.getLeftOutList().stream().anyMatch(ImportLeftOut::getMissed);
  }

  /** Describes the data skipped for these reasons. Older nodes do not report a reason. */
  private static String describeSkipped(ImportCounts counts, ImportLeftOutReason... reasons) {
    Set<ImportLeftOutReason> wanted = new HashSet<>(List.of(reasons));
    if (wanted.contains(IMPORT_LEFT_OUT_REASON_TOO_LONG)
        || wanted.contains(IMPORT_LEFT_OUT_REASON_OTHER_DATABASE)) {
      wanted.add(IMPORT_LEFT_OUT_REASON_UNSPECIFIED);
    }
    return String.join(
        ", ",
        counts.getLeftOutList().stream()
            .filter(l -> wanted.contains(l.getReason()))
            .map(l -> l.getCount() + " " + l.getWhat() + exampleKeys(l))
            .toList());
  }

  private static String exampleKeys(ImportLeftOut skipped) {
    if (skipped.getKeysCount() == 0) {
      return "";
    }
    return " ("
        + String.join(", ", skipped.getKeysList())
        + (skipped.getCount() > skipped.getKeysCount() ? ", …)" : ")");
  }

  private static String formatReport(ImportReport report) {
    ImportCounts counts = report.getCounts();
    Table table = new Table().column("TYPE", 0).number("KEYS", 0).number("ELEMENTS", 0);
    long elements = 0;
    long loaded = 0;
    for (ImportTypeCount type : counts.getTypesList()) {
      table.row(type.getType(), type.getKeys(), type.getElements());
      elements += type.getElements();
      loaded += type.getKeys();
    }
    table.row("all", loaded, elements);
    StringBuilder text = new StringBuilder(table.render(Terminal.PLAIN)).append('\n');
    line(text, counts.getInPieces(), "exceed the command size limit and are loaded in chunks");
    line(text, counts.getSame(), "already existed with identical content");
    line(
        text, counts.getExisting(), "already existed with different content and were not replaced");
    line(text, counts.getExpired(), "had expired");
    line(text, counts.getOtherNames(), "did not match the --match patterns");
    if (counts.getSettings() + counts.getUsers() + counts.getLibraries() > 0) {
      text.append(
          String.format(
              Locale.ROOT,
              "The file contains %d settings, %d users and %d libraries.%n",
              counts.getSettings(),
              counts.getUsers(),
              counts.getLibraries()));
    }
    for (String node : counts.getUsersUnconfirmedByList()) {
      text.append("Node ")
          .append(node)
          .append(
              " has not confirmed the imported users and may still enforce the previous ACL"
                  + " rules.\n");
    }
    if (report.getWrittenMillis() > 0) {
      text.append("The file was written at ")
          .append(Instant.ofEpochMilli(report.getWrittenMillis()))
          .append(".\n");
    }
    for (ImportLeftOut skipped : counts.getLeftOutList()) {
      text.append("Skipped ").append(skipped.getCount()).append(' ').append(skipped.getWhat());
      text.append(exampleKeys(skipped));
      text.append(skipped.getMissed() ? "\n" : " (as requested, or not a key)\n");
    }
    text.append(
        String.format(
            Locale.ROOT,
            "%s: %s (%s, RDB version %d, from %s) in %.1f s.%n",
            report.getCheckedOnly() ? "Checked, nothing loaded" : "Loaded and acknowledged",
            report.getFile(),
            CellFormat.bytes(report.getFileSize()),
            report.getRdbVersion(),
            report.getRedisVersion().startsWith("Valkey")
                ? report.getRedisVersion()
                : "Redis " + CellFormat.orDash(report.getRedisVersion()),
            report.getTookMillis() / 1000.0));
    return text.toString();
  }

  private static void line(StringBuilder text, long count, String description) {
    if (count > 0) {
      text.append(count).append(" keys ").append(description).append('\n');
    }
  }
}
