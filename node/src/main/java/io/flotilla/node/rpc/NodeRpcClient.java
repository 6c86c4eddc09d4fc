package io.flotilla.node.rpc;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.MetadataRpc;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.console.HistoryRequest;
import io.flotilla.proto.console.NodeHistory;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.LocalStatusRequest;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.statemachine.ids.NodeId;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sends the admin service's requests to one node or to all nodes in parallel. */
public final class NodeRpcClient {
  private static final Logger log = LoggerFactory.getLogger(NodeRpcClient.class);

  /**
   * Timeout of a node's status response: short enough for interactive use, longer than a busy
   * host's pauses.
   */
  static final Duration STATUS_TIMEOUT = Duration.ofMillis(1_500);

  private final StatusHandler node;
  private final GrpcNodeClient nodeClient;
  private final ExecutorService executor;

  public NodeRpcClient(StatusHandler node, GrpcNodeClient nodeClient, ExecutorService executor) {
    this.node = node;
    this.nodeClient = nodeClient;
    this.executor = executor;
  }

  public String self() {
    return node.identity().getNodeId();
  }

  /** Returns the statuses of all nodes that respond, or only this node's, by node id. */
  public Map<String, LocalStatusResponse> localStatuses(MetadataState state, boolean localOnly)
      throws InterruptedException {
    return statuses(state, localOnly, this::localStatus);
  }

