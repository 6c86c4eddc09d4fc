package io.flotilla.node.consistency;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.rpc.NodeRpcClient;
import io.flotilla.node.rpc.RpcErrors;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.ReplicaDigestRequest;
import io.flotilla.proto.nodes.ReplicaDigestResponse;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;

/**
 * Collects the digests that a group's replicas computed at a CHECK entry, for operator verification
 * and for the {@link DivergenceDetector}.
 *
 * <p>A response counts only if it matches this CHECK's random id and its index and comes from the
 * queried node. Anything else is treated as no response, with a reason.
 */
public final class ReplicaDigests {
  /**
   * Maximum time a node waits for its replica's digest: a keyspace walk of the largest realistic
   * shard.
   */
  public static final Duration MAX_TIMEOUT = Duration.ofHours(2);

  /**
   * One node's response.
   *
   * @param digest lowercase hexadecimal; empty if the node reported none
   * @param version the Flotilla version that computed the digest
   * @param members its configuration at the CHECK entry; empty if unknown
   * @param error why there is no digest; empty if there is one
   */
  record Response(
      String nodeId,
      String nodeName,
      String digest,
      String version,
      String members,
      String error) {}

  private final GrpcNodeClient nodeClient;
  private final ExecutorService executor;

  public ReplicaDigests(GrpcNodeClient nodeClient, ExecutorService executor) {
    this.nodeClient = nodeClient;
    this.executor = executor;
  }

  /**
   * Queries all nodes in parallel and waits for all. The responses are in the order of the nodes.
   */
  List<Response> query(List<Node> nodes, GroupId group, long checkId, long index, Duration timeout)
      throws InterruptedException {
    List<Callable<Response>> tasks = new ArrayList<>();
    for (Node node : nodes) {
      tasks.add(() -> query(node, group, checkId, index, timeout));
    }
    List<Response> responses = new ArrayList<>();
    for (Future<Response> future : executor.invokeAll(tasks)) {
      responses.add(future.resultNow());
    }
    return responses;
  }

  private Response query(Node node, GroupId group, long checkId, long index, Duration timeout) {
    ReplicaDigestResponse response;
    try {
      response =
          nodeClient
              .request(NodeRpcClient.admin(node), timeout)
              .replicaDigest(
                  ReplicaDigestRequest.newBuilder()
                      .setGroupId(group.toString())
                      .setCheckId(checkId)
                      .setIndex(index)
                      .build());
    } catch (StatusRuntimeException e) {
      return noDigest(node, RpcErrors.describe(e.getStatus()));
    }
    if (response.getIndex() != index) {
      return noDigest(node, "digested at index " + response.getIndex() + ", not at " + index);
    }
    if (!response.getNodeId().equals(node.getId())) {
      return noDigest(node, "node \"" + response.getNodeId() + "\" responded at its address");
    }
    return new Response(
        node.getId(),
        node.getName(),
        response.getDigest(),
        response.getVersion(),
        response.getMembers(),
        "");
  }

  private static Response noDigest(Node node, String reason) {
    return new Response(node.getId(), node.getName(), "", "", "", reason);
  }
}
