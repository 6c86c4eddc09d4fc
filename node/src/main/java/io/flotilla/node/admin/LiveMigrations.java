package io.flotilla.node.admin;

import io.flotilla.node.clusterwide.MetadataEditor;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.LeaderRpcClient;
import io.flotilla.node.rpc.RpcHandlers;
import io.flotilla.proto.admin.MigrationStatus;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.settings.MigrationFence;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads and changes the metadata's record of a migration from Redis. Calls block. */
final class LiveMigrations {
  private static final Logger log = LoggerFactory.getLogger(LiveMigrations.class);

  /** Enough for an election. */
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final LeaderRpcClient leaders;
  private final MetadataEditor editor;

  LiveMigrations(LeaderRpcClient leaders) {
    this.leaders = leaders;
    this.editor = new MetadataEditor(leaders);
  }

  LiveMigration latest() {
    try {
      return editor.latest(budget()).getLiveMigration();
    } catch (CommandException e) {
      throw failure(e);
    }
  }

  /** Stores the next revision, and waits until every shard has applied its fence. */
  MigrationStatus put(LiveMigration next) {
    RetryBudget budget = budget();
    try {
      if (editor.latest(budget).getFeatureLevel() < FeatureLevel.LIVE_MIGRATIONS) {
        throw new AdminException(
            Kind.FAILED_PRECONDITION,
            "old-level",
            "recording a migration requires feature level 4: run `flotilla upgrade finalize`");
      }
      if (editor.commit(MetadataEntry.newBuilder().setPutLiveMigration(next).build(), budget)
          == null) {
        throw changed(Kind.ABORTED, editor.latest(budget).getLiveMigration());
      }
      log.info(
          "live migration recorded: state={} revision={}", next.getState(), next.getRevision());
      long version = leaders.metadata().getSettingsVersion();
      budget.retryOnEachShard(
          leaders::metadata, shard -> leaders.settingsVersion(shard) >= version);
      return status(next);
    } catch (CommandException e) {
      throw failure(e);
    }
  }

  /** Throws with the reason if this run may not write. The shards make the authoritative check. */
  void requireCurrent(int run, MetadataState local) {
    if (run == 0 && local.hasLiveMigration()) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "migration-changed",
          "the cluster has recorded another migration: run the current version of `flotilla follow`");
    }
    if (run != MigrationFence.of(local.getLiveMigration()).run()) {
      LiveMigration latest = latest();
      if (run != MigrationFence.of(latest).run()) {
        throw changed(Kind.FAILED_PRECONDITION, latest);
      }
    }
  }

  /** Rejects an import or restore before it changes settings or users. */
  static void requireNone(MetadataState state) {
    MigrationFence fence = MigrationFence.of(state.getLiveMigration());
    if (fence.left()) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "cluster-left",
          "the cluster has been left for "
              + state.getLiveMigration().getSource()
              + ": to write here again, run `flotilla leave --undo` with that URL");
    }
    if (fence.isActive()) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "migration-target",
          "the cluster is the target of a migration from "
              + state.getLiveMigration().getSource()
              + ": finish it with `flotilla follow --cut-over`, or run `flotilla migration abandon`");
    }
  }

  static MigrationStatus status(LiveMigration migration) {
    return MigrationStatus.newBuilder()
        .setId(migration.getId())
        .setState(
            switch (migration.getState()) {
              case STATE_CUT_OVER -> "cut-over";
              case STATE_ABANDONED -> "abandoned";
              case STATE_LEAVING, STATE_PROMOTING -> "leaving";
              case STATE_LEFT -> "left";
              case STATE_RESUMED -> "resumed";
              default -> "copying";
            })
        .setSource(migration.getSource())
        .setReadOnlyDatabases(MigrationFence.of(migration).databases())
        .setStartedMillis(migration.getStartedMillis())
        .setEndedMillis(migration.getEndedMillis())
        .addAllUndoCommands(migration.getUndoCommandsList())
        .build();
  }

  private static AdminException changed(Kind kind, LiveMigration latest) {
    return new AdminException(
        kind,
        "migration-changed",
        switch (latest.getState()) {
          case STATE_CUT_OVER -> "another `flotilla follow` has completed the cut-over";
          case STATE_ABANDONED -> "the migration was abandoned";
          case STATE_LEAVING, STATE_PROMOTING, STATE_LEFT ->
              "another `flotilla leave` has stopped writes, for " + latest.getSource();
          case STATE_RESUMED -> "another command has undone `flotilla leave`";
          default -> "another `flotilla follow` now copies from " + latest.getSource();
        });
  }

  private static RetryBudget budget() {
    return new RetryBudget(RpcHandlers.downstreamTimeout(TIMEOUT));
  }

  private static AdminException failure(CommandException e) {
    String error = e.reply().text();
    String message = error.substring(error.indexOf(' ') + 1);
    return error.startsWith("ERR ")
        ? new AdminException(Kind.INVALID, "bad-migration", message)
        : new AdminException(Kind.UNAVAILABLE, "no-progress", message);
  }
}
