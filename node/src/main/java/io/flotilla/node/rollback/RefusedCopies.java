package io.flotilla.node.rollback;

import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/** The nodes of which this node has recently refused a copy, for the alert. Thread-safe. */
public final class RefusedCopies {
  /** Much longer than the interval at which a refused node reconnects. */
  static final Duration LIFETIME = Duration.ofMinutes(1);

  private final Map<NodeId, Long> refusedNanos = new ConcurrentHashMap<>();
  private final LongSupplier nanoClock;

  public RefusedCopies(LongSupplier nanoClock) {
    this.nanoClock = nanoClock;
  }

  /** Records a refusal and returns its reason. */
  String refuse(NodeId node) {
    expire();
    refusedNanos.put(node, nanoClock.getAsLong());
    return "node "
        + node.brief()
        + " belongs to another copy of this cluster; see docs/troubleshooting.md#a-copy-of-the-cluster-is-running";
  }

  /** Returns the node IDs in order. */
  public List<String> recent() {
    expire();
    return refusedNanos.keySet().stream().map(NodeId::hex).sorted().toList();
  }

  private void expire() {
    refusedNanos.values().removeIf(nanos -> nanoClock.getAsLong() - nanos > LIFETIME.toNanos());
  }

  long nanoTime() {
    return nanoClock.getAsLong();
  }
}
