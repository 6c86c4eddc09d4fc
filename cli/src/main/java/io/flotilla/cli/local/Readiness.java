package io.flotilla.cli.local;

import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.json.JsonMapping;
import io.flotilla.proto.text.ProtocolMessage;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** Checks whether a newly started cluster is ready, and if not, why. Has no side effects. */
public final class Readiness {
  private static final int ALL_SLOTS = 16_384;

  /** The progress of loading snapshots, applying entries or building an index. */
  private static final Pattern POSITION =
      Pattern.compile(
          String.join(
              "|",
              "(\\d+ of )?\\d+ " + Pattern.quote(ProtocolMessage.SNAPSHOT_PROGRESS.text()),
              Pattern.quote(ProtocolMessage.READING_LOGS.text()),
              Pattern.quote(ProtocolMessage.REPLAY_PROGRESS.text()) + " \\d+",
              "\\S+ is \\d+% built"));

  private Readiness() {}

  /** Returns the parts of these problems that change only when loading or replay advances. */
  public static List<String> positions(List<String> problems) {
    return POSITION.matcher(String.join("\n", problems)).results().map(MatchResult::group).toList();
  }

  /**
   * Returns one message per unmet condition. The list is empty when every slot has a serving leader
   * and each of these nodes is ready or drained, and has links to the others.
   */
  public static List<String> problems(ClusterStatus status, Set<String> nodeNames) {
    List<String> problems = new ArrayList<>();
    for (String name : nodeNames.stream().sorted().toList()) {
      NodeStatus node =
          status.getNodesList().stream()
              .filter(n -> n.getName().equals(name))
              .findFirst()
              .orElse(null);
      if (node == null || !node.getReachable()) {
        problems.add(name + " is unreachable from the other nodes");
      } else if (node.getPhase() == NodePhase.NODE_PHASE_LOADING && !node.getNotReady().isEmpty()) {
        problems.add(name + " " + node.getNotReady());
      } else if (node.getPhase() != NodePhase.NODE_PHASE_SERVING
          && node.getPhase() != NodePhase.NODE_PHASE_DRAINED) { // drained on purpose
        problems.add(name + " is " + JsonMapping.enumName(node.getPhase().getValueDescriptor()));
      } else {
        problems.addAll(problemsOf(node, status, nodeNames));
      }
    }
    if (problems.stream().anyMatch(ProtocolMessage.RESTORING_INDEXES::isIn)) {
      status.getSearchIndexesList().stream()
          .filter(index -> index.getPercentBuilt() < 100)
          .forEach(index ->
              problems.add(
                  "index " + index.getName() + " is " + index.getPercentBuilt() + "% built"));
    }
    if (status.getSlotsAssigned() != ALL_SLOTS) {
      problems.add(status.getSlotsAssigned() + " of " + ALL_SLOTS + " slots are assigned");
    }
    if (status.getSlotsServed() != ALL_SLOTS) {
      problems.add(status.getSlotsServed() + " of " + ALL_SLOTS + " slots are served");
    }
    return problems;
  }

  /** Whether the node serves, but stays unready until someone restores the cluster's redundancy. */
  private static boolean needsOperator(
      NodeStatus node, ClusterStatus status, Set<String> nodeNames) {
    return ProtocolMessage.REPLACING_NODE.isIn(node.getNotReady())
        || (ProtocolMessage.WAITING_FOR_LINKS.isIn(node.getNotReady())
            && status.getNodesList().stream()
                .anyMatch(other -> !other.getReachable() && !nodeNames.contains(other.getName())));
  }

  private static List<String> problemsOf(
      NodeStatus node, ClusterStatus status, Set<String> nodeNames) {
    if (!node.getNotReady().isEmpty() && !needsOperator(node, status, nodeNames)) {
      return List.of(node.getName() + " is not ready: " + node.getNotReady());
    }
    List<String> problems = new ArrayList<>();
    for (ReplicaStatus replica : status.getMetadata().getReplicasList()) {
      if (replica.getNodeId().equals(node.getNodeId()) && !replica.getProblem().isEmpty()) {
        problems.add(node.getName() + ": " + replica.getProblem());
      }
    }
    for (NodeStatus other : status.getNodesList()) {
      node.getUnreachablePeersList().stream()
          .filter(peer ->
              nodeNames.contains(other.getName()) && peer.getNodeId().equals(other.getNodeId()))
          .forEach(peer ->
              problems.add(
                  node.getName() + " cannot reach " + other.getName() + ": " + peer.getReason()));
    }
    return problems;
  }

  /**
   * Returns one message for each replica on these nodes that has not yet applied what was committed
   * in {@code earlier}. A node can serve some shards while it replays another, and that replay can
   * still fail.
   */
  public static List<String> replaying(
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

  /** Returns whether every slot has an owner with a serving leader. */
  public static boolean servesAll(ClusterStatus status) {
    return status.getSlotsAssigned() == ALL_SLOTS && status.getSlotsServed() == ALL_SLOTS;
  }

  /**
   * Returns whether every shard is led by its preferred leader. A newly started cluster transfers
   * leadership until this holds, and each transfer redirects clients.
   */
  public static boolean isSettled(ClusterStatus status) {
    return status.getShardsList().stream()
        .allMatch(shard ->
            shard.getPreferredLeaderId().isEmpty()
                || shard.getPreferredLeaderId().equals(shard.getGroup().getLeaderId()));
  }
}
