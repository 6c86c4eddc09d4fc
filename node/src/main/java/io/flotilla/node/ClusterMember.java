package io.flotilla.node;

import io.flotilla.node.guards.ReplicaWatch;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.MetadataClient;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.LocalShards;
import io.flotilla.node.proposal.ShardLog;
import io.flotilla.node.proposal.ShardReplica;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.replicas.Groups;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Step;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.statemachine.metadata.Steps;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** What a node is made of once it belongs to a cluster. */
record ClusterMember(
    Membership membership,
    RaftHost raft,
    Groups groups,
    LocalShards shards,
    MetadataGroup metadata,
    MetadataClient client) {
  private static final Logger log = LoggerFactory.getLogger(ClusterMember.class);

  /** How long one hand-over of a leadership may take. */
  static final Duration HAND_OVER_TIMEOUT = Duration.ofSeconds(3);

  /** Gives each leadership to another voter that lives; how many were given. */
  int handOver(Predicate<NodeId> isAlive) {
    int given = 0;
    for (GroupId group : raft.groups()) {
      ShardLog l = raft.log(group);
      if (l == null || !l.isLeader()) {
        continue;
      }
      for (NodeId other : shards.progress().caughtUpFirst(l.voters().current(), group)) {
        if (!other.equals(raft.self()) && isAlive.test(other)) {
          try {
            Groups.settled(raft.transferLeadership(group, other), HAND_OVER_TIMEOUT);
            given++;
            break;
          } catch (RuntimeException e) {
            log.info("group {}: not handed over to {}: {}", group, other.brief(), e.getMessage());
          }
        }
      }
    }
    return given;
  }

  /**
   * The replicas by which this node serves. That of the metadata group is not among them: shards
   * serve and elect without it, and a metadata group without a majority would make every node of
   * the cluster unready at once. Only where there is no other it tells whether the node is cut off.
   */
  List<ReplicaWatch.Sight> sights(ClusterView view) {
    GroupId metadataId = metadata.log().group();
    Map<GroupId, String> names = new HashMap<>();
    view.shards().forEach(s -> names.put(s.group(), "shard " + s.number()));
    names.put(metadataId, "the metadata group");
    List<ReplicaWatch.Sight> sights =
        raft.groups().stream()
            .filter(group -> !comesOrGoes(view.shard(group)))
            .map(group -> {
              ShardLog l = raft.log(group);
              return new ReplicaWatch.Sight(
                  group,
                  names.getOrDefault(group, "group " + group),
                  l != null && l.leader() != null,
                  hasCaughtUp(group),
                  raft.waitsMillis(group));
            })
            .toList();
    return sights.size() == 1
        ? sights
        : sights.stream().filter(s -> !s.group().equals(metadataId)).toList();
  }

  /** The step of a reshaping that is under way. */
  Step step() {
    return Steps.current(metadata.state());
  }

  /**
   * Whether this node is being removed; it will not hear from the metadata group that it has been.
   */
  boolean isLeaving() {
    return Steps.running(metadata.state().getOperationsList()).stream()
        .flatMap(each -> each.getReshaping().getStepsList().stream())
        .anyMatch(step -> step.getRetire().equals(raft.self().hex()));
  }

  private boolean comesOrGoes(ClusterView.@Nullable Shard shard) {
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
