package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.shard.hooks.ShardSize;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import java.util.List;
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

  private volatile long bytes;
  private volatile boolean canEvict;
  private volatile boolean tooLarge;
  private volatile @Nullable Eviction inFlight;

  /** Above this, writes wait. */
  private long ceilingBytes = Long.MAX_VALUE;

  ShardEvictor(
      ShardReplica shard, ShardStateMachine machine, ShardProposer proposer, LocalShards node) {
    this.shard = shard;
    this.machine = machine;
    this.proposer = proposer;
    this.node = node;
  }

  @Override
  public long bytes() {
    return bytes;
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

  /** Rechecks memory usage after the state or the quota may have changed. */
  void checkMemory() {
    bytes = machine.bytes();
    canEvict = machine.canEvict();
    if (!canEvict || !shard.leadsWithAllApplied()) {
      ceilingBytes = Long.MAX_VALUE;
      return;
    }
    long quota = node.memoryQuotas.quotaBytes(shard.group(), machine.memorySettings().maxBytes());
    long margin = Math.min(quota / MARGINS, MAX_MARGIN_BYTES);
    ceilingBytes = Math.max(quota, Math.min(ceilingBytes, bytes));
    tooLarge = bytes > ceilingBytes;
    if (!isEvicting() && bytes > quota - margin) {
      long startNanos = node.clocks.nanoTime().getAsLong();
      Eviction eviction =
          new Eviction(
              fitting(
                  machine.evictionCandidates(bytes - quota + 2 * margin, shard.clock.nowMillis())));
      node.counters.evictions().record(node.clocks.nanoTime().getAsLong() - startNanos);
      inFlight = eviction;
      proposer.propose(eviction);
    }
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
