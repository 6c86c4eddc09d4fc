package io.flotilla.node.server;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.TransactionHandler;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.transactions.NodeCoordinator;
import io.flotilla.node.transactions.ShardTransactionReport;
import io.flotilla.proto.transactions.ShardTransactions;
import io.flotilla.proto.transactions.TransactionReport;
import io.flotilla.statemachine.coordinator.Shards;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Reports the running node's transactions across shards, and sends an operator's steps. */
final class LocalTransactionHandler implements TransactionHandler {
  /** Shorter than the caller's timeout, so that a stalled shard does not hide the others. */
  private static final long SHARD_TIMEOUT_MILLIS = 1000;

  private final MemberAccess access;
  private final NodeRuntimeState state;
  private final ClusterViews views;

  LocalTransactionHandler(MemberAccess access, NodeRuntimeState state, ClusterViews views) {
    this.access = access;
    this.state = state;
    this.views = views;
  }

  @Override
  public TransactionReport report(boolean linearizable) {
    LocalShards shards = access.member().shards();
    ClusterView view = views.get();
    List<CompletableFuture<Optional<ShardTransactions>>> led = new ArrayList<>();
    for (ClusterView.Shard shard : view.shards()) {
      ShardReplica replica = shards.shard(shard.group());
      if (replica != null && replica.isLeading()) {
        CompletableFuture<Long> minIndex =
            linearizable
                ? shards.confirmedIndex(shard.group())
                : CompletableFuture.completedFuture(-1L);
        led.add(
            minIndex
                .thenCompose(index -> report(replica, shard, view, index))
                .completeOnTimeout(Optional.empty(), SHARD_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
                .exceptionally(deposed -> Optional.empty()));
      }
    }
    NodeCoordinator coordinator = coordinator();
    TransactionReport.Builder report =
        TransactionReport.newBuilder()
            .setCommits(coordinator.count(Shards.Event.COMMIT))
            .setRetries(coordinator.count(Shards.Event.RETRY))
            .setResolutions(coordinator.count(Shards.Event.RESOLUTION));
    led.forEach(shard -> shard.join().ifPresent(report::addShards));
    return report.build();
  }

  private static CompletableFuture<Optional<ShardTransactions>> report(
      ShardReplica replica, ClusterView.Shard shard, ClusterView view, long minIndex) {
    return replica.onLoop(machine ->
        machine.appliedIndex() < minIndex
            ? Optional.empty()
            : Optional.of(ShardTransactionReport.of(replica, machine, shard, view)));
  }

  @Override
  public void applyStep(ShardId shard, TransactionStep step) {
    Shards.Response response = coordinator().sendAndWait(shard, step);
    if (!response.replies().equals(List.of(Reply.OK))) {
      ClusterView.Shard known = views.get().shard(shard);
      throw new AdminException(
          Kind.UNKNOWN_OUTCOME,
          "not-committed",
          "shard "
              + (known == null ? shard : known.number())
              + " did not confirm the change: repeat the command when it has a leader");
    }
  }

  private NodeCoordinator coordinator() {
    NodeCoordinator coordinator = state.coordinator();
    if (coordinator == null) {
      throw new AdminException(Kind.FAILED_PRECONDITION, "unformed", "the node is not serving yet");
    }
    return coordinator;
  }
}
