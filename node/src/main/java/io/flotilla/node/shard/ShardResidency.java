package io.flotilla.node.shard;

import io.flotilla.node.consensus.UnloadableState;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import java.nio.ByteBuffer;
import java.util.concurrent.RejectedExecutionException;

/**
 * Bounds the memory of a shard's next entry, and drops its state while that is on disk. An empty
 * state machine owns no slot and has applied no index, so no read returns its missing keys.
 *
 * <p>Confined to the shard loop, except for {@link #bytes}.
 */
final class ShardResidency implements UnloadableState {
  /** No leader that knows this heap allows an item more than this fraction of its shard's share. */
  private static final int MAX_GROWTH_FRACTION = 3;

  private final ShardReplica shard;
  private final ShardStateMachine machine;
  private final LocalShards node;
  private boolean unloaded;

  ShardResidency(ShardReplica shard, ShardStateMachine machine, LocalShards node) {
    this.shard = shard;
    this.machine = machine;
    this.node = node;
  }

  @Override
  public long bytes() {
    return shard.size().bytes() + shard.chunkSender.heldBytes();
  }

  /** Any entry may decode the chunks, and G1 may double their arguments. */
  @Override
  public long maxApplyBytes(ByteBuffer entry) {
    long chunkBytes = shard.chunkSender.heldBytes();
    return entry.remaining() + chunkBytes + Math.max(chunkBytes, maxGrowthBytes(entry));
  }

  private long maxGrowthBytes(ByteBuffer entry) {
    EntryBudget budget;
    try {
      budget = EntryCodec.budgetOf(entry);
    } catch (CorruptException e) {
      return 0; // Applying it reports the damage, unless the operator skips the entry.
    }
    if (budget == null) {
      return 0;
    }
    long shareBytes = node.heap().heapBytes() / Math.max(1, node.replicaCount());
    return Math.min(
        Math.min(budget.freeBytes(), budget.growthBytes() + budget.sharedGrowthBytes()),
        shareBytes / MAX_GROWTH_FRACTION);
  }

  @Override
  public void unload() {
    unloaded = true;
    shard.evictor.beginRestore();
    machine.dropState();
    shard.evictor.endRestore();
    shard.chunkSender.onApplied(machine);
    shard.reservations.update();
    shard.events.invalidateCaches(false);
  }

  void loaded() {
    unloaded = false;
  }

  /** Fails a query like that of a closed replica, if the state is on disk. */
  void requireLoaded() {
    if (unloaded) {
      throw new RejectedExecutionException("the replica waits for memory to load its state");
    }
  }
}
