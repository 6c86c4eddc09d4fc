package io.flotilla.node.search;

import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.node.clusterwide.MetadataEditor;
import io.flotilla.node.clusterwide.MetadataEditor.AttemptOutcome;
import io.flotilla.node.clusterwide.MetadataMemory;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.ReplaceSearchIndexes;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.statemachine.metadata.MetadataLimits;
import io.flotilla.statemachine.metadata.SearchIndexRegistry;
import io.flotilla.statemachine.settings.MigrationFence;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Changes the cluster's index definitions from this node: reads behind a barrier, edits, and
 * commits with compare-and-set. Calls block, and throw a {@link CommandException} on failure.
 */
final class ClusterIndexes {
  /** Long enough for a few elections in the metadata group. */
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final MetadataEditor editor;
  private final MetadataMemory memory;
  private final int migrationRun;

  /** Serializes changes on this node, which would otherwise fail each other's compare-and-set. */
  private final ReentrantLock changeLock = new ReentrantLock(true);

  /** Creates an instance whose changes belong to this run of a live migration, unless it is 0. */
  ClusterIndexes(ClusterAccess cluster, int migrationRun) {
    this.editor = new MetadataEditor(cluster);
    this.memory = cluster.memory();
    this.migrationRun = migrationRun;
  }

  /** Returns the indexes, including every change acknowledged by any node. */
  IndexSet read() {
    return new IndexSet(editor.latest(new RetryBudget(TIMEOUT)).getSearchIndexesList());
  }

  /**
   * Applies an edit atomically. It runs again after a concurrent change.
   *
   * @return a metadata version that includes the change
   */
  long change(Consumer<IndexSet> edit) {
    RetryBudget budget = new RetryBudget(TIMEOUT);
    changeLock.lock();
    try {
      do {
        ApplyResult result = attempt(edit, budget);
        if (result != null) {
          return result.version();
        }
      } while (!budget.remaining().isZero());
    } finally {
      changeLock.unlock();
    }
    throw new CommandException("TRYAGAIN concurrent changes of the indexes kept conflicting");
  }

  static void requireLevel(MetadataState state) {
    if (state.getFeatureLevel() < FeatureLevel.SEARCH) {
      throw new CommandException(
          "ERR search requires a newer feature level; run 'flotilla upgrade finalize'");
    }
  }

  private @Nullable ApplyResult attempt(Consumer<IndexSet> edit, RetryBudget budget) {
    MetadataState before = editor.latest(budget);
    IndexSet indexes = new IndexSet(before.getSearchIndexesList());
    edit.accept(indexes);
    if (indexes.all().equals(before.getSearchIndexesList())) {
      return new ApplyResult.Already(before.getVersion());
    }
    requireLevel(before);
    MigrationFence fence = MigrationFence.of(before.getLiveMigration());
    if (fence.run() != migrationRun) {
      throw new CommandException(migrationRun == 0 ? fence.rejection() : MigrationFence.STALE_RUN);
    }
    indexes.validate(before.getFeatureLevel());
    memory.require(DefinitionMemory.growth(before, indexes.all()));
    ReplaceSearchIndexes request =
        ReplaceSearchIndexes.newBuilder()
            .addAllIndexes(SearchIndexRegistry.abbreviate(indexes.all(), before))
            .setChange(ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE))
            .setIfLastChange(SearchIndexRegistry.lastChange(before.getSearchChangesList()))
            .setMigrationRun(migrationRun)
            .build();
    return editor.commit(
        MetadataEntry.newBuilder().setReplaceSearchIndexes(request).build(),
        budget,
        now -> inspect(request, now.getSearchChangesList()));
  }

  /** A change whose reply was lost can only have directly followed the one that it names. */
  private static AttemptOutcome inspect(ReplaceSearchIndexes request, List<Long> changes) {
    if (changes.contains(request.getChange())) {
      return AttemptOutcome.APPLIED;
    }
    return changes.size() < MetadataLimits.MAX_SEARCH_CHANGES
            || changes.contains(request.getIfLastChange())
        ? AttemptOutcome.NOT_APPLIED
        : AttemptOutcome.UNKNOWN;
  }
}
