package io.flotilla.cli;

import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.admin.ShardStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Whether a cluster that was just started serves, and what it still lacks. Pure. */
final class Readiness {
  private static final int ALL_SLOTS = 16_384;

  private Readiness() {}

  /**
   * One sentence for each thing that is missing; empty when every slot has a leader that serves and
   * all these nodes do, or are drained.
   */
  static List<String> lacks(ClusterStatus status, Set<String> nodeNames) {
    List<String> lacks = new ArrayList<>();
    for (String name : nodeNames.stream().sorted().toList()) {
      NodeStatus node =
          status.getNodesList().stream()
              .filter(n -> n.getName().equals(name))
              .findFirst()
              .orElse(null);
      if (node == null || !node.getReachable()) {
        lacks.add(name + " is not reached by its fellows");
      } else if (node.getPhase() != NodePhase.NODE_PHASE_SERVING
          && node.getPhase() != NodePhase.NODE_PHASE_DRAINED) { // as its operator wants it
        lacks.add(name + " is " + MessageJson.word(node.getPhase().getValueDescriptor()));
      }
    }
    if (status.getSlotsAssigned() != ALL_SLOTS) {
      lacks.add(status.getSlotsAssigned() + " of " + ALL_SLOTS + " slots are assigned");
    }
    if (status.getSlotsServed() != ALL_SLOTS) {
      lacks.add(status.getSlotsServed() + " of " + ALL_SLOTS + " slots are served");
    }
    return lacks;
  }

  /**
   * One sentence for each replica on these nodes that has not yet applied what was committed in
   * {@code earlier}. A node can serve some shards while it replays another, and still fail in that.
   */
  static List<String> replaying(
      ClusterStatus status, ClusterStatus earlier, Set<String> nodeNames) {
    List<String> replaying = new ArrayList<>();
    for (ShardStatus shard : status.getShardsList()) {
      long committed =
          earlier.getShardsList().stream()
              .filter(each -> each.getShardId().equals(shard.getShardId()))
              .flatMap(each -> each.getGroup().getReplicasList().stream())
              .filter(ReplicaStatus::getReachable)
              .mapToLong(ReplicaStatus::getCommittedIndex)
              .max()
              .orElse(-1);
      for (ReplicaStatus replica : shard.getGroup().getReplicasList()) {
        if (nodeNames.contains(replica.getNodeName())
            && replica.getVoter()
            && replica.getAppliedIndex() < committed) {
          replaying.add(
              "%s is replaying shard %d (entry %d of %d)"
                  .formatted(
                      replica.getNodeName(),
                      shard.getNumber(),
                      replica.getAppliedIndex(),
                      committed));
        }
      }
    }
    return replaying;
  }

  /** Whether every slot has an owner and a leader that serves. */
  static boolean servesAll(ClusterStatus status) {
    return status.getSlotsAssigned() == ALL_SLOTS && status.getSlotsServed() == ALL_SLOTS;
  }

  /**
   * Whether every shard is led by the node that is to lead it. A cluster that has just started
   * hands leaderships on until it is so, and each time its clients are redirected.
   */
  static boolean isSettled(ClusterStatus status) {
    return status.getShardsList().stream()
        .allMatch(shard ->
            shard.getPreferredLeaderId().isEmpty()
                || shard.getPreferredLeaderId().equals(shard.getGroup().getLeaderId()));
  }
}
