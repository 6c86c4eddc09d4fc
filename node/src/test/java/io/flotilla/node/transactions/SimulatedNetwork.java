package io.flotilla.node.transactions;

import java.util.ArrayList;
import java.util.List;

/** Carries the messages that may be lost or reordered: all except those of forwarding. */
final class SimulatedNetwork {
  /** The delay of a message that never arrives. */
  static final long LOST = Long.MAX_VALUE;

  /** Replication uses other connections than rounds and leases do. */
  enum Port {
    RAFT,
    PEER
  }

  /** Adds a delay to messages. */
  interface Fault {
    long delayNanos(SimulatedNode from, SimulatedNode to, Port port);
  }

  private final EventQueue events;
  private final long maxDelayNanos;
  private final List<Fault> faults = new ArrayList<>();

  SimulatedNetwork(EventQueue events, long maxDelayNanos) {
    this.events = events;
    this.maxDelayNanos = maxDelayNanos;
  }

  /** Applies the fault to the messages that are sent during this time. */
  void inject(long nanos, Fault fault) {
    faults.add(fault);
    events.after(nanos, () -> faults.remove(fault));
  }

  void partition(List<SimulatedNode> side, long nanos) {
    inject(nanos, (from, to, port) -> side.contains(from) == side.contains(to) ? 0 : LOST);
  }

  /** Runs the delivery on the recipient's home loop. */
  void send(SimulatedNode from, SimulatedNode to, Port port, Runnable delivery) {
    if (from.equals(to)) {
      to.home.execute(delivery);
      return;
    }
    long delayNanos = 0;
    for (Fault fault : faults) {
      delayNanos = Math.max(delayNanos, fault.delayNanos(from, to, port));
    }
    if (delayNanos != LOST) {
      events.after(
          delayNanos + events.random.nextLong(maxDelayNanos), () -> to.home.execute(delivery));
    }
  }
}
