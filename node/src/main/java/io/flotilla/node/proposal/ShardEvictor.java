package io.flotilla.node.proposal;

import io.flotilla.statemachine.apply.ShardMachine;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.Item;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a shard within its allowance of memory: after each entry the leader looks at the bytes that
 * its machine counts, and proposes keys to evict, one entry at a time.
 *
 * <pre>
 *   allowance              writes wait for the eviction that is under way
 *   allowance − margin     an eviction is proposed; writes go on beside it
 *   allowance − 2 margins  what it aims at, so that not every batch needs one
 * </pre>
 *
 * <p>Writes that wait cannot outrun eviction, nor save its victims by changing them again and
 * again. Where the allowance was lowered by much they wait only while the shard is larger than the
 * least that it has been since: it shrinks, and serves meanwhile.
 *
 * <p>The limit is that of the shard's own log. The node's view of the cluster goes through old
 * settings when the node starts.
 *
 * <p>Threads: the shard's loop, but for what only tells.
 */
final class ShardEvictor implements ShardSize {
  /** A margin is this part of the allowance: too little to show in a hit rate. */
  private static final int MARGINS = 256;

  /** Thousands of usual keys, as many as one entry names. */
  private static final long MAX_MARGIN_BYTES = 1 << 20;

  /** What a key takes in the entry beside its bytes, at most. */
  private static final int AROUND_A_KEY_BYTES = 16;

  private final ShardReplica shard;
  private final ShardMachine machine;
  private final ShardProposer proposer;
  private final LocalShards node;

  private volatile long bytes;
  private volatile boolean canEvict;
  private volatile boolean tooLarge;
  private volatile @Nullable Eviction underWay;

  /** Above this, writes wait. */
  private long ceilingBytes = Long.MAX_VALUE;

  ShardEvictor(ShardReplica shard, ShardMachine machine, ShardProposer proposer, LocalShards node) {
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
    return underWay != null;
  }

  /** Whether no batch is to be proposed now. The proposer is called when an eviction ends. */
  boolean holdsWrites() {
    return tooLarge && isEvicting();
  }

  /** The machine has changed, or the allowance may have. */
  void look() {
    bytes = machine.bytes();
    canEvict = machine.canEvict();
    if (!canEvict || !shard.leadsWithAllApplied()) {
      ceilingBytes = Long.MAX_VALUE;
      return;
    }
    long allowance =
        node.memoryShares.allowance(shard.group(), machine.memorySettings().maxBytes());
    long margin = Math.min(allowance / MARGINS, MAX_MARGIN_BYTES);
    ceilingBytes = Math.max(allowance, Math.min(ceilingBytes, bytes));
    tooLarge = bytes > ceilingBytes;
    if (!isEvicting() && bytes > allowance - margin) {
      long begunNanos = node.clocks.nanoTime().getAsLong();
      Eviction eviction =
          new Eviction(
              fitting(machine.victims(bytes - allowance + 2 * margin, shard.clock.nowMillis())));
      node.counters.evictions().record(node.clocks.nanoTime().getAsLong() - begunNanos);
      underWay = eviction;
      proposer.propose(eviction);
    }
  }

  /** As many of the first as an entry holds. */
  private List<Item.Watched> fitting(List<Item.Watched> keys) {
    long entryBytes = 0;
    for (int i = 0; i < keys.size(); i++) {
      entryBytes += keys.get(i).key().length + AROUND_A_KEY_BYTES;
      if (i > 0 && entryBytes > node.settings.entryBytes()) {
        return keys.subList(0, i);
      }
    }
    return keys;
  }

  private final class Eviction extends ControlProposal {
    private final List<Item.Watched> keys;

    Eviction(List<Item.Watched> keys) {
      this.keys = keys;
    }

    @Override
    Entry make(long stampMillis) {
      return new Entry.Evict(stampMillis, keys);
    }

    @Override
    void applied(LogPosition position) {
      end();
      look();
      proposer.propose();
    }

    /** The next entry or tick tries again. */
    @Override
    void failed(Failure why) {
      end();
      proposer.propose();
    }

    /** One whose outcome was unknown may be applied when the next is under way. */
    private void end() {
      if (equals(underWay)) {
        underWay = null;
      }
    }
  }
}
