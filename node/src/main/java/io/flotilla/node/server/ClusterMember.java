package io.flotilla.node.server;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.guards.ReplicaReadiness;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.MetadataClient;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.replicas.ReplicaRegistry;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Step;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.metadata.TopologySteps;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Components that a node has once it belongs to a cluster. */
record ClusterMember(
    Membership membership,
    RaftHost raft,
    ReplicaRegistry groups,
    LocalShards shards,
    MetadataGroup metadata,
    MetadataClient client) {

  /** Timeout of one leadership transfer, including the wait for its target. */
  static final Duration LEADERSHIP_TRANSFER_TIMEOUT = Duration.ofSeconds(4);

  /** Returns the state of the local replicas, except those that are being added or removed. */
  List<ReplicaReadiness.Observation> observeReplicas(
      ClusterView view, Predicate<NodeId> isConnected) {
    List<ReplicaReadiness.Observation> observations = new ArrayList<>();
    for (GroupId group : raft.groups()) {
      ClusterView.Shard shard = view.shard(group);
      ShardLog l = raft.log(group);
      if (l == null || isMovingToOrFromThisNode(shard)) {
        continue;
      }
      ShardLog.LeaderHint leader = l.leader();
      ShardReplica replica = shards.shard(group);
      observations.add(
          new ReplicaReadiness.Observation(
              group,
              nameOf(group, view),
              leader != null,
              reachesQuorum(l, isConnected),
              l.committedIndex() >= 0 && (replica == null || replica.hasCaughtUp()),
              l.lastApplied().index(),
              Math.max(
                  l.committedIndex(),
                  leader == null ? -1 : shards.progress().applied(leader.node(), group)),
              raft.pendingMillis(group)));
    }
    return observations;
  }

  /** The name of a group in messages. */
  String nameOf(GroupId group, ClusterView view) {
    ClusterView.Shard shard = view.shard(group);
    return shard != null
        ? "shard " + shard.number()
        : group.equals(metadata.id()) ? "the metadata group" : "group " + group;
  }

  /** Whether a majority of the group's voters is connected to this node, counting itself. */
  static boolean reachesQuorum(ShardLog log, Predicate<NodeId> isConnected) {
    Set<NodeId> voters = log.voters().current();
    return 2 * voters.stream().filter(isConnected).count() > voters.size();
  }

  /** Returns each shard's preferred leader in the latest view, unless a replica is moving. */
  Map<GroupId, NodeId> preferredLeaders(ClusterViews views) {
    Map<GroupId, NodeId> preferred = new HashMap<>();
    String moving = step().getMoveReplica().getShard();
    for (ClusterView.Shard shard : views.get().shards()) {
      NodeId node = shard.preferredLeader();
      if (node != null && !shard.id().hex().equals(moving)) {
        preferred.put(shard.group(), node);
      }
    }
    return preferred;
  }

  /** Returns the current step of the running topology change. */
  Step step() {
    return TopologySteps.current(metadata.state());
  }

  /**
   * Whether this node is being removed. The metadata group will not notify it once the removal is
   * complete.
   */
  boolean isLeaving() {
    return TopologySteps.running(metadata.state().getOperationsList()).stream()
        .flatMap(each -> each.getReshaping().getStepsList().stream())
        .anyMatch(step -> step.getRetire().equals(raft.self().hex()));
  }

  /**
   * Whether this node's replica is being removed.
   *
   * @param shard null for the metadata group
   */
  boolean mustLeave(ClusterView.@Nullable Shard shard) {
    return isLeaving()
        || isMovingToOrFromThisNode(shard)
        || metadata.state().getNodesList().stream()
            .anyMatch(node -> node.getReplaces().equals(raft.self().hex()));
  }

  private boolean isMovingToOrFromThisNode(ClusterView.@Nullable Shard shard) {
    Step.ReplicaMove move = step().getMoveReplica();
    return shard != null
        && shard.id().hex().equals(move.getShard())
        && List.of(move.getFrom(), move.getTo()).contains(raft.self().hex());
  }

  private boolean hasCaughtUp(GroupId group) {
    ShardLog l = raft.log(group);
    ShardReplica shard = shards.shard(group);
    return l != null
        && (shard == null || shard.hasCaughtUp())
        && l.leader() != null
        && l.lastApplied().index() >= l.committedIndex()
        && l.committedIndex() >= 0;
  }

  boolean shardsHaveCaughtUp() {
    return shards.shards().stream()
        .allMatch(shard -> raft.isQuarantined(shard.group()) || hasCaughtUp(shard.group()));
  }
}
