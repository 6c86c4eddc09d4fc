package io.flotilla.node.admin;

import io.flotilla.proto.admin.GroupStatus;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.admin.UnreachablePeer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Describes the problems that the nodes report, one sentence each. */
final class NodeProblems {
  private NodeProblems() {}

  /** Returns the nodes that are not ready, and the broken links between running nodes. */
  static List<Problem> availability(List<NodeStatus> nodes, GroupStatus metadata) {
    List<Problem> problems = new ArrayList<>();
    for (NodeStatus node : nodes) {
      if (!node.getFault().isEmpty()) {
        problems.add(new Problem(Remedies.FAULT, "node " + node.getName() + " " + node.getFault()));
      }
      if (!node.getNotReady().isEmpty()) {
        problems.add(
            new Problem(
                Remedies.NOT_READY,
                "node " + node.getName() + " is not ready: " + node.getNotReady()));
        continue;
      }
      // Readiness ignores the metadata replica, but stopping another node may need its vote.
      for (ReplicaStatus replica : metadata.getReplicasList()) {
        if (replica.getNodeId().equals(node.getNodeId()) && !replica.getProblem().isEmpty()) {
          problems.add(
              new Problem(
                  Remedies.NOT_READY, "node " + node.getName() + ": " + replica.getProblem()));
        }
      }
    }
    for (NodeStatus target : nodes) {
      Map<String, List<String>> sourcesByReason = new LinkedHashMap<>();
      for (NodeStatus source : nodes) {
        for (UnreachablePeer peer : source.getUnreachablePeersList()) {
          if (target.getReachable()
              && target.getPhase() != NodePhase.NODE_PHASE_LOADING
              && peer.getNodeId().equals(target.getNodeId())) {
            sourcesByReason
                .computeIfAbsent(peer.getReason(), reason -> new ArrayList<>())
                .add(source.getName());
          }
        }
      }
      sourcesByReason.forEach((reason, sources) ->
          problems.add(
              new Problem(
                  Remedies.BROKEN_LINK,
                  String.join(", ", sources)
                      + " cannot reach node "
                      + target.getName()
                      + ": "
                      + reason)));
    }
    return problems;
  }

  static List<Problem> disk(List<NodeStatus> nodes) {
    List<Problem> problems = new ArrayList<>();
    for (NodeStatus node : nodes) {
      for (String damage : node.getDamageList()) {
        problems.add(new Problem(Remedies.DAMAGE, "node " + node.getName() + " " + damage));
      }
      if (!node.getDiskRejection().isEmpty()) {
        problems.add(
            new Problem(
                Remedies.DISK,
                "node " + node.getName() + " rejects writes: " + node.getDiskRejection()));
      } else if (node.getShortOfList().contains("disk")) {
        problems.add(
            new Problem(
                Remedies.DISK,
                "node " + node.getName() + " is low on disk space: free some before it is full"));
      }
    }
    return problems;
  }

  static List<Problem> memory(List<NodeStatus> nodes) {
    List<Problem> problems = new ArrayList<>();
    for (NodeStatus node : nodes) {
      if (node.getShortOfList().contains("memory")) {
        List<String> full = node.getFullHeapsList();
        problems.add(
            new Problem(
                Remedies.MEMORY,
                "node "
                    + node.getName()
                    + " rejects writes: "
                    + (full.isEmpty() || full.contains(node.getName())
                        ? "it is low on memory"
                        : "the heap of its follower " + String.join(", ", full) + " is full")));
      }
    }
    return problems;
  }
}
