package io.flotilla.node.guards;

import io.flotilla.statemachine.metadata.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Lets one node at a time force a full garbage collection. Replicas fill up together, and a shard
 * whose replicas all pause has no quorum.
 *
 * <p>A node claims the turn in its memory report when no other node does. It collects once the
 * claim has stood for {@link #NOTICE} and no other is left. Of simultaneous claims the one with the
 * lowest node id stays. Any thread.
 */
final class CollectionTurns {
  /** Many times what a claim needs to reach the other nodes. */
  static final Duration NOTICE = Duration.ofMillis(500);

  private final NodeId self;
  private final Consumer<LongConsumer> collector;
  private volatile @Nullable LongConsumer requester;
  private boolean claiming;
  private boolean collecting;
  private long claimedNanos;

  /**
   * Starts without a request.
   *
   * @param collector starts a full collection, and afterwards passes on its length in nanoseconds
   */
  CollectionTurns(NodeId self, Consumer<LongConsumer> collector) {
    this.self = self;
    this.collector = collector;
  }

  /** Requests a collection; {@code atEnd} gets its length. One at a time; takes no lock. */
  void request(LongConsumer atEnd) {
    requester = atEnd;
  }

  synchronized boolean isClaiming() {
    return claiming;
  }

  /** Advances the request, given the other nodes that claim the turn. */
  synchronized void tick(List<NodeId> claimants, long nowNanos) {
    LongConsumer atEnd = requester;
    if (atEnd == null || collecting) {
      return;
    }
    if (!claiming) {
      claiming = claimants.isEmpty();
      claimedNanos = nowNanos;
    } else if (claimants.stream().anyMatch(other -> other.compareTo(self) < 0)) {
      claiming = false;
    } else if (claimants.isEmpty() && nowNanos - claimedNanos >= NOTICE.toNanos()) {
      collecting = true;
      collector.accept(pauseNanos -> {
        release();
        atEnd.accept(pauseNanos);
      });
    }
  }

  private synchronized void release() {
    requester = null;
    claiming = false;
    collecting = false;
  }
}
