package io.flotilla.node.rpc;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.transactions.ListLocalTransactionsRequest;
import io.flotilla.proto.transactions.ShardTransactions;
import io.flotilla.proto.transactions.TransactionReport;
import io.flotilla.proto.transactions.TransactionsGrpc;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Collects the state of transactions across shards from all nodes. */
public final class TransactionRpcClient {
  private final GrpcNodeClient nodeClient;
  private final NodeRpcClient nodeRpc;

  TransactionRpcClient(GrpcNodeClient nodeClient, NodeRpcClient nodeRpc) {
    this.nodeClient = nodeClient;
    this.nodeRpc = nodeRpc;
  }

  /** See {@link TransactionHandler#report}. A shard for which no leader responds is unknown. */
  public TransactionReport collect(MetadataState state, boolean linearizable)
      throws InterruptedException {
    ListLocalTransactionsRequest request =
        ListLocalTransactionsRequest.newBuilder().setLinearizable(linearizable).build();
    return merge(state, nodeRpc.callAll(state.getNodesList(), node -> listLocal(node, request)));
  }

  /** Like {@link #collect}, but counts the nodes with these IDs as unreachable. */
  public TransactionReport collectExcept(MetadataState state, Set<String> omitted)
      throws InterruptedException {
    List<Node> called =
        state.getNodesList().stream().filter(node -> !omitted.contains(node.getId())).toList();
    ListLocalTransactionsRequest request = ListLocalTransactionsRequest.getDefaultInstance();
    return merge(state, nodeRpc.callAll(called, node -> listLocal(node, request)));
  }

  private TransactionReport listLocal(Node node, ListLocalTransactionsRequest request) {
    return nodeClient
        .probe(
            NodeRpcClient.admin(node),
            NodeRpcClient.STATUS_TIMEOUT,
            TransactionsGrpc::newBlockingStub)
        .listLocal(request);
  }

  /** Sums the counters, and takes each shard from the leader with the highest term. */
  static TransactionReport merge(MetadataState state, Map<String, TransactionReport> byNode) {
    TransactionReport.Builder all = TransactionReport.newBuilder();
    for (Node node : state.getNodesList()) {
      TransactionReport report = byNode.get(node.getId());
      if (report == null) {
        all.addUnreachableNodes(node.getName());
      } else {
        all.setCommits(all.getCommits() + report.getCommits())
            .setRetries(all.getRetries() + report.getRetries())
            .setResolutions(all.getResolutions() + report.getResolutions());
      }
    }
    for (int number :
        state.getShardsList().stream().mapToInt(Shard::getNumber).sorted().toArray()) {
      all.addShards(
          byNode.values().stream()
              .flatMap(report -> report.getShardsList().stream())
              .filter(shard -> shard.getNumber() == number)
              .max(Comparator.comparingLong(ShardTransactions::getTerm))
              .orElse(ShardTransactions.newBuilder().setNumber(number).setUnknown(true).build()));
    }
    return all.build();
  }

  /**
   * Whether no transaction needs this shard, which owns no slots and so begins no more of them. A
   * shard without a quorum is not needed if no other shard has locks that await its decision.
   *
   * @param report a linearizable one
   */
  static boolean isRemovable(TransactionReport report, int number) {
    for (ShardTransactions shard : report.getShardsList()) {
      if (shard.getNumber() == number && !shard.getUnknown()) {
        return shard.getOpen() + shard.getCommitRecords() == 0;
      }
    }
    return report.getShardsList().stream()
        .filter(other -> other.getNumber() != number)
        .noneMatch(other -> other.getUnknown() || other.getHomeShardsList().contains(number));
  }
}
