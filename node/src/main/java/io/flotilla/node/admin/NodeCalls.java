package io.flotilla.node.admin;

import io.flotilla.node.admin.AdminException.Kind;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.NodeLinks;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.ShardLog.LeaderHint;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.LocalStatusRequest;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** What the operator's service asks of the nodes: of one, or of all at once. */
final class NodeCalls {
  private static final Logger log = LoggerFactory.getLogger(NodeCalls.class);

  /**
   * How long a node has to tell its status: below what people wait for, above a busy machine's
   * pauses.
   */
  static final Duration STATUS_TIMEOUT = Duration.ofMillis(1_500);

  private final LocalNode node;
  private final GrpcLinks links;
  private final ExecutorService executor;

  NodeCalls(LocalNode node, GrpcLinks links, ExecutorService executor) {
    this.node = node;
    this.links = links;
    this.executor = executor;
  }

  String self() {
    return node.identity().getNodeId();
  }

  ClusterStatuses statuses(ClusterContext cluster, boolean localOnly) throws InterruptedException {
    MetadataState state = cluster.state().get();
    Map<String, LocalStatusResponse> answers = new LinkedHashMap<>();
    if (localOnly) {
      answers.put(self(), node.status());
    } else {
      answers.putAll(
          each(
              state.getNodesList(),
              n ->
                  links
                      .node(admin(n), STATUS_TIMEOUT)
                      .localStatus(LocalStatusRequest.getDefaultInstance())));
      // A node that replaces another may be at its address: it does not answer for it.
      answers.entrySet().removeIf(e -> !e.getValue().getNode().getNodeId().equals(e.getKey()));
    }
    return new ClusterStatuses(
        state, cluster.metadataGroup(), answers, cluster.hints()::leader, localOnly);
  }

  /** Who leads the group; asks all nodes, because a hint may be old. */
  LeaderHint leader(ClusterContext cluster, GroupId group) throws InterruptedException {
    LeaderHint leader = statuses(cluster, false).leader(group);
    if (leader == null || Names.maybeNode(cluster.state().get(), leader.node().hex()) == null) {
      throw new AdminException(
          Kind.UNAVAILABLE, "no-leader", "no leader of group " + group + " is known");
    }
    return leader;
  }

  /** Asks all these nodes at once; those that fail are left out. */
  <R> Map<String, R> each(List<Node> nodes, Function<Node, R> ask) throws InterruptedException {
    Map<String, Future<R>> asked = new LinkedHashMap<>();
    for (Node n : nodes) {
      asked.put(n.getId(), executor.submit(() -> ask.apply(n)));
    }
    Map<String, R> answers = new LinkedHashMap<>();
    for (Map.Entry<String, Future<R>> e : asked.entrySet()) {
      try {
        answers.put(e.getKey(), e.getValue().get());
      } catch (ExecutionException failed) {
        // Left out: the caller shows it as unreachable.
        log.debug("node {} has not answered", e.getKey(), failed.getCause());
      }
    }
    return answers;
  }

  static ClusterView.Endpoint admin(Node node) {
    return new ClusterView.Endpoint(node.getAdmin().getHost(), node.getAdmin().getPort());
  }

  /** A call to another node whose failure is this call's failure. */
  static <R> R remote(String nodeName, Callable<R> call) {
    try {
      return call.call();
    } catch (StatusRuntimeException e) {
      Throwable meaning = Errors.ofCall(e);
      throw new AdminException(
          meaning instanceof NodeLinks.Refused ? Kind.FORBIDDEN_NOW : Kind.UNKNOWN_OUTCOME,
          "node-failed",
          "node " + nodeName + ": " + Errors.describe(e.getStatus()));
    } catch (RuntimeException e) {
      throw e;
    } catch (Exception e) {
      throw new AdminException(Kind.INTERNAL, "internal", e.toString());
    }
  }

  /** For the replacement of nodes: an answer of another node, waited for. */
  static <R> R remote(String nodeName, CompletableFuture<R> answer) throws InterruptedException {
    try {
      return answer.get();
    } catch (ExecutionException e) {
      Throwable cause = Errors.unwrap(e);
      throw new AdminException(
          cause instanceof NodeLinks.Refused ? Kind.FORBIDDEN_NOW : Kind.UNAVAILABLE,
          "node-failed",
          "node " + nodeName + ": " + cause.getMessage());
    }
  }

  /** What these nodes say of themselves, by id; who does not answer is missing. */
  Map<String, Identity> identities(List<Node> nodes) throws InterruptedException {
    return each(
        nodes,
        n -> links.admin(admin(n), STATUS_TIMEOUT).identify(IdentifyRequest.getDefaultInstance()));
  }
}
