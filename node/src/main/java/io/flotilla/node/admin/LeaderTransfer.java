package io.flotilla.node.admin;

import static io.flotilla.node.rpc.NodeRpcClient.admin;
import static io.flotilla.node.rpc.NodeRpcClient.remote;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.AmbiguousConflictException;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.metadata.LeaderZone;
import io.flotilla.node.metadata.PreferredLeaders;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.DisplayNames;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.rpc.NodeRpcClient;
import io.flotilla.node.rpc.RpcHandlers;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.TransferLeaderRequest;
import io.flotilla.proto.admin.TransferLeaderResponse;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.PreferLeaders;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.HandOverRequest;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;

/**
 * Transfers a group's leadership on an operator's request and makes the new leader the preferred
 * one.
 */
final class LeaderTransfer {
  /** Maximum attempts to store the preference when concurrent metadata changes conflict with it. */
  private static final int PREFER_ATTEMPTS = 5;

  private final NodeRpcClient nodeRpc;
  private final GrpcNodeClient nodeClient;

  LeaderTransfer(NodeRpcClient nodeRpc, GrpcNodeClient nodeClient) {
    this.nodeRpc = nodeRpc;
    this.nodeClient = nodeClient;
  }

  TransferLeaderResponse transfer(ClusterContext cluster, TransferLeaderRequest request)
      throws InterruptedException {
    MetadataState state = cluster.state().get();
    long startNanos = System.nanoTime();
    Duration timeout = RpcHandlers.requestedTimeout(request.getTimeoutMillis());
    GroupId group;
    List<String> voters;
    String preferred = "";
    Shard moved = null;
    if (request.getShard().equals(DisplayNames.METADATA)) {
      group = cluster.metadataGroup();
      voters =
          state.getNodesList().stream().filter(Node::getMetadataVoter).map(Node::getId).toList();
    } else {
      moved = DisplayNames.shard(state, request.getShard());
      group = ClusterViewBuilder.group(moved);
      voters = moved.getReplicasList();
      preferred = moved.getPreferredLeader();
    }
    LeaderHint leader = nodeRpc.leader(cluster, group);
    String from = leader.node().hex();
    LeaderZone zone = moved == null ? LeaderZone.NONE : LeaderZone.of(state);
    String to;
    if (!request.getToNode().isEmpty()) {
      to = DisplayNames.node(state, request.getToNode()).getId();
    } else if (!preferred.isEmpty() && !preferred.equals(from)) {
      to = preferred;
    } else {
      boolean ledInZone = zone.contains(preferred);
      to =
          voters.stream()
              .filter(v -> !v.equals(from))
              .min(
                  Comparator.comparing((String v) -> DisplayNames.node(state, v).getDraining())
                      .thenComparing(v -> zone.contains(v) != ledInZone))
              .orElse("");
    }
    if (!voters.contains(to)) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "no-replica",
          to.isEmpty()
              ? "this group has no other voting replica to transfer leadership to"
              : "node "
                  + DisplayNames.nodeName(state, to)
                  + " is not a voting replica of this group");
    }
    rejectIfDrained(DisplayNames.node(state, to));
    rejectIfZoneWouldUndo(state, zone, preferred, to);
    boolean preferenceChanged = moved != null && prefer(cluster, moved.getId(), to);
    if (!to.equals(from)) {
      try {
        request(nodeClient, DisplayNames.node(state, from), group, to, timeout);
      } catch (AdminException e) {
        boolean rejected = e.kind() == Kind.FAILED_PRECONDITION;
        if (moved == null
            || !preferenceChanged
            || (rejected && restorePreference(cluster, moved))) {
          throw e;
        }
        throw afterPreference(e, DisplayNames.nodeName(state, to));
      }
    }
    LeaderHint now = ClusterStatuses.query(nodeRpc, cluster, false).leader(group);
    return TransferLeaderResponse.newBuilder()
        .setFromNodeId(from)
        .setFromNodeName(DisplayNames.nodeName(state, from))
        .setToNodeId(to)
        .setToNodeName(DisplayNames.nodeName(state, to))
        .setTerm(now == null ? 0 : now.term())
        .setTookMillis(TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos))
        .build();
  }

  /** Asks the group's leader to transfer leadership. The leader checks the target. */
  static void request(
      GrpcNodeClient nodeClient, Node leader, GroupId group, String to, Duration timeout) {
    HandOverRequest request =
        HandOverRequest.newBuilder().setGroupId(group.toString()).setToNodeId(to).build();
    remote(leader.getName(), () -> nodeClient.request(admin(leader), timeout).handOver(request));
  }

  /**
   * A drained node must not become the preferred leader. The metadata learns of a drain a second
   * late, so this queries the node.
   */
  private void rejectIfDrained(Node to) throws InterruptedException {
    Identity identity = nodeRpc.identities(List.of(to)).get(to.getId());
    if (identity != null && identity.getPhase() == NodePhase.NODE_PHASE_DRAINED) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "drained",
          "node " + to.getName() + " is drained: undrain it first, or choose another node");
    }
  }

  /** The metadata leader would move the shard back within seconds. */
  private static void rejectIfZoneWouldUndo(
      MetadataState state, LeaderZone zone, String preferred, String to) {
    String target = "node " + DisplayNames.nodeName(state, to);
    if (zone.contains(preferred) && !zone.contains(to)) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "leader-zone",
          target
              + " is outside the leader zone \""
              + zone.name()
              + "\": choose a replica in that zone, drain "
              + DisplayNames.nodeName(state, preferred)
              + ", or change "
              + ClusterSettings.LEADER_ZONE.name());
    }
    if (zone.excludedNodes(state.getShardsList()).contains(to)) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "leader-zone",
          target
              + " cannot lead yet: leaders return to zone \""
              + zone.name()
              + "\" automatically once it stays healthy");
    }
  }

  /** Makes the shard's previous preferred leader the preferred one again, if possible. */
  private static boolean restorePreference(ClusterContext cluster, Shard before) {
    try {
      return !before.getPreferredLeader().isEmpty()
          && prefer(cluster, before.getId(), before.getPreferredLeader());
    } catch (AdminException | CompletionException | AmbiguousConflictException e) {
      return false;
    }
  }

  /** The cluster acts on the stored preference, so the transfer may still happen. */
  private static AdminException afterPreference(AdminException failure, String to) {
    return new AdminException(
        Kind.UNKNOWN_OUTCOME,
        failure.reason(),
        to + " is now the preferred leader, but the transfer failed: " + failure.message());
  }

  /**
   * Makes the node the shard's preferred leader, so that the cluster does not undo the transfer.
   *
   * @return whether this call has changed the preference, or may have
   */
  private static boolean prefer(ClusterContext cluster, String shard, String to) {
    AmbiguousConflictException ambiguous = null;
    for (int attempt = 1; ; attempt++) {
      MetadataState state = cluster.state().get();
      Map<String, String> changes =
          PreferredLeaders.moved(state.getShardsList(), DisplayNames.shard(state, shard), to);
      if (changes.isEmpty()) {
        return ambiguous != null;
      }
      PreferLeaders.Builder preferences = PreferLeaders.newBuilder();
      changes.forEach((id, node) ->
          preferences.addPreferences(
              PreferLeaders.Preference.newBuilder().setShard(id).setNode(node)));
      try {
        ApplyResult unused =
            cluster.change(
                MetadataEntry.newBuilder()
                    .setIfVersion(state.getVersion())
                    .setPreferLeaders(preferences)
                    .build());
        return true;
      } catch (AdminException | CompletionException e) {
        if (e.getCause() instanceof AmbiguousConflictException conflict) {
          ambiguous = conflict;
        }
        // Conflicts are routine: the metadata leader records other changes all the time.
        if (!isConflict(e) || attempt == PREFER_ATTEMPTS) {
          throw ambiguous == null ? e : ambiguous;
        }
      }
    }
  }

  private static boolean isConflict(RuntimeException e) {
    return e.getCause() instanceof AmbiguousConflictException
        || (e instanceof AdminException failure && failure.kind() == Kind.ABORTED);
  }
}
