package io.flotilla.node.admin;

import static io.flotilla.node.admin.NodeCalls.admin;
import static io.flotilla.node.admin.NodeCalls.remote;

import io.flotilla.node.admin.AdminException.Kind;
import io.flotilla.node.metadata.AmbiguousConflictException;
import io.flotilla.node.metadata.PreferredLeaders;
import io.flotilla.node.metadata.Views;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.ShardLog.LeaderHint;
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
import io.flotilla.statemachine.metadata.Verdict;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;

/** Moves the leadership of a group at an operator's word, and keeps it there. */
final class LeaderTransfer {
  /** How often a preference is looked at again when something else was written down meanwhile. */
  private static final int PREFER_ATTEMPTS = 5;

  private final NodeCalls calls;
  private final GrpcLinks links;

  LeaderTransfer(NodeCalls calls, GrpcLinks links) {
    this.calls = calls;
    this.links = links;
  }

  TransferLeaderResponse transfer(ClusterContext cluster, TransferLeaderRequest request)
      throws InterruptedException {
    MetadataState state = cluster.state().get();
    long begin = System.nanoTime();
    Duration timeout = Calls.timeoutAsked(request.getTimeoutMillis());
    GroupId group;
    List<String> voters;
    String preferred = "";
    Shard moved = null;
    if (request.getShard().equals(Names.METADATA)) {
      group = cluster.metadataGroup();
      voters =
          state.getNodesList().stream().filter(Node::getMetadataVoter).map(Node::getId).toList();
    } else {
      moved = Names.shard(state, request.getShard());
      group = Views.group(moved);
      voters = moved.getReplicasList();
      preferred = moved.getPreferredLeader();
    }
    LeaderHint leader = calls.leader(cluster, group);
    String from = leader.node().hex();
    String to;
    if (!request.getToNode().isEmpty()) {
      to = Names.node(state, request.getToNode()).getId();
    } else if (!preferred.isEmpty() && !preferred.equals(from)) {
      to = preferred;
    } else {
      to = voters.stream().filter(v -> !v.equals(from)).findFirst().orElse("");
    }
    if (!voters.contains(to)) {
      throw new AdminException(
          Kind.FORBIDDEN_NOW,
          "no-replica",
          "node "
              + (to.isEmpty() ? "(none)" : Names.nodeName(state, to))
              + " is no voting replica of it");
    }
    refuseDrained(Names.node(state, to));
    boolean preferenceChanged = moved != null && prefer(cluster, moved.getId(), to);
    if (!to.equals(from)) {
      try {
        remote(
            Names.nodeName(state, from),
            () ->
                links
                    .node(admin(Names.node(state, from)), timeout)
                    .handOver(
                        HandOverRequest.newBuilder()
                            .setGroupId(group.toString())
                            .setToNodeId(to)
                            .build()));
      } catch (AdminException e) {
        throw preferenceChanged ? afterPreference(e, Names.nodeName(state, to)) : e;
      }
    }
    LeaderHint now = calls.statuses(cluster, false).leader(group);
    return TransferLeaderResponse.newBuilder()
        .setFromNodeId(from)
        .setFromNodeName(Names.nodeName(state, from))
        .setToNodeId(to)
        .setToNodeName(Names.nodeName(state, to))
        .setTerm(now == null ? 0 : now.term())
        .setTookMillis(TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begin))
        .build();
  }

  /**
   * It would give the leadership away again at once. The metadata hear of that a second late, so
   * the node is asked.
   */
  private void refuseDrained(Node to) throws InterruptedException {
    Identity identity = calls.identities(List.of(to)).get(to.getId());
    if (identity != null && identity.getPhase() == NodePhase.NODE_PHASE_DRAINED) {
      throw new AdminException(
          Kind.FORBIDDEN_NOW,
          "drained",
          "node " + to.getName() + " is drained: undrain it first, or name another");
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
          PreferredLeaders.moved(state.getShardsList(), Names.shard(state, shard), to);
      if (changes.isEmpty()) {
        return ambiguous != null;
      }
      PreferLeaders.Builder preferences = PreferLeaders.newBuilder();
      changes.forEach((id, node) ->
          preferences.addPreferences(
              PreferLeaders.Preference.newBuilder().setShard(id).setNode(node)));
      try {
        Verdict unused =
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
        || (e instanceof AdminException failure && failure.kind() == Kind.OVERTAKEN);
  }
}
