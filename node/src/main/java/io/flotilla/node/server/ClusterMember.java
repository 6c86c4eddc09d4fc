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
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Components that a node has once it belongs to a cluster. */
record ClusterMember(
    Membership membership,
    RaftHost raft,
    ReplicaRegistry groups,
    LocalShards shards,
    MetadataGroup metadata,
    MetadataClient client) {
  private static final Logger log = LoggerFactory.getLogger(ClusterMember.class);

  /** Timeout of one leadership transfer. */
  static final Duration LEADERSHIP_TRANSFER_TIMEOUT = Duration.ofSeconds(3);

  /** Transfers each leadership to another live voter and returns the number transferred. */
  int transferLeaderships(Predicate<NodeId> isAlive) {
    int transferred = 0;
    for (GroupId group : raft.groups()) {
      ShardLog l = raft.log(group);
      if (l == null || !l.isLeader()) {
        continue;
      }
      for (NodeId other : shards.progress().caughtUpFirst(l.voters().current(), group)) {
        if (!other.equals(raft.self()) && isAlive.test(other)) {
          try {
            ReplicaRegistry.awaitChange(
                raft.transferLeadership(group, other), LEADERSHIP_TRANSFER_TIMEOUT);
            transferred++;
            break;
          } catch (RuntimeException e) {
            log.info(
                "cannot transfer leadership, trying the next voter if there is one: group={}"
                    + " target={} cause={}",
                group,
                other.brief(),
                e.getMessage());
          }
        }
      }
    }
    return transferred;
  }

  /**
   * Returns the status of the replicas that determine this node's readiness. The metadata replica
   * is excluded: shards serve and elect leaders without it, and a metadata group without a quorum
   * would make all nodes unready at once. It is used only if the node has no other replica, to
   * detect that the node is partitioned.
   */
  List<ReplicaReadiness.Observation> replicaStatuses(ClusterView view) {
    GroupId metadataId = metadata.log().group();
    Map<GroupId, String> names = new HashMap<>();
    view.shards().forEach(s -> names.put(s.group(), "shard " + s.number()));
    names.put(metadataId, "the metadata group");
    List<ReplicaReadiness.Observation> replicaStatuses =
        raft.groups().stream()
            .filter(group -> !isMovingToOrFromThisNode(view.shard(group)))
            .map(group -> {
              ShardLog l = raft.log(group);
              return new ReplicaReadiness.Observation(
                  group,
                  names.getOrDefault(group, "group " + group),
                  l != null && l.leader() != null,
                  hasCaughtUp(group),
                  raft.pendingMillis(group));
            })
            .toList();
    return replicaStatuses.size() == 1
        ? replicaStatuses
        : replicaStatuses.stream().filter(s -> !s.group().equals(metadataId)).toList();
  }

  /** Returns each shard's preferred leader in the latest view, if that replica has caught up. */
  Map<GroupId, NodeId> preferredLeaders(ClusterViews views) {
    Map<GroupId, NodeId> preferred = new HashMap<>();
    String moving = step().getMoveReplica().getShard();
    for (ClusterView.Shard shard : views.get().shards()) {
      NodeId node = shard.preferredLeader();
      if (node != null
          && !shard.id().hex().equals(moving)
          && shards.progress().hasCaughtUp(node, shard.group())) {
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
    return shards.shards().stream().allMatch(shard -> hasCaughtUp(shard.group()));
  }
}
