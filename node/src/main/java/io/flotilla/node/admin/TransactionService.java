package io.flotilla.node.admin;

import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.RpcHandlers;
import io.flotilla.node.rpc.TransactionHandler;
import io.flotilla.node.rpc.TransactionRpcClient;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.transactions.DiscardTransactionRequest;
import io.flotilla.proto.transactions.DiscardTransactionResponse;
import io.flotilla.proto.transactions.ListLocalTransactionsRequest;
import io.flotilla.proto.transactions.ListTransactionsRequest;
import io.flotilla.proto.transactions.ShardTransactions;
import io.flotilla.proto.transactions.TransactionReport;
import io.flotilla.proto.transactions.TransactionsGrpc;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The node's side of {@code flotilla transactions}. */
final class TransactionService extends TransactionsGrpc.TransactionsImplBase {
  private static final Pattern ID = Pattern.compile("([0-9a-f]{40})-([0-9]{1,18})-([0-9]{1,18})");

  private final Supplier<ClusterContext> cluster;
  private final TransactionRpcClient nodes;
  private final TransactionHandler local;

  TransactionService(
      Supplier<ClusterContext> cluster, TransactionRpcClient nodes, TransactionHandler local) {
    this.cluster = cluster;
    this.nodes = nodes;
    this.local = local;
  }

  @Override
  public void list(ListTransactionsRequest request, StreamObserver<TransactionReport> out) {
    RpcHandlers.respond("", out, () -> nodes.collect(state(), false));
  }

  @Override
  public void listLocal(
      ListLocalTransactionsRequest request, StreamObserver<TransactionReport> out) {
    RpcHandlers.respond("", out, () -> local.report(request.getLinearizable()));
  }

  @Override
  public void discard(
      DiscardTransactionRequest request, StreamObserver<DiscardTransactionResponse> out) {
    RpcHandlers.respond(
        "",
        out,
        () -> {
          discard(parse(request.getId()));
          return DiscardTransactionResponse.newBuilder().setId(request.getId()).build();
        });
  }

  private void discard(TransactionId id) throws InterruptedException {
    MetadataState state = state();
    List<ShardId> holders =
        nodes.collect(state, false).getShardsList().stream()
            .filter(shard -> mayHave(shard, id))
            .flatMap(shard ->
                state.getShardsList().stream()
                    .filter(each -> each.getNumber() == shard.getNumber()))
            .map(shard -> new ShardId(shard.getId()))
            .toList();
    if (holders.isEmpty()) {
      throw new AdminException(
          Kind.NOT_FOUND, "no-transaction", "transaction " + id + " is not open");
    }
    // The home goes first: an undecided transaction then aborts as a whole, and no resolver finds
    // the record of a decided one.
    if (state.getShardsList().stream().anyMatch(shard -> shard.getId().equals(id.home().hex()))) {
      local.applyStep(id.home(), new TransactionStep.Abort(id));
      local.applyStep(id.home(), new TransactionStep.Forget(List.of(id)));
    }
    for (ShardId shard : holders) {
      if (!shard.equals(id.home())) {
        local.applyStep(shard, new TransactionStep.Abort(id));
      }
    }
  }

  private static boolean mayHave(ShardTransactions shard, TransactionId id) {
    return shard.getUnknown()
        || shard.getTransactionsCount() < shard.getOpen() + shard.getCommitRecords()
        || shard.getTransactionsList().stream()
            .anyMatch(each -> each.getId().equals(id.toString()));
  }

  private static TransactionId parse(String text) {
    Matcher id = ID.matcher(text);
    if (!id.matches()) {
      throw new AdminException(
          Kind.INVALID,
          "bad-transaction",
          "this is not a transaction ID as 'flotilla transactions' shows it");
    }
    return new TransactionId(
        new ShardId(id.group(1)), Long.parseLong(id.group(2)), Long.parseLong(id.group(3)));
  }

  private MetadataState state() {
    MetadataState state = cluster.get().state().get();
    if (state.getFeatureLevel() < FeatureLevel.CROSS_SHARD_TRANSACTIONS) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "old-level",
          "transactions across shards need feature level "
              + FeatureLevel.CROSS_SHARD_TRANSACTIONS
              + "; see 'flotilla upgrade status'");
    }
    return state;
  }
}
