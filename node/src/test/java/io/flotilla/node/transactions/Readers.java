package io.flotilla.node.transactions;

import static io.flotilla.node.transactions.EventQueue.millis;

import java.util.function.Supplier;

/**
 * Reads at every node every few milliseconds. Each read has its own connection, because one that
 * waits for an unreachable leader would hide the stale reads behind it.
 */
final class Readers {
  private static final long MAX_PAUSE_NANOS = millis(16);

  private final ClusterSimulation cluster;
  private final Supplier<Program> reads;
  private boolean stopped;

  Readers(ClusterSimulation cluster, Supplier<Program> reads) {
    this.cluster = cluster;
    this.reads = reads;
    cluster.nodes.forEach(this::scheduleRead);
  }

  /** Opens a connection whose reads may be local. */
  static SimulatedClient connect(ClusterSimulation cluster, SimulatedNode node) {
    SimulatedClient client = cluster.newClient(node);
    return client.isTracking() ? connect(cluster, node) : client;
  }

  private void scheduleRead(SimulatedNode node) {
    cluster.events.after(
        cluster.random.nextLong(MAX_PAUSE_NANOS),
        () -> {
          if (!stopped) {
            connect(cluster, node).send(reads.get());
            scheduleRead(node);
          }
        });
  }

  void stop() {
    stopped = true;
  }
}
