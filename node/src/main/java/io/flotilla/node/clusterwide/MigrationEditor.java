package io.flotilla.node.clusterwide;

import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.statemachine.command.CommandException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Changes the record of a migration. Calls block, and throw {@link CommandException}. */
public record MigrationEditor(ClusterAccess cluster) {
  private static final Logger log = LoggerFactory.getLogger(MigrationEditor.class);

  /**
   * Stores the next revision, and waits until every shard has applied its fence. Returns false if
   * another change has won.
   */
  public boolean put(LiveMigration next, RetryBudget budget) {
    LiveMigration before = cluster.metadata().getLiveMigration();
    MetadataEntry entry = MetadataEntry.newBuilder().setPutLiveMigration(next).build();
    if (new MetadataEditor(cluster).commit(entry, budget) == null) {
      return false;
    }
    if (next.getState() == LiveMigration.State.STATE_COPYING
        && next.getState() == before.getState()
        && next.getRun() == before.getRun()
        && next.getId().equals(before.getId())
        && next.getRevision() == before.getRevision() + 1) {
      return true; // A report of progress changes no fence.
    }
    log.info("live migration recorded: state={} revision={}", next.getState(), next.getRevision());
    long version = cluster.metadata().getSettingsVersion();
    budget.retryOnEachShard(cluster::metadata, shard -> cluster.settingsVersion(shard) >= version);
    return true;
  }
}
