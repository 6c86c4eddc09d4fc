package io.flotilla.node.admin;

import io.flotilla.node.console.ConsoleSource;
import io.flotilla.node.console.WorkloadSum;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.NodeRpcClient;
import io.flotilla.node.rpc.TransactionRpcClient;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.OperationState;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.console.ClusterHistory;
import io.flotilla.proto.console.ConsoleState;
import io.flotilla.proto.console.HistoryRequest;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.transactions.ShardTransactions;
import io.flotilla.proto.transactions.TransactionReport;
import io.flotilla.statemachine.command.FeatureLevel;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** Answers the console with the code that answers {@code flotilla status} and its relatives. */
record ConsoleQueries(
    Supplier<ClusterContext> cluster,
    NodeRpcClient nodeRpc,
    TransactionRpcClient transactions,
    OperationHandlers operations)
    implements ConsoleSource {
  /** How many of the newest operations are included even if they have ended. */
  private static final int RECENT_OPERATIONS = 5;

  @Override
  public ConsoleState state() throws InterruptedException {
    ClusterContext context = cluster.get();
    ConsoleState.Builder state =
        ConsoleState.newBuilder()
            .setStatus(ClusterStatuses.query(nodeRpc, context, false).cluster(nodeRpc.self()));
    // The local metadata needs no log entry, and is available without a quorum.
    List<OperationStatus> all = operations.list(context, true).getOperationsList();
    for (int i = 0; i < all.size(); i++) {
      if (isRunning(all.get(i)) || i >= all.size() - RECENT_OPERATIONS) {
        state.addOperations(all.get(i));
      }
    }
    if (all.stream().anyMatch(ConsoleQueries::isRunning)) {
      SlotList.of(context).getOwnersList().stream()
          .filter(owner -> !owner.getMovingToShardId().isEmpty())
          .forEach(state::addMoving);
    }
    if (context.state().get().getFeatureLevel() >= FeatureLevel.CROSS_SHARD_TRANSACTIONS) {
      state.setTransactions(transactionTotals(context.state().get(), state.getStatus()));
    }
    return state.build();
  }

  /** Does not wait a second time for the nodes that the status could not reach. */
  private TransactionReport.Builder transactionTotals(MetadataState metadata, ClusterStatus status)
      throws InterruptedException {
    Set<String> unreachable =
        status.getNodesList().stream()
            .filter(node -> !node.getReachable())
            .map(NodeStatus::getNodeId)
            .collect(Collectors.toSet());
    TransactionReport.Builder report =
        transactions.collectExcept(metadata, unreachable).toBuilder();
    report.getShardsBuilderList().forEach(ShardTransactions.Builder::clearTransactions);
    return report;
  }

  private static boolean isRunning(OperationStatus operation) {
    return operation.getState() == OperationState.OPERATION_STATE_RUNNING;
  }

  @Override
  public ClusterHistory history(HistoryRequest request) throws InterruptedException {
    return WorkloadSum.ofCluster(nodeRpc.histories(cluster.get().state().get(), request))
        .setNowMillis(System.currentTimeMillis())
        .build();
  }
}
