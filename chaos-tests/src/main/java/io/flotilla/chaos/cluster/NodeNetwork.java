package io.flotilla.chaos.cluster;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/**
 * A network between nodes that can be partitioned. A partition neither refuses nor closes
 * connections: traffic stalls, as behind a firewall that drops packets, and resumes when it is
 * healed.
 */
public interface NodeNetwork {
  /** A directed link from one node to another. */
  record Direction(int from, int to) {
    /** Returns both directions between two nodes. */
    public static List<Direction> both(int one, int other) {
      return List.of(new Direction(one, other), new Direction(other, one));
    }

    /** Returns both directions between each of these nodes and each of the others. */
    public static List<Direction> around(Collection<Integer> group, int nodes) {
      List<Direction> all = new ArrayList<>();
      for (int one : group) {
        for (int other = 0; other < nodes; other++) {
          if (!group.contains(other)) {
            all.addAll(both(one, other));
          }
        }
      }
      return all;
    }
  }

  /** A port at which a node accepts connections from other nodes. */
  enum Port {
    RAFT,
    PEER,
    ADMIN
  }

  /**
   * One direction of the connections to one port.
   *
   * @param listener the node that owns the port, at either end of the direction
   */
  record Flow(int listener, Port port, Direction direction) {
    Flow reversed() {
      return new Flow(listener, port, new Direction(direction.to(), direction.from()));
    }
  }

  /** Blocks only these flows. */
  void block(Collection<Flow> flows);

  /** Blocks all traffic in these directions. */
  void partition(Collection<Direction> directions);

  /** Delays messages between nodes. Returns a description for the report. */
  String slowDown(Duration delay);

  /**
   * Delays every message by a random time up to the limit, and makes the given number per thousand
   * break their connection, losing everything in flight on it. Over TCP this is the eventual effect
   * of packet loss. Returns a description for the report.
   */
  default String makeLossy(int perMille, Duration maxDelay) {
    return slowDown(maxDelay);
  }

  /** Removes all network faults. */
  void heal();
}
