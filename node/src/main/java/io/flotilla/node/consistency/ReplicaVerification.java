package io.flotilla.node.consistency;

import static io.flotilla.node.rpc.NodeRpcClient.admin;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consistency.DigestComparison.Outcome;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.DisplayNames;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.rpc.NodeRpcClient;
import io.flotilla.node.rpc.RpcErrors;
import io.flotilla.node.rpc.RpcHandlers;
import io.flotilla.proto.admin.ReplicaDigest;
import io.flotilla.proto.admin.ShardVerification;
import io.flotilla.proto.admin.VerifyRequest;
import io.flotilla.proto.admin.VerifyResponse;
import io.flotilla.proto.admin.VerifyVerdict;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.CheckRequest;
import io.flotilla.proto.nodes.CheckResponse;
import io.grpc.StatusRuntimeException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.function.Function;

/**
 * Compares the data and membership of each group's replicas at a CHECK entry on an operator's
 * request.
 */
public final class ReplicaVerification {
  /** Enough for the paced check of a node with tens of millions of keys. */
  private static final Duration DEFAULT_TIMEOUT = Duration.ofMinutes(10);

  private final SecureRandom random = new SecureRandom();
  private final NodeRpcClient nodeRpc;
  private final GrpcNodeClient nodeClient;
  private final ReplicaDigests digests;
  private final ExecutorService executor;
  private final Function<GroupId, ConsistencyCheckStats> counts;

  public ReplicaVerification(
      NodeRpcClient nodeRpc,
      GrpcNodeClient nodeClient,
      ReplicaDigests digests,
      ExecutorService executor,
      Function<GroupId, ConsistencyCheckStats> counts) {
    this.counts = counts;
    this.nodeRpc = nodeRpc;
    this.nodeClient = nodeClient;
    this.digests = digests;
    this.executor = executor;
  }

  public VerifyResponse verify(ClusterContext cluster, VerifyRequest request)
      throws InterruptedException, ExecutionException {
    Duration timeout =
        request.getTimeoutMillis() == 0
            ? RpcHandlers.timeout(DEFAULT_TIMEOUT)
            : RpcHandlers.requestedTimeout(request.getTimeoutMillis());
    boolean all = request.getShardsList().isEmpty();
    List<String> named =
        request.getShardsList().stream().filter(s -> !s.equals(DisplayNames.METADATA)).toList();
    MetadataState state = cluster.state().get();
    List<Callable<ShardVerification>> tasks = new ArrayList<>();
    if (all || !named.isEmpty()) {
      for (Shard shard : DisplayNames.shards(state, named)) {
        ShardVerification.Builder b =
            ShardVerification.newBuilder()
                .setShardNumber(shard.getNumber())
                .setShardId(shard.getId());
        tasks.add(() ->
            compare(cluster, b, ClusterViewBuilder.group(shard), shard.getReplicasList(), timeout));
      }
    }
    Future<ShardVerification> metadata = null;
    if (all || request.getShardsList().contains(DisplayNames.METADATA)) {
      List<String> allNodes = state.getNodesList().stream().map(Node::getId).toList();
      metadata =
          executor.submit(() ->
              compare(
                  cluster,
                  ShardVerification.newBuilder(),
                  cluster.metadataGroup(),
                  allNodes,
                  timeout));
    }
    VerifyResponse.Builder b = VerifyResponse.newBuilder();
    for (Future<ShardVerification> result : executor.invokeAll(tasks)) {
      b.addShards(result.get());
    }
    if (metadata != null) {
      b.setMetadata(metadata.get());
    }
    return b.build();
  }

  private static String withNames(MetadataState state, String members) {
    String named = members;
    for (Node node : state.getNodesList()) {
      named = named.replace(node.getId(), node.getName());
    }
    return named;
  }

  private ShardVerification compare(
      ClusterContext cluster,
      ShardVerification.Builder b,
      GroupId groupId,
      List<String> replicas,
      Duration timeout)
      throws InterruptedException {
    MetadataState state = cluster.state().get();
    String group = groupId.toString();
    long checkId = random.nextLong(1, Long.MAX_VALUE);
    CheckResponse at;
    try {
      Node leader = DisplayNames.node(state, nodeRpc.leader(cluster, groupId).node().hex());
      at =
          nodeClient
              .request(admin(leader), timeout)
              .check(CheckRequest.newBuilder().setGroupId(group).setCheckId(checkId).build());
    } catch (StatusRuntimeException e) {
      return b.setVerdict(VerifyVerdict.VERIFY_VERDICT_INCOMPLETE)
          .setError("no CHECK entry was committed: " + RpcErrors.describe(e.getStatus()))
          .build();
    } catch (AdminException e) {
      return b.setVerdict(VerifyVerdict.VERIFY_VERDICT_INCOMPLETE)
          .setError(String.valueOf(e.getMessage()))
          .build();
    }
    b.setTerm(at.getTerm()).setIndex(at.getIndex());
    List<Node> nodes = replicas.stream().map(r -> DisplayNames.node(state, r)).toList();
    boolean complete = true;
    String first = "";
    boolean differ = false;
    List<ReplicaDigests.Response> responses =
        digests.query(nodes, groupId, checkId, at.getIndex(), timeout);
    List<String> memberships =
        responses.stream().map(ReplicaDigests.Response::members).filter(m -> !m.isEmpty()).toList();
    for (ReplicaDigests.Response response : responses) {
      boolean otherMembers =
          !response.members().isEmpty()
              && 2 * Collections.frequency(memberships, response.members()) <= memberships.size();
      differ |= otherMembers;
      b.addReplicas(
          ReplicaDigest.newBuilder()
              .setNodeId(response.nodeId())
              .setNodeName(response.nodeName())
              .setDigest(response.digest())
              .setError(
                  otherMembers
                      ? "different membership: " + withNames(state, response.members())
                      : response.error()));
      if (response.digest().isEmpty()) {
        complete = false;
      } else if (first.isEmpty()) {
        first = response.digest();
      } else {
        differ |= !first.equals(response.digest());
      }
    }
    Outcome outcome = differ ? Outcome.DISAGREED : complete ? Outcome.AGREED : Outcome.INCOMPLETE;
    counts.apply(groupId).count(outcome, at.getIndex(), System.currentTimeMillis());
    return b.setVerdict(
            differ
                ? VerifyVerdict.VERIFY_VERDICT_DIFFER
                : complete
                    ? VerifyVerdict.VERIFY_VERDICT_AGREE
                    : VerifyVerdict.VERIFY_VERDICT_INCOMPLETE)
        .build();
  }
}
