package io.flotilla.node.guards;

import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Ensures that only one node at a time forces a full garbage collection. Replicas fill up together,
 * and a shard whose replicas all pause has no quorum.
 *
 * <p>A node sets a claim in its memory report when no other node has one. It collects once its
 * claim has been published for {@link #CLAIM_DELAY} and no other claim remains. Among simultaneous
 * claims, the lowest node ID wins. Thread-safe.
 */
final class FullGcCoordinator {
  /** Many times the delay for a claim to reach the other nodes. */
  static final Duration CLAIM_DELAY = Duration.ofMillis(500);

  private final NodeId self;
  private final Consumer<LongConsumer> collector;
  private volatile @Nullable LongConsumer requester;
  private boolean claiming;
  private boolean collecting;
  private long claimedNanos;

  /**
   * Creates a schedule with no pending request.
   *
   * @param collector starts a full collection and then reports its duration in nanoseconds
   */
  FullGcCoordinator(NodeId self, Consumer<LongConsumer> collector) {
    this.self = self;
    this.collector = collector;
  }

  /**
   * Requests a collection; {@code onDone} receives its duration. Only one request may be pending.
   * Lock-free.
   */
  void request(LongConsumer onDone) {
    requester = onDone;
  }

  synchronized boolean isClaiming() {
    return claiming;
  }

  /** Advances the pending request, given the other nodes that have a claim. */
  synchronized void tick(List<NodeId> claimants, long nowNanos) {
    LongConsumer onDone = requester;
    if (onDone == null || collecting) {
      return;
    }
    if (!claiming) {
      claiming = claimants.isEmpty();
      claimedNanos = nowNanos;
    } else if (claimants.stream().anyMatch(other -> other.compareTo(self) < 0)) {
      claiming = false;
    } else if (claimants.isEmpty() && nowNanos - claimedNanos >= CLAIM_DELAY.toNanos()) {
      collecting = true;
      collector.accept(pauseNanos -> {
        release();
        onDone.accept(pauseNanos);
      });
    }
  }

  private synchronized void release() {
    requester = null;
    claiming = false;
    collecting = false;
  }
}
