package io.flotilla.node.guards;

import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.Map;

/**
 * Finds the voters with which a started node needs links before it is first ready. An orchestrator
 * then stops the next node, and the remaining ones must form a quorum.
 *
 * <p>A voter that is down or still loading is awaited only if its group has no spare voter, and
 * another node accepts the clients meanwhile. A bare quorum can therefore start from cold.
 */
public final class RejoinCheck {
  /** Nodes report every second, so after this long the absence of a report is evidence. */
  static final Duration REPORT_WAIT = Duration.ofSeconds(3);

  /** Without any report, this node is overloaded, or its peers run a version that sends none. */
  private static final Duration FIRST_REPORT_WAIT = Duration.ofSeconds(45);

  /** This node's links with another. */
  public enum Contact {
    /** The Raft and peer links are up in both directions. */
    LINKED,
    /** It has connected and reports its health, but a link is missing. */
    REPORTING,
    /** It has connected, but does not report its health yet. */
    STARTING,
    /** It has not connected to this node's peer port. */
    NONE
  }

  private RejoinCheck() {}

  /** Whether a group keeps a quorum if it loses one more voter than the missing ones. */
  public static boolean hasSpareVoter(int voters, int missing) {
    return 2 * (voters - missing - 1) > voters;
  }

  /**
   * Whether the voter is running, or may be, and lacks a link with this node.
   *
   * @param reports the recent reports of all other nodes
   * @param waited for how long this node has been ready apart from this check
   */
  public static boolean awaits(
      NodeId voter, Contact contact, Map<NodeId, FaultReport> reports, Duration waited) {
    boolean early = waited.compareTo(reports.isEmpty() ? FIRST_REPORT_WAIT : REPORT_WAIT) < 0;
    return switch (contact) {
      case LINKED -> false;
      case REPORTING -> true;
      case STARTING -> early;
      // A node's report never lists that node, so the voter's own report counts too.
      case NONE ->
          early
              || reports.values().stream()
                  .anyMatch(report ->
                      report.unreachable().get(voter) != FaultReport.Port.RAFT
                          && report.unreachable().get(voter) != FaultReport.Port.PEER);
    };
  }
}
