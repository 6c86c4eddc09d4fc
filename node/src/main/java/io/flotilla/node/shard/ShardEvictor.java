package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.heap.HeapSize;
import io.flotilla.node.shard.hooks.ShardSize;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.SlotMoves;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.keyspace.HeapBound;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a shard within its memory quota. After each entry the leader checks the bytes counted by
 * its state machine and proposes keys to evict, one entry at a time.
 *
 * <pre>
 *   quota              writes wait for the in-flight eviction
 *   quota − margin     an eviction is proposed; writes continue concurrently
 *   quota − 2 margins  the eviction target, so that not every batch needs one
 * </pre>
 *
 * <p>Because writes wait, they can neither outrun eviction nor protect its candidates by modifying
 * them repeatedly. If the quota was lowered sharply, writes wait only while the shard exceeds its
 * smallest size since then, so it keeps serving while it shrinks.
 *
 * <p>Arriving and frozen keys do not count. They cannot be evicted, so a large slot would displace
 * all other keys for a copy that exists only during its move.
 *
 * <p>The limit comes from the shard's own log, because the node's cluster view replays old settings
 * at startup.
 *
 * <p>Confined to the shard loop, except for the getters.
 */
final class ShardEvictor implements ShardSize {
  /** The margin is the quota divided by this: too small to affect the hit rate. */
  private static final int MARGINS = 256;

  /** Thousands of typical keys, which is as many as one entry lists. */
  private static final long MAX_MARGIN_BYTES = 1 << 20;

  /** Maximum encoding overhead per key in the entry. */
  private static final int KEY_OVERHEAD_BYTES = 16;

  private final ShardReplica shard;
  private final ShardStateMachine machine;
  private final ShardProposer proposer;
  private final LocalShards node;
  private final LockedGrowth lockedGrowth;

  private volatile long bytes;
  private volatile HeapBound heap = HeapBound.ZERO;
  private volatile long reservedBytes;
  private volatile long copyBytes;
  private volatile long servedBytes;
  private volatile boolean loading;
  private volatile boolean canEvict;
  private volatile boolean tooLarge;
  private volatile @Nullable Eviction inFlight;

  /**
   * The size of each batch, by its first slot, that another local replica already serves while this
   * one has not applied the freeze. Added to on that replica's loop.
   */
  private final Map<Integer, Long> departed = new ConcurrentHashMap<>();

  private SlotSet hidden = SlotSet.NONE;
  private boolean closed;

  /** Above this, writes wait. */
  private volatile long ceilingBytes = Long.MAX_VALUE;

  ShardEvictor(
      ShardReplica shard, ShardStateMachine machine, ShardProposer proposer, LocalShards node) {
    this.shard = shard;
    this.machine = machine;
    this.proposer = proposer;
    this.node = node;
    this.lockedGrowth = new LockedGrowth(() -> machine.transactions().open());
  }

  @Override
  public long bytes() {
    return bytes;
  }

  @Override
  public long heapBytes(long regionBytes) {
    return heap.bytes(regionBytes);
  }

  @Override
  public long reservedBytes() {
    return reservedBytes;
  }

  @Override
  public long lockedGrowthBytes() {
    return lockedGrowth.bytes();
  }

  /** Called after each entry, with its budget if it has one. */
  void checkLocks(@Nullable EntryBudget budget) {
    if (machine.locks().isEmpty()) {
      lockedGrowth.unlocked();
    } else if (budget != null) {
      lockedGrowth.locked(budget);
    }
  }

  /** Publishes a change in the reservations, which evaluations make between and within entries. */
  void checkReservations() {
    if (reservedBytes != machine.transactions().reservedBytes()) {
      measureData();
    }
  }

  /** A commit turns a reservation into data. In this order, other threads never miss both. */
  void measureData() {
    long awaitedBytes = machine.moves().awaitedBytes();
    HeapBound bound = machine.heapBound();
    setSize(
        machine.bytes() - awaitedBytes,
        new HeapBound(bound.unpaddedBytes() - awaitedBytes, bound.padding()));
    reservedBytes = machine.transactions().reservedBytes();
  }

  @Override
  public long copyBytes() {
    return copyBytes;
  }

  @Override
  public long chargedBytes() {
    long departedBytes =
        departed.isEmpty() ? 0 : departed.values().stream().mapToLong(Long::longValue).sum();
    return Math.max(0, servedBytes - departedBytes);
  }

  @Override
  public boolean canEvict() {
    return canEvict;
  }

  @Override
  public boolean isCurrent() {
    return shard.hasCaughtUp();
  }

  boolean isEvicting() {
    return inFlight != null;
  }

  /** Whether batches must be held back now. The proposer is called when an eviction ends. */
  boolean holdsWrites() {
    return tooLarge && isEvicting();
  }

  /** The data that may be added before writes wait for an eviction. */
  long headroomBytes() {
    return ceilingBytes - servedBytes;
  }

