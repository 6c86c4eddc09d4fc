package io.flotilla.node.peer;

import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Tasks that wait until all connected nodes have acknowledged a position in a stream of frames.
 *
 * <p>A node that keeps a task waiting for {@link #TIMEOUT_NANOS} is not awaited again until it has
 * caught up, so a paused or partitioned node delays the clients of other nodes once.
 *
 * <p>Confined to the mesh's event loop.
 */
public final class AckWaiters {
  /** Well above a garbage collection, and below the deadline of a forwarded command. */
  static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(1);

  private record Waiter(long position, long deadlineNanos, Runnable task) {}

  private static final class Progress {
    private long acked;

    /** The node is awaited only once it has acknowledged this position. */
    private long awaitedFrom;
  }

  private final ConnectionLoop loop;
  private final LongSupplier nanoTime;
  private final Map<NodeId, Progress> nodes = new HashMap<>();
  private final Queue<Waiter> waiters = new ArrayDeque<>();
  private long lastPosition;
  private boolean timerScheduled;

  /** Creates an instance without connected nodes. */
  public AckWaiters(ConnectionLoop loop, LongSupplier nanoTime) {
    this.loop = loop;
    this.nanoTime = nanoTime;
  }

  /** Runs the task once this position is acknowledged. Positions must not decrease. */
  public void await(long position, Runnable task) {
    lastPosition = position;
    waiters.add(new Waiter(position, nanoTime.getAsLong() + TIMEOUT_NANOS, task));
    release();
  }

  /** Records a node's position. The node counts as connected from the first call on. */
  public void acknowledged(NodeId node, long position) {
    nodes.computeIfAbsent(node, any -> new Progress()).acked = position;
    release();
  }

  /** Stops waiting for a node. */
  public void disconnected(NodeId node) {
    nodes.remove(node);
    release();
  }

  private void release() {
    while (!waiters.isEmpty() && isAcknowledged(waiters.element().position())) {
      waiters.remove().task().run();
    }
    if (!waiters.isEmpty() && !timerScheduled) {
      timerScheduled = true;
      loop.schedule(this::onTimer, waiters.element().deadlineNanos() - nanoTime.getAsLong());
    }
  }

  private boolean isAcknowledged(long position) {
    for (Progress each : nodes.values()) {
      if (each.acked >= each.awaitedFrom && each.acked < position) {
        return false;
      }
    }
    return true;
  }

  private void onTimer() {
    timerScheduled = false;
    Waiter oldest = waiters.peek();
    if (oldest != null && nanoTime.getAsLong() - oldest.deadlineNanos() >= 0) {
      for (Progress each : nodes.values()) {
        if (each.acked < oldest.position()) {
          each.awaitedFrom = lastPosition;
        }
      }
    }
    release();
  }
}
