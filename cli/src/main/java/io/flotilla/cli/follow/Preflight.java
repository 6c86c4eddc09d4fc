package io.flotilla.cli.follow;

import com.google.protobuf.ByteString;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.RedisUrl;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.cli.redis.ValueReader;
import io.flotilla.proto.follow.DescribeTargetRequest;
import io.flotilla.proto.follow.FollowCheckpoint;
import io.flotilla.proto.follow.TargetDescription;
import io.flotilla.proto.migration.MigrationState;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The checks that run before anything changes at either side. */
final class Preflight {
  /** The types of a node that is too old to report them. This list never changes. */
  private static final List<String> ORIGINAL_TYPES =
      List.of("string", "list", "set", "zset", "hash", "stream");

  /** The time for a master to notice that the previous process has exited. */
  private static final Duration DISCONNECT_WAIT = Duration.ofSeconds(3);

  private final RedisSource source;
  private final FollowTarget target;
  private final FollowOptions options;
  private final FollowProgress progress;

  Preflight(
      RedisSource source, FollowTarget target, FollowOptions options, FollowProgress progress) {
    this.source = source;
    this.target = target;
    this.options = options;
    this.progress = progress;
  }

  /** Runs the checks, and returns the state to start from. */
  FollowCheckpoint run(CheckpointFile checkpoint) throws IOException {
    return run(checkpoint, false);
  }

  /** The same, with the slower checks of {@code --check} if requested. */
  FollowCheckpoint run(CheckpointFile checkpoint, boolean checkOnly) throws IOException {
    FollowCheckpoint saved = checkpoint.get();
    RedisUrl url = source.connector().url();
    RecordedMigration recorded = new RecordedMigration(target.migration(), source, options);
    if (saved.getCutOver() && !recorded.isReplaced() && !recorded.isInProgress(saved)) {
      throw refused(
          "already-cut-over",
          "The cut-over from "
              + saved.getSource()
              + " is complete, and following again would overwrite what clients have written to Flotilla since."
              + WriteRefusal.warningIfAbsent(source)
              + " To start a new migration, "
              + (recorded.exists()
                  ? "pass --replace-migration " + MigrationState.consentId(recorded.latest())
                  : "delete " + checkpoint.path())
              + "."
              + WriteRefusal.undoCommands(saved.getRefusingList(), url).stream()
                  .map(command -> "\nTo let the source accept writes: " + command)
                  .collect(Collectors.joining()));
    }
    source.refresh();
    recorded.requireWritableSource();
    checkSource();
    boolean resumes =
        !saved.getClusterId().isEmpty()
            && !recorded.isReplaced()
            && isSameMigration(checkpoint)
            && recorded.canResumeFrom(saved);
    boolean continues = resumes || recorded.canResumeWithoutCheckpoint();
    if (!continues) {
      checkTarget(recorded);
    }
    if (!continues || checkOnly) {
      new DataCheck(source, target, options, progress, checkOnly).run(continues);
    }
    // The next run undoes the refusals that are kept here. Those of a cut-over are permanent.
    return (resumes
            ? saved.toBuilder()
            : FollowCheckpoint.newBuilder()
                .addAllRefusing(saved.getCutOver() ? List.of() : saved.getRefusingList()))
        .setClusterId(target.clusterId())
        .setMigrationId(continues && recorded.exists() ? recorded.latest().getId() : newId())
        .setSource(url.toString())
        .setDatabases(options.databases().options())
        .build();
  }

  private String newId() throws IOException {
    return target.recordsMigrations()
        ? HexFormat.of().toHexDigits(new SecureRandom().nextInt())
        : "";
  }

  /** Whether the cluster has a migration in progress that this checkpoint does not describe. */
  boolean hasOtherCheckpoint(CheckpointFile checkpoint) throws IOException {
    RecordedMigration recorded = new RecordedMigration(target.migration(), source, options);
    return recorded.isCopying() && !recorded.isInProgress(checkpoint.get());
  }

  /** Throws if another process follows the source: it could overwrite keys after the cut-over. */
  void requireNoOtherFollower() throws IOException {
    source.refresh();
    Stopwatch waiting = new Stopwatch();
    while (source.isFollowed()) {
      if (waiting.exceeds(DISCONNECT_WAIT)) {
        throw refused(
            "already-running",
            "A `flotilla follow` with another checkpoint is replicating from the source. Name its --checkpoint, or stop it first.");
      }
      Pause.of(Pause.RETRY);
    }
  }