  /** Like {@link #localStatuses}, but a node that is still loading responds, without replicas. */
  public Map<String, LocalStatusResponse> statusesIncludingLoading(
      MetadataState state, boolean localOnly) throws InterruptedException {
    return statuses(
        state,
        localOnly,
        n -> {
          try {
            return localStatus(n);
          } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.FAILED_PRECONDITION) {
              throw e;
            }
            return loading(identify(n));
          }
        });
  }

  private static LocalStatusResponse loading(Identity identity) {
    LocalStatusResponse.Builder response = LocalStatusResponse.newBuilder();
    response
        .getNodeBuilder()
        .setNodeId(identity.getNodeId())
        .setName(identity.getName())
        .setPhase(identity.getPhase())
        .setVersion(identity.getVersion())
        .setFeatureLevel(identity.getFeatureLevel())
        .setPid(identity.getPid())
        .setNotReady(DisplayNames.loading(identity.getLoadProgress()));
    return response.build();
  }

  /** Returns the histories of the nodes that respond. Earlier versions have none. */
  public Collection<NodeHistory> histories(MetadataState state, HistoryRequest request)
      throws InterruptedException {
    return callAll(
            state.getNodesList(), n -> nodeClient.probe(admin(n), STATUS_TIMEOUT).history(request))
        .values();
  }

  private LocalStatusResponse localStatus(Node n) {
    long sentMillis = System.currentTimeMillis();
    LocalStatusResponse response =
        nodeClient
            .probe(admin(n), STATUS_TIMEOUT)
            .localStatus(LocalStatusRequest.getDefaultInstance());
    return withClockOffset(response, sentMillis, System.currentTimeMillis());
  }

  /** Compares the node's clock with the middle of the call, unless this node's clock went back. */
  static LocalStatusResponse withClockOffset(
      LocalStatusResponse response, long sentMillis, long receivedMillis) {
    if (response.getWallMillis() == 0 || receivedMillis < sentMillis) {
      return response;
    }
    long errorMillis = Math.ceilDiv(receivedMillis - sentMillis, 2);
    LocalStatusResponse.Builder measured = response.toBuilder();
    measured
        .getNodeBuilder()
        .getClockBuilder()
        .setMillis(response.getWallMillis() - sentMillis - errorMillis)
        .setErrorMillis(errorMillis);
    return measured.build();
  }

  private Identity identify(Node n) {
    return nodeClient
        .probe(admin(n), STATUS_TIMEOUT, AdminGrpc::newBlockingStub)
        .identify(IdentifyRequest.getDefaultInstance());
  }

  private Map<String, LocalStatusResponse> statuses(
      MetadataState state, boolean localOnly, Function<Node, LocalStatusResponse> call)
      throws InterruptedException {
    Map<String, LocalStatusResponse> responses = new LinkedHashMap<>();
    if (localOnly) {
      responses.put(self(), node.status());
    } else {
      responses.putAll(callAll(state.getNodesList(), call));
      // A replacement node may have taken over the address; its response does not count for the old
      // node.
      responses.entrySet().removeIf(e -> !e.getValue().getNode().getNodeId().equals(e.getKey()));
    }
    return responses;
  }

  /** Returns the group's leader. Queries all nodes because a hint may be stale. */
  public LeaderHint leader(ClusterContext cluster, GroupId group) throws InterruptedException {
    Map<String, LocalStatusResponse> responses = localStatuses(cluster.state().get(), false);
    LeaderHint leader = latestLeader(group, cluster.hints().leader(group), responses.values());
    if (leader == null
        || DisplayNames.maybeNode(cluster.state().get(), leader.node().hex()) == null) {
      throw new AdminException(
          Kind.UNAVAILABLE, "no-leader", "group " + group + " has no known leader");
    }
    return leader;
  }

  /** Returns the leader with the highest term among the hint and the nodes' responses. */
  public static @Nullable LeaderHint latestLeader(
      GroupId group, @Nullable LeaderHint hint, Collection<LocalStatusResponse> responses) {
    LeaderHint best = hint;
    String groupId = group.toString();
    for (LocalStatusResponse response : responses) {
      for (LocalStatusResponse.LocalReplica replica : response.getReplicasList()) {
        boolean known = replica.getGroupId().equals(groupId) && !replica.getLeaderId().isEmpty();
        if (known && (best == null || replica.getLeaderTerm() > best.term())) {
          best = new LeaderHint(replica.getLeaderTerm(), new NodeId(replica.getLeaderId()));
        }
      }
    }
    return best;
  }

  /** Calls these nodes in parallel and omits those that fail. */
  <R> Map<String, R> callAll(List<Node> nodes, Function<Node, R> call) throws InterruptedException {
    Map<String, Future<R>> futures = new LinkedHashMap<>();
    for (Node n : nodes) {
      futures.put(n.getId(), executor.submit(() -> call.apply(n)));
    }
    Map<String, R> responses = new LinkedHashMap<>();
    for (Map.Entry<String, Future<R>> e : futures.entrySet()) {
      try {
        responses.put(e.getKey(), e.getValue().get());
      } catch (ExecutionException failed) {
        // Omitted: the caller reports the node as unreachable.
        log.debug("no response from node {}", e.getKey(), failed.getCause());
      }
    }
    return responses;
  }

  public static ClusterView.Endpoint admin(Node node) {
    return new ClusterView.Endpoint(node.getAdmin().getHost(), node.getAdmin().getPort());
  }

  /** Calls another node and converts its failure into an {@link AdminException}. */
  public static <R> R remote(String nodeName, Callable<R> call) {
    try {
      return call.call();
    } catch (StatusRuntimeException e) {
      Throwable failure = RpcErrors.ofCall(e);
      throw new AdminException(
          failure instanceof MetadataRpc.RejectedException
              ? Kind.FAILED_PRECONDITION
              : Kind.UNKNOWN_OUTCOME,
          "node-failed",
          "node " + nodeName + ": " + RpcErrors.describe(e.getStatus()));
    } catch (RuntimeException e) {
      throw e;
    } catch (Exception e) {
      throw new AdminException(Kind.INTERNAL, "internal", e.toString());
    }
  }

  /** Waits for another node's response; used for node replacement. */
  public static <R> R remote(String nodeName, CompletableFuture<R> response)
      throws InterruptedException {
    try {
      return response.get();
    } catch (ExecutionException e) {
      Throwable cause = RpcErrors.unwrap(e);
      throw new AdminException(
          cause instanceof MetadataRpc.RejectedException
              ? Kind.FAILED_PRECONDITION
              : Kind.UNAVAILABLE,
          "node-failed",
          "node " + nodeName + ": " + cause.getMessage());
    }
  }

  /** Returns these nodes' identities by id, omitting nodes that do not respond. */
  public Map<String, Identity> identities(List<Node> nodes) throws InterruptedException {
    return callAll(nodes, this::identify);
  }
}
