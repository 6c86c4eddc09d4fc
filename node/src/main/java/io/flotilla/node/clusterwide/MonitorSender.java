package io.flotilla.node.clusterwide;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.session.RemoteMonitors;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends this node's MONITOR lines, in order, to the nodes that have subscribed. Clients never wait
 * for it: the monitors of a node that falls too far behind are disconnected. Thread-safe.
 */
final class MonitorSender implements RemoteMonitors {
  /** Limit on the lines that wait for one node. The queues of several nodes share their lines. */
  static final int MAX_QUEUED_BYTES = 16 << 20;

  /** Overhead of a queued line beyond its text. */
  private static final int LINE_BYTES = 24;

  /** With {@link #MAX_BATCHES_IN_FLIGHT}, limits the delay of Pub/Sub on the same connection. */
  private static final int BATCH_BYTES = 64 << 10;

  private static final int MAX_BATCHES_IN_FLIGHT = 16;

  /** The connections to the other nodes. */
  interface Transport {
    /**
     * Sends a batch; an empty one reports lost lines.
     *
     * @return whether the node still has monitors
     */
    CompletableFuture<Boolean> send(NodeId node, List<byte[]> lines);
  }

  private static final class Subscription {
    final Queue<byte[]> lines = new ArrayDeque<>();
    long queuedBytes;
    int batchesInFlight;
    long renewals;
    boolean lost;

    void discardLines() {
      lines.clear();
      queuedBytes = 0;
      lost = true;
    }

    List<byte[]> takeBatch() {
      List<byte[]> batch = new ArrayList<>();
      long before = queuedBytes;
      while (!lines.isEmpty() && before - queuedBytes < BATCH_BYTES) {
        batch.add(lines.remove());
        queuedBytes -= LINE_BYTES + batch.getLast().length;
      }
      lost = false;
      return batch;
    }
  }

  private final Consumer<@Nullable RemoteMonitors> registry;
  private final Executor loop;
  private final Transport transport;
  private final Map<NodeId, Subscription> subscriptions = new HashMap<>();
  private final MemoryPool pool;
  private final Reservation memory;
  private boolean flushScheduled;

  /**
   * Creates a sender without subscriptions.
   *
   * @param registry receives this sender while it has subscriptions, and null afterward
   */
  MonitorSender(
      Consumer<@Nullable RemoteMonitors> registry,
      Executor loop,
      Transport transport,
      MemoryPool pool) {
    this.pool = pool;
    this.memory = pool.open(MemoryUse.DIAGNOSTICS);
    this.registry = registry;
    this.loop = loop;
    this.transport = transport;
  }

  synchronized void subscribe(NodeId node) {
    subscriptions.computeIfAbsent(node, any -> new Subscription()).renewals++;
    registry.accept(this);
  }

  @Override
  public synchronized void show(String line) {
    byte[] bytes = Ascii.bytes(line);
    long maxBytes = Math.min(MAX_QUEUED_BYTES, pool.limitBytes(memory.use()) / 2);
    for (Subscription each : subscriptions.values()) {
      each.lines.add(bytes);
      each.queuedBytes += LINE_BYTES + bytes.length;
      if (each.lost || each.queuedBytes > maxBytes) {
        each.discardLines();
      }
    }
    scheduleFlush();
  }

  @Override
  public synchronized void disconnect() {
    subscriptions.values().forEach(Subscription::discardLines);
    scheduleFlush();
  }

  private void updateMemory() {
    memory.set(subscriptions.values().stream().mapToLong(each -> each.queuedBytes).max().orElse(0));
  }

  private void scheduleFlush() {
    updateMemory();
    if (!flushScheduled) {
      flushScheduled = true;
      loop.execute(this::flush);
    }
  }

  private synchronized void flush() {
    flushScheduled = false;
    subscriptions.forEach((node, each) -> {
      while (each.batchesInFlight < MAX_BATCHES_IN_FLIGHT && (each.lost || !each.lines.isEmpty())) {
        each.batchesInFlight++;
        long renewals = each.renewals;
        var unused =
            transport
                .send(node, each.takeBatch())
                .exceptionally(unreachable -> false)
                .thenAcceptAsync(wanted -> answered(node, each, renewals, wanted), loop);
      }
    });
    updateMemory();
  }

  /** An answer does not end a subscription that was renewed after its batch was sent. */
  private synchronized void answered(
      NodeId node, Subscription subscription, long renewals, boolean wanted) {
    subscription.batchesInFlight--;
    if (!wanted && subscription.renewals == renewals) {
      subscriptions.remove(node, subscription);
      registry.accept(subscriptions.isEmpty() ? null : this);
    }
    flush();
  }
}
