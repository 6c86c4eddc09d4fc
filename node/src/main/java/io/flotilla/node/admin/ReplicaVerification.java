package io.flotilla.node.admin;

import static io.flotilla.node.admin.NodeCalls.admin;

import io.flotilla.node.admin.Findings.Outcome;
import io.flotilla.node.metadata.Views;
import io.flotilla.node.proposal.GroupId;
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
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.function.Function;

/** Compares the replicas of groups at a CHECK entry each, at an operator's word. */
final class ReplicaVerification {
  private final SecureRandom dice = new SecureRandom();
  private final NodeCalls calls;
  private final GrpcLinks links;
  private final ReplicaDigests digests;
  private final ExecutorService executor;
  private final Function<GroupId, CheckCounts> counts;

  ReplicaVerification(
      NodeCalls calls,
      GrpcLinks links,
      ReplicaDigests digests,
      ExecutorService executor,
      Function<GroupId, CheckCounts> counts) {
    this.counts = counts;
    this.calls = calls;
    this.links = links;
    this.digests = digests;
    this.executor = executor;
  }

  VerifyResponse verify(ClusterContext cluster, VerifyRequest request)
      throws InterruptedException, ExecutionException {

    Duration timeout = Calls.timeoutAsked(request.getTimeoutMillis());
    boolean all = request.getShardsList().isEmpty();
    List<String> named =
        request.getShardsList().stream().filter(s -> !s.equals(Names.METADATA)).toList();
    MetadataState state = cluster.state().get();
    List<Callable<ShardVerification>> todo = new ArrayList<>();
    if (all || !named.isEmpty()) {
      for (Shard shard : Names.shards(state, named)) {
        ShardVerification.Builder b =
            ShardVerification.newBuilder()
                .setShardNumber(shard.getNumber())
                .setShardId(shard.getId());
        todo.add(() -> compare(cluster, b, Views.group(shard), shard.getReplicasList(), timeout));
      }
    }
    Future<ShardVerification> metadata = null;
    if (all || request.getShardsList().contains(Names.METADATA)) {
      List<String> everybody = state.getNodesList().stream().map(Node::getId).toList();
      metadata =
          executor.submit(() ->
              compare(
                  cluster,
                  ShardVerification.newBuilder(),
                  cluster.metadataGroup(),
                  everybody,
                  timeout));
    }
    VerifyResponse.Builder b = VerifyResponse.newBuilder();
    for (Future<ShardVerification> result : executor.invokeAll(todo)) {
      b.addShards(result.get());
    }
    if (metadata != null) {
      b.setMetadata(metadata.get());
    }
    return b.build();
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
    long checkId = dice.nextLong(1, Long.MAX_VALUE);
    CheckResponse at;
    try {
      Node leader = Names.node(state, calls.leader(cluster, groupId).node().hex());
      at =
          links
              .node(admin(leader), timeout)
              .check(CheckRequest.newBuilder().setGroupId(group).setCheckId(checkId).build());
    } catch (StatusRuntimeException e) {
      return b.setVerdict(VerifyVerdict.VERIFY_VERDICT_INCOMPLETE)
          .setError("no CHECK entry was committed: " + Errors.describe(e.getStatus()))
          .build();
    } catch (AdminException e) {
      return b.setVerdict(VerifyVerdict.VERIFY_VERDICT_INCOMPLETE)
          .setError(String.valueOf(e.getMessage()))
          .build();
    }
    b.setTerm(at.getTerm()).setIndex(at.getIndex());
    List<Node> asked = replicas.stream().map(r -> Names.node(state, r)).toList();
    boolean complete = true;
    String first = "";
    boolean differ = false;
    for (ReplicaDigests.Answer answer :
        digests.ask(asked, groupId, checkId, at.getIndex(), timeout)) {
      b.addReplicas(
          ReplicaDigest.newBuilder()
              .setNodeId(answer.nodeId())
              .setNodeName(answer.nodeName())
              .setDigest(answer.digest())
              .setError(answer.error()));
      if (answer.digest().isEmpty()) {
        complete = false;
      } else if (first.isEmpty()) {
        first = answer.digest();
      } else {
        differ |= !first.equals(answer.digest());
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
