package io.flotilla.node.shard;

import io.flotilla.node.consensus.UnloadableState;
import io.flotilla.node.heap.HeapSize;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import java.nio.ByteBuffer;
import java.util.concurrent.RejectedExecutionException;

/**
 * Bounds the memory of a shard's next entry, and drops its state while that is on disk. Reads wait
 * meanwhile, and queries fail.
 *
 * <p>Confined to the shard loop, except for the sizes.
 */
final class ShardResidency implements UnloadableState {
  /** No leader that knows this heap allows an item more than this fraction of its shard's share. */
  private static final int MAX_GROWTH_FRACTION = 3;

  /** A decoded copy exists only within one task, and may use this much above the limit. */
  private static final int UNRESERVED_FRACTION = 25;

  /** The header and alignment of a decoded argument, and the reference to it. */
  private static final long ARRAY_BYTES =
      HeapTally.MAX_ARRAY_OVERHEAD_BYTES + HeapTally.REFERENCE_BYTES;

  private final ShardReplica shard;
  private final ShardStateMachine machine;
  private final LocalShards node;
  private final ShardReader reader;
  private boolean unloaded;
  private volatile long unloadedBytes;

  ShardResidency(
      ShardReplica shard, ShardStateMachine machine, ShardReader reader, LocalShards node) {
    this.reader = reader;
    this.shard = shard;
    this.machine = machine;
    this.node = node;
  }

  @Override
  public long bytes() {
    return shard.size().heapBytes() + shard.chunkSender.heldBytes();
  }

  @Override
  public long restoredBytes() {
    return machine.restoredHeap().bytes(HeapSize.REGION_BYTES);
  }

  @Override
  public long maxApplyBytes(ByteBuffer entry) {
    try {
      EntryBudget budget = EntryCodec.budgetOf(entry);
      long growthBytes = budget == null ? 0 : maxGrowthBytes(budget);
      return entry.remaining() + Math.max(growthBytes, maxDecodedBytes(entry));
    } catch (CorruptException e) {
      return 0; // Applying it reports the damage, unless the operator skips the entry.
    }
  }

  /** G1 may double the arguments of a chunked command, and each has an array of its own. */
  private long maxDecodedBytes(ByteBuffer entry) {
    long heldBytes = shard.chunkSender.heldBytes();
    long bytes = 2 * heldBytes - node.heap().heapBytes() / UNRESERVED_FRACTION;
    if (bytes + ARRAY_BYTES * heldBytes <= 0) { // An argument takes at least one byte.
      return 0;
    }
    return switch (EntryCodec.decode(entry)) {
      case LogEntry.Batch batch -> {
        long arrays = 0;
        for (BatchItem item : batch.items()) {
          arrays +=
              item instanceof BatchItem.Chunked chunked
                  ? machine.chunkedArrays(chunked.chunkedId())
                  : 0;
        }
        yield arrays == 0 ? 0 : bytes + ARRAY_BYTES * arrays;
      }
      case LogEntry.Unpack unpack -> bytes;
      case LogEntry.Move move -> bytes;
      default -> 0;
    };
  }

  private long maxGrowthBytes(EntryBudget budget) {
    long shareBytes = node.heap().heapBytes() / Math.max(1, node.replicaCount());
    return Math.min(
        Math.min(budget.freeBytes(), budget.growthBytes() + budget.sharedGrowthBytes()),
        shareBytes / MAX_GROWTH_FRACTION);
  }

  @Override
  public void unload(long neededBytes) {
    unloaded = true;
    unloadedBytes = neededBytes;
    reader.failStarted();
    shard.evictor.beginRestore();
    machine.dropState();
    shard.evictor.endRestore();
    shard.chunkSender.onApplied(machine);
    shard.reservations.update();
    shard.events.invalidateCaches(false);
  }

  void loaded() {
    unloaded = false;
    unloadedBytes = 0;
  }

  boolean isUnloaded() {
    return unloaded;
  }

  long unloadedBytes() {
    return unloadedBytes;
  }

  /** Fails a query like that of a closed replica, if the state is on disk. */
  void requireLoaded() {
    if (unloaded) {
      throw new RejectedExecutionException("the replica waits for memory to load its state");
    }
  }
}
