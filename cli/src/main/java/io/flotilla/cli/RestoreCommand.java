package io.flotilla.cli;

import com.google.protobuf.ByteString;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportCheckpoint;
import io.flotilla.proto.admin.ImportDeadlines;
import io.flotilla.proto.admin.ImportReport;
import io.flotilla.proto.admin.ListShardsRequest;
import io.flotilla.proto.admin.ShardStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * {@code flotilla restore}: an import that knows of backups. An empty cluster becomes what the
 * backed-up one was; one with keys gets back what it is asked to.
 *
 * <p>A file is checked as a whole before any of it is loaded. A pipe cannot be: so what comes
 * through one goes into an empty cluster only, where half a backup spoils nothing.
 */
@Command(
    name = "restore",
    description = {
      "Loads a backup, or any dump file of Redis, into the running cluster, which may have any number of shards.",
      "FILE may be - for standard input: then the cluster must be empty, because a pipe cannot be checked first."
          + " Libraries of functions come with the keys; an empty cluster also gets the backup's settings and users."
          + " One with keys is only touched if --existing says what becomes of them.",
      "Every key that is told as loaded is acknowledged. If it is interrupted, the same command with --resume goes on where it stood.",
      "Exit code 0 if all is there, 10 if something could not be loaded, 11 if it stopped part-way, 12 if nothing was done because of the file."
    })
final class RestoreCommand extends ImportCommand {
  /** What becomes of deadlines. */
  enum Deadlines {
    KEEP(ImportDeadlines.IMPORT_DEADLINES_UNSPECIFIED),
    SHIFT(ImportDeadlines.IMPORT_DEADLINES_SHIFT),
    DROP(ImportDeadlines.IMPORT_DEADLINES_DROP);

    private final ImportDeadlines message;

    Deadlines(ImportDeadlines message) {
      this.message = message;
    }

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  private final long momentMillis = System.currentTimeMillis();
  @Spec private CommandSpec spec = CommandSpec.create();

  @Option(
      names = "--match",
      paramLabel = "GLOB",
      description =
          "Only keys whose names match this pattern, as of KEYS: 'user:17:*'. May be repeated. Settings, users and libraries stay as they are.")
  private List<String> names = new ArrayList<>();

  @Option(
      names = "--deadlines",
      paramLabel = "keep|shift|drop",
      description =
          "What becomes of the deadlines of keys: they stay as they are, so that what would have expired since is left out;"
              + " or they are shifted by the age of the backup; or there are none. Default: ${DEFAULT-VALUE}.",
      defaultValue = "keep")
  private Deadlines deadlines = Deadlines.KEEP;

  RestoreCommand(Context context) {
    super(context);
  }

  @Override
  ImportBegin begin() {
    ImportBegin.Builder begin =
        super.begin().toBuilder().setDeadlines(deadlines.message).setMomentMillis(momentMillis);
    names.forEach(name -> begin.addMatching(ByteString.copyFromUtf8(name)));
    return begin.build();
  }

  @Override
  ImportBegin first() {
    long keys = keys();
    if (keys > 0 && !spec.commandLine().getParseResult().hasMatchedOption("--existing")) {
      throw new CliException(
          ExitCode.REFUSED,
          "not-empty",
          "The cluster has "
              + keys
              + " keys. Say what becomes of a key that it has with another content: --existing replace, skip or fail."
              + " Nothing was loaded.");
    }
    return begin().toBuilder().setSharedState(keys == 0 && names.isEmpty()).build();
  }

  /** How many keys the cluster has, as the leaders count them. */
  private long keys() {
    try (AdminSession session = connection.open(context, CALL)) {
      return session
          .ask(s -> s.listShards(ListShardsRequest.getDefaultInstance()))
          .getShardsList()
          .stream()
          .mapToLong(ShardStatus::getKeys)
          .sum();
    }
  }

  @Override
  public Integer call() {
    if (!file.toString().equals("-")) {
      return super.call();
    }
    checkOptions();
    long begunNanos = System.nanoTime();
    PipedDump dump = new PipedDump(System.in);
    ImportReport.Builder report = ImportReport.newBuilder().setFile("-");
    boolean missed = checkOnly ? check(dump, report) : load(dump, report);
    return told(report.setFileSize(dump.size()), missed, begunNanos);
  }

  private boolean load(PipedDump dump, ImportReport.Builder report) {
    if (resume || restart) {
      throw new CliException(
          ExitCode.USAGE,
          "bad-options",
          "A pipe cannot be gone on with: empty the cluster (FLUSHALL) and begin anew.");
    }
    long keys = keys();
    if (keys > 0) {
      throw new CliException(
          ExitCode.REFUSED,
          "not-empty",
          "The cluster has "
              + keys
              + " keys, and a pipe cannot be checked before it is loaded. Save it to a file, and restore that."
              + " Nothing was loaded.");
    }
    ImportCheckpoint begin =
        ImportCheckpoint.newBuilder().setClusterId(clusterId()).setBegin(first()).build();
    return done(run(dump, null, begin), List.of(), report);
  }
}
