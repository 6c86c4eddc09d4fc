package io.flotilla.node.commands;

import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.node.clusterwide.MetadataEditor;
import io.flotilla.node.clusterwide.MigrationEditor;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.LiveMigration.State;
import io.flotilla.proto.migration.MigrationState;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Lets another cluster's {@code flotilla follow --cut-over} stop this cluster's writes as it stops
 * those of Redis: with a value of {@code min-replicas-to-write} that no server can reach. Here that
 * value sets the durable fence of {@code flotilla leave}, and any valid value lifts it.
 */
record CutOverFence(ClusterAccess cluster) {
  private static final Pattern NAME = Pattern.compile("(?i)min-(replicas|slaves)-to-write");
  private static final Pattern UNREACHABLE = Pattern.compile("10000\\d{5}");
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  static boolean isParameter(String name) {
    return NAME.matcher(name).matches();
  }

  /** The parameter's value while the fence is in force, as this node has applied it. */
  Optional<String> value() {
    return Optional.of(cluster.metadata().getLiveMigration())
        .filter(MigrationState::isStoppedByCutOver)
        .map(LiveMigration::getId);
  }

  boolean isAvailable() {
    return cluster.metadata().getFeatureLevel() >= FeatureLevel.STANDBYS;
  }

  boolean stopsWrites(String value) {
    return isAvailable() && UNREACHABLE.matcher(value).matches();
  }

  /** Blocks until every shard rejects writes. */
  Reply stop(String value) {
    RetryBudget budget = new RetryBudget(TIMEOUT);
    LiveMigration latest = new MetadataEditor(cluster).latest(budget).getLiveMigration();
    if (MigrationState.isStoppedByCutOver(latest) && latest.getId().equals(value)) {
      return put(latest, budget);
    }
    long nowMillis = Instant.now().toEpochMilli();
    return put(
        LiveMigration.newBuilder()
            .setRevision(latest.getRevision() + 1)
            .setId(value)
            .setState(State.STATE_LEFT)
            .setRun(Integer.parseInt(value))
            .setDatabases(Databases.COUNT)
            .setStartedMillis(nowMillis)
            .setEndedMillis(nowMillis)
            .build(),
        budget);
  }

  /** Blocks until no shard has this fence. */
  Reply lift() {
    RetryBudget budget = new RetryBudget(TIMEOUT);
    LiveMigration latest = new MetadataEditor(cluster).latest(budget).getLiveMigration();
    if (!MigrationState.isStoppedByCutOver(latest)) {
      return Reply.OK;
    }
    return put(
        latest.toBuilder()
            .setRevision(latest.getRevision() + 1)
            .setState(State.STATE_RESUMED)
            .setEndedMillis(Instant.now().toEpochMilli())
            .build(),
        budget);
  }

  private Reply put(LiveMigration next, RetryBudget budget) {
    if (!new MigrationEditor(cluster).put(next, budget)) {
      throw new CommandException(
          "ERR another migration controls this cluster's writes; see 'flotilla status'");
    }
    return Reply.OK;
  }
}
