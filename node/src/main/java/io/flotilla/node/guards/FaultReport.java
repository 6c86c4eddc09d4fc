package io.flotilla.node.guards;

import io.flotilla.statemachine.ids.NodeId;
import java.util.Map;

/**
 * A node's measurements of its disk, links and scheduling, with which the other nodes compare their
 * own.
 *
 * @param fitness its {@link FaultDetector}'s verdict
 * @param diskWaiting whether a write is overdue, which may be the beginning of a stall
 * @param fsyncMillis the upper quartile of its recent fsync latencies
 * @param delayPercent its {@link SchedulingDelay}; 100 from a version that does not measure it
 * @param unreachable the nodes to which it cannot connect, each with the first such port
 */
public record FaultReport(
    LeaderFitness fitness,
    boolean diskWaiting,
    int fsyncMillis,
    int delayPercent,
    Map<NodeId, Port> unreachable) {
  /** A node's ports, ordered by how much a group depends on the links to them. */
  public enum Port {
    RAFT("Raft"),
    PEER("peer"),
    ADMIN("admin"),
    CLIENT("client"),
    PLAIN("plain");

    private final String displayName;

    Port(String displayName) {
      this.displayName = displayName;
    }

    String displayName() {
      return displayName;
    }
  }

  public FaultReport {
    unreachable = Map.copyOf(unreachable);
  }
}
