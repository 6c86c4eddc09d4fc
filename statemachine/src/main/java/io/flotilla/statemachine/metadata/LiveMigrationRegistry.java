package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.migration.MigrationState;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.settings.MigrationFence;

/**
 * The record of the latest migration from or to Redis. Every change is a compare-and-set, so only
 * one of a concurrent cut-over, takeover and abandonment succeeds.
 */
final class LiveMigrationRegistry {
  /** Enough for the run IDs and undo commands of a Redis Cluster with 1,000 nodes. */
  private static final int MAX_BYTES = 512 * 1024;

  private final ApplyResultFactory results;
  private final SettingRegistry settings;
  private LiveMigration current = LiveMigration.getDefaultInstance();

  LiveMigrationRegistry(ApplyResultFactory results, SettingRegistry settings) {
    this.results = results;
    this.settings = settings;
  }

  ApplyResult put(long index, LiveMigration next, int featureLevel) {
    if (featureLevel < FeatureLevel.LIVE_MIGRATIONS) {
      return results.conflict("recording a migration requires feature level 4");
    }
    if (next.getId().isEmpty()
        || next.getRun() == 0
        || MigrationState.of(next) == MigrationState.NONE
        || MigrationState.of(next).featureLevel() > featureLevel
        || !DatabaseArguments.exists(next.getDatabases() - 1L)
        || next.getSerializedSize() > MAX_BYTES) {
      return results.invalid(
          "a migration requires an id, a run, a state and 1 to 16 databases, in at most "
              + MAX_BYTES
              + " bytes");
    }
    if (next.equals(current)) {
      return results.already();
    }
    if (next.getRevision() != current.getRevision() + 1
        || (next.getId().equals(current.getId()) && !fence().isActive())
        || (featureLevel >= FeatureLevel.STANDBYS && !MigrationState.permits(current, next))) {
      return results.conflict("another command has started, taken over or ended the migration");
    }
    if (!MigrationFence.of(next).equals(fence())) {
      settings.advanceVersion(index);
    }
    current = next;
    return results.applied(index);
  }

  MigrationFence fence() {
    return MigrationFence.of(current);
  }

  void save(MetadataState.Builder state) {
    if (current.getRevision() != 0) {
      state.setLiveMigration(current);
    }
  }

  void restore(MetadataState state) {
    current = state.getLiveMigration();
  }
}
