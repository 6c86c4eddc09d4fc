package io.flotilla.node.server;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.node.consistency.DivergenceDetector;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.replicas.ReplicaRegistry;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.statemachine.ids.NodeId;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives the divergence detector access to the running node: the shards it leads, and a way to stop
 * it.
 */
final class DivergenceDetectorHost implements DivergenceDetector.Host {
  private static final Logger log = LoggerFactory.getLogger(DivergenceDetectorHost.class);

  private final NodeId self;
  private final NodeRuntimeState state;
  private final ClusterViews views;
  private final PeerLinks peers;
  private final NodeShutdown shutdown;

  DivergenceDetectorHost(
      NodeId self,
      NodeRuntimeState state,
      ClusterViews views,
      PeerLinks peers,
      NodeShutdown shutdown) {
    this.self = self;
    this.state = state;
    this.views = views;
    this.peers = peers;
    this.shutdown = shutdown;
  }

  @Override
  public SortedMap<Integer, GroupId> checkable() {
    SortedMap<Integer, GroupId> led = new TreeMap<>();
    ClusterMember member = state.member();
    if (member != null) {
      for (ClusterView.Shard shard : views.get().shards()) {
        ShardReplica replica = member.shards().shard(shard.group());
        if (replica != null && replica.isLeading() && !replica.isChecking()) {
          led.put(shard.number(), shard.group());
        }
      }
    }
    return led;
  }

  @Override
  public @Nullable Voters voters(GroupId group) {
    ClusterMember member = state.member();
    ShardLog raft = member == null ? null : member.raft().log(group);
    return raft == null ? null : raft.voters();
  }

  /**
   * A node stops as a whole, so every group must keep its quorum without it: two nodes that
   * diverged in different shards must not both stop.
   */
  @Override
  public @Nullable String stopBlocker() {
    ClusterMember member = state.member();
    if (member == null) {
      return "this node does not belong to a cluster";
    }
    for (GroupId group : member.raft().groups()) {
      Voters voters = voters(group);
      if (voters != null
          && !(hasQuorumWithoutSelf(voters.current()) && hasQuorumWithoutSelf(voters.old()))) {
        return "group " + group + " would lose its quorum of live voters";
      }
    }
    return null;
  }

  private boolean hasQuorumWithoutSelf(Set<NodeId> voters) {
    long liveVoters = voters.stream().filter(v -> !v.equals(self) && peers.isAlive(v)).count();
    return !voters.contains(self) || 2 * liveVoters > voters.size();
  }

  @Override
  public void stop(GroupId group, Set<NodeId> correctReplicas, String reason) {
    state.markStopping(); // so that any correct replica is a better leader
    stepDown(group, correctReplicas);
    shutdown.stopDiverged(reason);
  }

  /** Transfers the group's leadership to one of the replicas whose state is correct. */
  private void stepDown(GroupId group, Set<NodeId> correctReplicas) {
    ClusterMember member = state.member();
    for (NodeId to : correctReplicas) {
      ShardLog raft = member == null ? null : member.raft().log(group);
      if (member == null || raft == null || !raft.isLeader()) {
        return;
      }
      try {
        ReplicaRegistry.awaitChange(
            member.raft().transferLeadership(group, to), ClusterMember.LEADERSHIP_TRANSFER_TIMEOUT);
      } catch (AdminException e) {
        log.warn(
            "cannot transfer leadership away from this diverged replica, trying the next"
                + " voter if there is one; the node stops either way: group={} target={} cause={}",
            group,
            to.brief(),
            e.getMessage());
      }
    }
  }
}
