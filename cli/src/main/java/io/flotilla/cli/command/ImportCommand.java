package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.output.OverallProgress;
import io.flotilla.cli.rdb.CheckpointLocation;
import io.flotilla.cli.rdb.DumpFile;
import io.flotilla.cli.rdb.DumpSource;
import io.flotilla.cli.rdb.ImportCheckpointFile;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportCheckpoint;
import io.flotilla.proto.admin.ImportExisting;
import io.flotilla.proto.admin.ImportReport;
import io.flotilla.proto.admin.StatusRequest;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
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
 *
 * <p>This class holds the options and decides where an import starts. {@link ImportValidator},
 * {@link RdbUpload} and {@link ImportReports} implement the stages.
 */
@Command(
    name = "import",
    description = {
      "Import an RDB file (Redis 2.8 to 8.12, or Valkey) into the running cluster.",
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

  private static final int LAST_DATABASE = 15;

  /** Older nodes ignore --database with --keep-databases, and would load all databases. */
  private static final int KEPT_SELECTION_LEVEL = 4;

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
          "Load only keys from this database, into database 0. Repeatable. To import a file with"
              + " keys in other databases than 0, give this option, --keep-databases or"
              + " --all-databases.")
  List<Long> databases = new ArrayList<>();

  @Option(
      names = "--all-databases",
      description = "Merge the keys of all databases into database 0.")
  boolean allDatabases;

  @Option(
      names = "--keep-databases",
      description =
          "Load databases 0 to 15 under their own numbers, for clients of the plain port. This is"
              + " the default of restore. With --database, load only those.")
  boolean keepDatabases;

  @Option(
      names = "--skip-invalid",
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
              + " Default: FILE.flotilla-import, or a file under TMPDIR if that cannot be written.")
  private @Nullable Path checkpointPath;

  /** Set if the file was exported from an archive. */
  @Nullable OverallProgress recovery;

  /** Whether the file is loaded without a check. */
  boolean isTrusted;

  /** Whether the load applies the file's settings and users. */
  boolean appliesSharedState;

  private @Nullable HostPort firstUploadNode;
  private @Nullable HostPort lastUploadNode;

  public ImportCommand(CliContext context) {
    super(context);
  }

  /** Rejects invalid or conflicting options. */
  void checkOptions() {
    if (resume && restart) {
      throw new CliException(
          ExitCode.USAGE, "bad-options", "--resume and --restart cannot be used together.");
    }
    if (keepDatabases && !databases.isEmpty()) {
      checkDatabaseOptions(databases, allDatabases, false);
      checkKeptDatabases();
    } else {
      checkDatabaseOptions(databases, allDatabases, keepDatabases);
    }
  }

  private void checkKeptDatabases() {
    if (databases.stream().anyMatch(database -> database > LAST_DATABASE)) {
      throw new CliException(
          ExitCode.USAGE, "bad-options", "With --keep-databases, --database must be 0 to 15.");
    }
    if (featureLevel() < KEPT_SELECTION_LEVEL) {
      throw new CliException(
          ExitCode.REFUSED,
          "old-level",
          "--keep-databases with --database needs feature level 4. Run `flotilla upgrade finalize`.");
    }
  }

  int featureLevel() {
    StatusRequest request = StatusRequest.newBuilder().setLocalOnly(true).build();
    try (AdminSession session = connection.open(context, RPC_TIMEOUT)) {
      return session.query(s -> s.status(request)).getFeatureLevel();
    }
  }

  static void checkDatabaseOptions(
      List<Long> databases, boolean allDatabases, boolean keepDatabases) {
    if (allDatabases && !databases.isEmpty()) {
      throw new CliException(
          ExitCode.USAGE, "bad-options", "--database and --all-databases cannot be used together.");
    }
    if (keepDatabases && (allDatabases || !databases.isEmpty())) {
      throw new CliException(
          ExitCode.USAGE,
          "bad-options",
          "--keep-databases cannot be used with --database or --all-databases.");
    }
    if (databases.stream().anyMatch(d -> d < 0)) {
      throw new CliException(ExitCode.USAGE, "bad-options", "--database must not be negative.");
    }
  }

  /** Whether the options name the databases to load into database 0. */
  boolean selectsDatabases() {
    return !keepDatabases && (allDatabases || !databases.isEmpty());
  }

  @Override
  public Integer call() {
    checkOptions();
    return loadFile(file.toString(), System.nanoTime());
  }

  /** Loads or checks the file, reports it under this name, and returns the exit code. */
  int loadFile(String name, long startNanos) {
    try (DumpFile dump = DumpFile.open(context.workingDirectory().resolve(file))) {
      ImportReport.Builder report =
          ImportReport.newBuilder().setFile(name).setFileSize(dump.size());
      boolean incomplete = checkOnly ? check(dump, report) : load(dump, report);
      return printReport(report, incomplete, startNanos);
    }
  }

  /** Prints the report and returns the exit code. */
  int printReport(ImportReport.Builder report, boolean incomplete, long startNanos) {
    report.setTookMillis(Duration.ofNanos(System.nanoTime() - startNanos).toMillis());
    ViewCommands.show(
        context,
        output,
        report.build(),
        p -> ImportReports.format(report.build(), recovery != null, appliesSharedState));
    return (incomplete ? ExitCode.ITEMS_SKIPPED : ExitCode.OK).number();
  }

  /** Builds the begin message from the options. */
  ImportBegin begin() {
    return ImportBegin.newBuilder()
        .setExisting((existing == null ? Existing.FAIL : existing).message)
        .addAllDatabases(databases)
        .setAllDatabases(allDatabases)
        .setKeepDatabases(keepDatabases)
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
  private ImportBegin fixedOptions(ImportBegin begin) {
    return begin.toBuilder()
        .setKeepDatabases(
            keepDatabases && begin.getKeepDatabases()) // restore's default has changed
        .clearFrom()
        .clearExisting()
        .clearSharedState()
        .clearMomentMillis()
        .clearWrittenMillis()
        .build();
  }

  /** Validates the whole dump. Returns whether any needed data would be skipped. */
  boolean check(DumpSource dump, ImportReport.Builder report) {
    return new ImportValidator(context, transfer(), file, skipInvalid).check(dump, begin(), report);
  }

  /** Tries the node of the check first, because its JVM has compiled the RDB reader by now. */
  private AdminSession openForUpload() {
    HostPort preferred = firstUploadNode;
    firstUploadNode = null;
    AdminSession session =
        preferred == null
            ? connection.open(context, RPC_TIMEOUT)
            : connection.open(context, preferred, RPC_TIMEOUT);
    lastUploadNode = session.endpoint();
    return session;
  }

  RdbUpload transfer() {
    return new RdbUpload(context, this::openForUpload, resumeCommand(), recovery);
  }

  /** Names the command that continues a stopped import with --resume. */
  String resumeCommand() {
    return "the same command";
  }

  private boolean load(DumpFile dump, ImportReport.Builder report) {
    ImportCheckpointFile checkpoint =
        checkpointPath == null
            ? CheckpointLocation.defaultFor(dump.path(), context.environment())
            : new ImportCheckpointFile(context.workingDirectory().resolve(checkpointPath));
    String cluster = clusterId();
    if (restart) {
      checkpoint.remove();
    }
    ImportCheckpoint saved = checkpoint.read();
    checkpoint.prepare();
    if (saved == null) {
      if (!isTrusted) {
        check(dump, report);
        firstUploadNode = lastUploadNode;
      }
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
    appliesSharedState = saved.getBegin().getSharedState();
    report.setCheckedOnly(false).setResumed(saved.getBegin().hasFrom());
    ImportCheckpoint result = transfer().load(dump, checkpoint, saved);
    checkpoint.remove();
    return ImportReports.addResults(
        result, ImportValidator.laterWrites(dump, result.getBegin().getFrom()), report);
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
}
