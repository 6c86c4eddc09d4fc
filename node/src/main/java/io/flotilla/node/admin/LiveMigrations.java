package io.flotilla.node.admin;

import io.flotilla.node.clusterwide.MetadataEditor;
import io.flotilla.node.clusterwide.MigrationEditor;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.LeaderRpcClient;
import io.flotilla.node.rpc.RpcHandlers;
import io.flotilla.proto.admin.MigrationStatus;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.migration.MigrationState;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.settings.MigrationFence;
import java.time.Duration;

/** Reads and changes the metadata's record of a migration from Redis. Calls block. */
final class LiveMigrations {
  /** Enough for an election. */
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final MigrationEditor record;
  private final MetadataEditor editor;

  LiveMigrations(LeaderRpcClient leaders) {
    this.record = new MigrationEditor(leaders);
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
      int level = Math.max(FeatureLevel.LIVE_MIGRATIONS, MigrationState.of(next).featureLevel());
      if (record.cluster().metadata().getFeatureLevel() < level
          && editor.latest(budget).getFeatureLevel() < level) {
        throw new AdminException(
            Kind.FAILED_PRECONDITION,
            "old-level",
            "this requires feature level " + level + ": run `flotilla upgrade finalize`");
      }
      if (!record.put(next, budget)) {
        throw changed(Kind.ABORTED, editor.latest(budget).getLiveMigration());
      }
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
          MigrationState.isStoppedByCutOver(state.getLiveMigration())
              ? "a cut-over to another cluster has stopped the writes: see `flotilla status`"
              : "the cluster has been left for "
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
        .setId(MigrationState.consentId(migration))
        .setState(MigrationState.of(migration).label())
        .setSource(migration.getSource())
        .setReadOnlyDatabases(MigrationFence.of(migration).databases())
        .setStartedMillis(migration.getStartedMillis())
        .setEndedMillis(migration.getEndedMillis())
        .addAllUndoCommands(migration.getUndoCommandsList())
        .setCopiedUntilMillis(migration.getCopiedUntilMillis())
        .setScanning(migration.getScanning())
        .setUncopied(migration.getUncopied())
        .build();
  }

  private static AdminException changed(Kind kind, LiveMigration latest) {
    return new AdminException(
        kind,
        "migration-changed",
        switch (latest.getState()) {
          case STATE_CUT_OVER -> "another `flotilla follow` has completed the cut-over";
          case STATE_ABANDONED -> "the migration was abandoned";
          case STATE_TAKEN_OVER -> "the cluster has taken over from its source";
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