  private void checkSource() throws IOException {
    if (source.masters().getFirst().text("flotilla_migration").equals("copying")) {
      throw refused(
          "source-is-replica",
          "The source is itself copying another server, so its data is older or incomplete. Cut over or take over there first.");
    }
    options.databases().requireComplete(source);
    if (options.cutOver()) {
      CutOver.requirePossible(source, target, options);
    }
    // Reading a key that does not exist reveals a missing permission.
    List<ByteString> absent = List.of(ByteString.copyFromUtf8("flotilla:follow:probe"));
    new ValueReader(source).sizes(0, absent);
    new ValueReader(source).dumps(0, absent, 0);
    source.scan(source.masters().getFirst(), 0, "");
  }

  /** Another migration is an error, unless it is to be replaced. */
  private boolean isSameMigration(CheckpointFile checkpoint) throws IOException {
    FollowCheckpoint saved = checkpoint.get();
    String other = "";
    if (!saved.getClusterId().equals(target.clusterId())) {
      other = "into another cluster";
    } else if (!saved.getDatabases().equals(options.databases().options())) {
      other = "with " + saved.getDatabases();
    } else if (!saved.getSource().equals(source.connector().url().toString())
        && !sharesHistory(saved)) {
      other = "from " + saved.getSource();
    }
    if (!other.isEmpty() && !options.replace()) {
      throw new CliException(
          ExitCode.USAGE,
          "other-migration",
          checkpoint.path()
              + " belongs to a migration "
              + other
              + ". Choose another --checkpoint, or pass --replace to start over and overwrite the cluster's keys.");
    }
    return other.isEmpty();
  }

  /** Whether a master is one that was followed, or a former replica of it. */
  private boolean sharesHistory(FollowCheckpoint saved) {
    Set<String> known =
        saved.getPositionsList().stream()
            .flatMap(position -> Stream.of(position.getRunId(), position.getReplicationId()))
            .filter(id -> !id.isEmpty())
            .collect(Collectors.toSet());
    return source.masters().stream()
        .flatMap(master -> Stream.of(master.runId(), master.text("master_replid2")))
        .anyMatch(known::contains);
  }

  private void checkTarget(RecordedMigration recorded) throws IOException {
    TargetDescription description = target.describe(DescribeTargetRequest.newBuilder());
    if (description.getDatabases() < options.databases().targetCount()) {
      throw refused(
          "old-level", "--keep-databases needs feature level 3. Run `flotilla upgrade finalize`.");
    }
    recorded.requireConsent(
        target.countKeys(options.databases()), target.countDefinitions(source, options));
    recorded.requireNoAddedKeys(recorded.countAddedKeys(target));
    List<String> shortages =
        options.skipMemoryCheck()
            ? List.of()
            : target
                .describe(DescribeTargetRequest.newBuilder().addAllDatabaseBytes(databaseBytes()))
                .getMemoryShortagesList();
    if (!shortages.isEmpty()) {
      throw refused(
          "target-too-small",
          "The cluster is too small: "
              + String.join("; ", shortages)
              + ". Raise -Xmx or maxmemory, or add nodes. The estimate is the source's memory use; --skip-memory-check ignores it.");
    }
  }

  /** Divides the source's memory among Flotilla's databases by their numbers of keys. */
  private List<Long> databaseBytes() {
    long[] bytes = new long[options.databases().targetCount()];
    for (ServerInfo master : source.masters()) {
      double bytesPerKey = master.bytesPerKey();
      for (int database : options.databases().copied(master.databases())) {
        bytes[options.databases().target(database)] +=
            Math.round(bytesPerKey * (double) master.keys(database));
      }
    }
    return Arrays.stream(bytes).boxed().toList();
  }

  static List<String> supportedTypes(TargetDescription description) {
    return description.getTypesCount() == 0 ? ORIGINAL_TYPES : description.getTypesList();
  }

  private static CliException refused(String reason, String message) {
    return new CliException(ExitCode.REFUSED, reason, message);
  }
}
