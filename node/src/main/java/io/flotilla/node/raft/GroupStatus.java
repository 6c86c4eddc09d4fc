package io.flotilla.node.raft;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.statemachine.ids.NodeId;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Status of one group on one node, for display and metrics. The fields are read separately, so they
 * may be slightly inconsistent.
 *
 * @param roleMillis time spent in the current role
 * @param leader the leader as known here, or null
 * @param committed the highest index known here to be committed
 * @param logFirst the first index still in the log; -1 for none
 * @param logLast the last index in the log, committed or not
 * @param flushed the last index on disk
 * @param pendingMillis on a leader, how long entries have been pending without any commit; 0 if
 *     none is pending
 * @param snapshot the last index in the latest reported snapshot; -1 for none
 * @param followers the leader's view of the other members; empty on non-leaders
 */
public record GroupStatus(
    GroupId group,
    Role role,
    long roleMillis,
    long term,
    @Nullable LeaderHint leader,
    long committed,
    LogPosition applied,
    long logFirst,
    long logLast,
    long flushed,
    long pendingMillis,
    long snapshot,
    List<Peer> voters,
    List<Peer> listeners,
    List<Follower> followers) {
  public GroupStatus {
    voters = List.copyOf(voters);
    listeners = List.copyOf(listeners);
    followers = List.copyOf(followers);
  }

  /** This node's role in the group. */
  public enum Role {
    LEADER,
    CANDIDATE,
    FOLLOWER,
    LISTENER
  }

  /**
   * The leader's view of a follower.
   *
   * @param matched its match index
   * @param silentMillis time since its last response
   * @param failing whether the last RPC to it failed; not known with the gRPC transport
   */
  public record Follower(NodeId node, long matched, long silentMillis, boolean failing) {}
}
