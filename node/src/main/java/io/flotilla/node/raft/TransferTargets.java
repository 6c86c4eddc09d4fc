package io.flotilla.node.raft;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The one check of a leadership transfer's target, which every transfer must pass. A leader rejects
 * writes during a transfer, and the target serves nothing until it has applied its log, so an unfit
 * target turns a transfer into an outage. Thread-safe.
 */
public final class TransferTargets {
  /** How far the target's log may lag and still catch up within a transfer. */
  static final long LAG_ENTRIES_MAX = 100;

  /** What the node knows about a target beyond Raft's view of it. */
  @FunctionalInterface
  public interface NodeCheck {
    /** Returns why the node should not lead the group, as a predicate; null if it may. */
    @Nullable String obstacle(GroupId group, NodeId node);
  }

  private final long silenceMillisMax;
  private volatile NodeCheck nodeCheck = (group, node) -> null;

  TransferTargets(Duration silenceMax) {
    silenceMillisMax = silenceMax.toMillis();
  }

  /** Applies the node's check from now on. */
  public void setNodeCheck(NodeCheck check) {
    nodeCheck = check;
  }

  /** Whether the follower replies to its leader. */
  public boolean isResponsive(GroupStatus.Follower follower) {
    return !follower.failing() && follower.silentMillis() <= silenceMillisMax;
  }

  /**
   * Returns why the target cannot take over now, as a predicate such as "is drained"; null if it
   * can.
   *
   * @param leader the status of the group on its leader
   */
  public @Nullable String obstacle(GroupStatus leader, NodeId target) {
    GroupStatus.Follower follower =
        leader.followers().stream().filter(f -> f.node().equals(target)).findAny().orElse(null);
    if (follower == null || leader.voters().stream().noneMatch(p -> p.node().equals(target))) {
      return "is not a voter in the group";
    }
    if (!isResponsive(follower)) {
      return "does not respond to the leader";
    }
    long lag = leader.committed() - follower.matched();
    if (lag > LAG_ENTRIES_MAX) {
      return "is " + lag + " log entries behind";
    }
    return nodeCheck.obstacle(leader.group(), target);
  }

  /** Returns the voters that can take over now, the most up-to-date first. */
  public List<NodeId> eligible(GroupStatus leader) {
    return leader.followers().stream()
        .sorted(Comparator.comparingLong(GroupStatus.Follower::matched).reversed())
        .map(GroupStatus.Follower::node)
        .filter(node -> obstacle(leader, node) == null)
        .toList();
  }
}
