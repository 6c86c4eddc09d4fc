package io.flotilla.cli.membership;

import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.membership.MembershipStep.Done;
import io.flotilla.cli.membership.MembershipStep.Refuse;
import io.flotilla.cli.membership.MembershipStep.Replace;
import io.flotilla.cli.membership.MembershipStep.Reshape;
import io.flotilla.cli.membership.MembershipStep.Wait;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ReplaceNodeRequest;
import io.flotilla.proto.admin.ReshapeRequest;
import io.flotilla.proto.admin.ShardStatus;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Chooses the next membership change from a cluster's status. It has no state, so an interrupted
 * caller resumes by calling it again. The status can be stale: the cluster validates every request.
 *
 * <p>Invariant: nothing changes while a group has no leader, because a missing node's disk may then
 * hold the only copy of acknowledged writes.
 */
public final class MembershipPlanner {
  private MembershipPlanner() {}

  /**
   * Returns the step that makes this running node a member.
   *
   * @param changed whether the caller's previous step was a successful change
   */
  public static MembershipStep join(Identity node, ClusterStatus status, boolean changed) {
    boolean empty = node.getClusterId().isEmpty();
    if (!empty && !node.getClusterId().equals(status.getClusterId())) {
      return new Refuse(node.getName() + " belongs to another cluster, " + node.getClusterId());
    }
    if (lacksLeader(status)) {
      return waitForLeaders(status);
    }
    boolean listed =
        status.getNodesList().stream().anyMatch(n -> n.getNodeId().equals(node.getNodeId()));
    if (!listed && !empty) {
      return new Wait(node.getName() + " has data, but the cluster does not list it");
    }
    List<NodeStatus> predecessors =
        status.getNodesList().stream().filter(other -> isPredecessor(other, node)).toList();
    if (!predecessors.isEmpty()) {
      return replace(predecessors, node);
    }
    if (changed) {
      // A stale DNS record can have led the cluster to another node.
      return empty ? new Wait(node.getName() + " has not been added yet") : new Done();
    }
    // For a listed node, this completes an addition that failed, and otherwise changes nothing.
    ReshapeRequest.Builder request = ReshapeRequest.newBuilder();
    request.getAddNodesBuilder().addAdmins(node.getAdmin());
    return new Reshape(request.build());
  }

  /** The cluster renames a node to NAME~ID when its replacement begins. */
  private static boolean isPredecessor(NodeStatus other, Identity node) {
    return !other.getNodeId().equals(node.getNodeId())
        && (other.getName().equals(node.getName())
            || other.getName().startsWith(node.getName() + "~"));
  }

  private static MembershipStep replace(List<NodeStatus> predecessors, Identity node) {
    for (NodeStatus old : predecessors) {
      if (!old.getAdmin().equals(node.getAdmin())) {
        return new Refuse(
            "the member "
                + old.getName()
                + " has another address, "
                + HostPort.of(old.getAdmin())
                + ". If it is lost, use `flotilla node replace`");
      }
      if (old.getReachable()) {
        return new Wait("an earlier node named " + old.getName() + " is still running");
      }
    }
    return new Replace(
        ReplaceNodeRequest.newBuilder()
            .setOldNode(node.getName())
            .setNewAdmin(node.getAdmin())
            .setReportWaits(true)
            .build());
  }

  /** Returns the next step that removes the nodes named PREFIX-N with an N of count or more. */
  public static MembershipStep trim(String prefix, int count, int minShards, ClusterStatus status) {
    // Unreachable nodes go first, because until then a quorum may need the others.
    List<NodeStatus> surplus =
        status.getNodesList().stream()
            .filter(node -> ordinal(prefix, node) >= count)
            .sorted(
                Comparator.comparing(NodeStatus::getReachable)
                    .thenComparingInt(node -> -ordinal(prefix, node)))
            .toList();
    // A node that is cut off from the metadata group may not know the newest members.
    if (surplus.isEmpty() && !status.getMetadata().getLeaderId().isEmpty()) {
      return new Done();
    }
    if (lacksLeader(status)) {
      return waitForLeaders(status);
    }
    int remaining = status.getNodesCount() - surplus.size();
    for (ShardStatus shard : status.getShardsList()) {
      if (shard.getGroup().getReplicasCount() > remaining) {
        return new Refuse(
            "shard "
                + shard.getNumber()
                + " has more replicas than the "
                + remaining
                + " nodes that would remain. First run `flotilla rebalance --replicas N`");
      }
    }
    NodeStatus leaving = surplus.getFirst();
    for (NodeStatus node : status.getNodesList()) {
      if (!node.getReachable() && !surplus.contains(node)) {
        return new Wait(node.getName() + " would remain, but is unreachable");
      }
      if (leaving.getReachable() && !node.equals(leaving) && !node.getNotReady().isEmpty()) {
        return new Wait(node.getName() + " is not ready: " + node.getNotReady());
      }
    }
    return remove(leaving, minShards, status);
  }

  /** Keeps one shard per node if the cluster has that, as adding a node does. */
  private static MembershipStep remove(NodeStatus leaving, int minShards, ClusterStatus status) {
    ReshapeRequest.Builder request = ReshapeRequest.newBuilder();
    int shards = status.getShardsCount();
    if (leaving.getReachable() && shards == status.getNodesCount() && shards > minShards) {
      int newest =
          status.getShardsList().stream().mapToInt(ShardStatus::getNumber).max().orElseThrow();
      request.getRemoveShardBuilder().setShard(Integer.toString(newest));
    } else {
      request.setRemoveNode(leaving.getNodeId());
    }
    return new Reshape(request.build());
  }

  /** Returns -1 for a node with another kind of name. */
  private static int ordinal(String prefix, NodeStatus node) {
    Matcher name = Pattern.compile(Pattern.quote(prefix) + "-([0-9]{1,9})").matcher(node.getName());
    return name.matches() ? Integer.parseInt(name.group(1)) : -1;
  }

  private static boolean lacksLeader(ClusterStatus status) {
    return status.getHealth() == Health.HEALTH_DOWN || status.getMetadata().getLeaderId().isEmpty();
  }

  private static Wait waitForLeaders(ClusterStatus status) {
    return new Wait("every group needs a quorum: " + String.join("; ", status.getProblemsList()));
  }
}