  /** Records that the keys are about to be replaced by those of a snapshot. */
  void beginRestore() {
    loading = true;
    setSize(0, HeapBound.ZERO);
  }

  /** Removes the replica's data from the node's total. */
  void close() {
    setSize(0, HeapBound.ZERO);
    closed = true;
  }

  private void setSize(long newBytes, HeapBound newHeap) {
    assert newHeap.unpaddedBytes() >= newBytes : newHeap + " is below " + newBytes;
    if (!closed && (newBytes != bytes || !newHeap.equals(heap))) {
      node.heap().pool().addData(newHeap.bytes(HeapSize.REGION_BYTES) - heapBytes());
      heap = newHeap;
      bytes = newBytes;
    }
  }

  void endRestore() {
    checkMemory();
    loading = false;
    // A snapshot does not record the budgets of its locks.
    checkLocks(machine.locks().isEmpty() ? null : shard.budget());
  }

  @Override
  public long unloadedBytes() {
    return shard.residency.unloadedBytes();
  }

  @Override
  public boolean isLoading() {
    return loading;
  }

  /** Rechecks memory usage after the state or the quota may have changed. */
  void checkMemory() {
    measure();
    canEvict = machine.canEvict();
    if (!canEvict || !shard.leadsWithAllApplied()) {
      ceilingBytes = Long.MAX_VALUE;
      return;
    }
    long quota = node.memoryQuotas.quotaBytes(shard.group(), machine.memorySettings().maxBytes());
    long margin = Math.min(quota / MARGINS, MAX_MARGIN_BYTES);
    ceilingBytes = Math.max(quota, Math.min(ceilingBytes, servedBytes));
    tooLarge = servedBytes > ceilingBytes;
    if (!isEvicting() && servedBytes > quota - margin) {
      long startNanos = node.clocks.nanoTime().getAsLong();
      List<BatchItem.Watched> keys =
          machine.evictionCandidates(servedBytes - quota + 2 * margin, shard.clock.nowMillis());
      node.counters.evictions().record(node.clocks.nanoTime().getAsLong() - startNanos);
      if (keys.isEmpty() && !machine.locks().isEmpty()) {
        return; // The entry that unlocks them checks again.
      }
      Eviction eviction = new Eviction(fitting(keys));
      inFlight = eviction;
      proposer.propose(eviction);
    }
  }

  private void measure() {
    SlotMoves moves = machine.moves();
    SlotSet before = hidden;
    hidden = machine.memorySettings().evicts() ? moves.hiddenSlots() : SlotSet.NONE;
    if (hidden.isEmpty() && !before.isEmpty() && moves.served().served().has(before.first())) {
      for (ShardReplica other : node.shards()) {
        if (!other.equals(shard) && other.slots().served().has(before.first())) {
          other.evictor.departed.put(before.first(), moves.bytesOf(before));
        }
      }
    }
    measureData();
    // A reply or a snapshot can hold one old array while the string moves to yet another.
    // A string that is arriving or leaving needs the same space as soon as it is served.
    copyBytes = 2 * Math.max(machine.largestMutableStringBytes(), moves.largestHiddenStringBytes());
    servedBytes = hidden.isEmpty() ? bytes : machine.bytes() - moves.bytesOf(hidden);
    if (!departed.isEmpty()) {
      departed
          .keySet()
          .removeIf(slot -> !moves.served().served().has(slot) || !isServedByOtherReplica(slot));
    }
  }

  private boolean isServedByOtherReplica(int slot) {
    return node.shards().stream()
        .filter(other -> !other.equals(shard))
        .map(ShardReplica::slots)
        .anyMatch(slots -> slots.served().has(slot) || slots.isArriving(slot));
  }

  /** The longest prefix of the keys that fits in one entry. */
  private List<BatchItem.Watched> fitting(List<BatchItem.Watched> keys) {
    long entryBytes = 0;
    for (int i = 0; i < keys.size(); i++) {
      entryBytes += keys.get(i).key().length + KEY_OVERHEAD_BYTES;
      if (i > 0 && entryBytes > node.settings.entryBytes()) {
        return keys.subList(0, i);
      }
    }
    return keys;
  }

  private final class Eviction extends ControlProposal {
    private final List<BatchItem.Watched> keys;

    Eviction(List<BatchItem.Watched> keys) {
      this.keys = keys;
    }

    @Override
    LogEntry createEntry(long timestampMillis) {
      return new LogEntry.Evict(timestampMillis, keys);
    }

    @Override
    void applied(LogPosition position) {
      end();
      checkMemory();
      proposer.propose();
    }

    /** The next entry or tick retries. */
    @Override
    void failed(Failure cause) {
      end();
      proposer.propose();
    }

    /** An eviction with an unknown outcome may be applied while the next one is in flight. */
    private void end() {
      if (equals(inFlight)) {
        inFlight = null;
      }
    }
  }
}
