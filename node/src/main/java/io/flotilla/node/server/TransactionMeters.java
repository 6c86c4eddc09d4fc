package io.flotilla.node.server;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metrics.NodeMetrics;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.transactions.NodeCoordinator;
import io.flotilla.node.transactions.ShardTransactionReport;
import io.flotilla.proto.admin.CrossShardLoad;
import io.flotilla.proto.admin.NameCount;
import io.flotilla.proto.transactions.ShardTransactions;
import io.flotilla.statemachine.coordinator.Shards;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;

/** Metrics of transactions across shards. Only a shard's leader reports its locks and records. */
final class TransactionMeters {
  private final NodeMetrics metrics;
  private final NodeRuntimeState state;
  private final ClusterViews views;
  private final Map<Integer, ShardTransactions> byShard = new ConcurrentHashMap<>();

  TransactionMeters(NodeMetrics metrics, NodeRuntimeState state, ClusterViews views) {
    this.metrics = metrics;
    this.state = state;
    this.views = views;
  }

  /** Registers the counters. Call once. */
  void registerNode() {
    metrics.counter(
        "flotilla.transactions.commands",
        "Commands in requests across shards, including those in transactions and scripts.",
        () -> load().getCommands());
    metrics.gauges(
        "flotilla_transactions_common_requests",
        "Requests across shards since the node started, for the commonest commands.",
        "command",
        () -> byName(load().getRequestsList()));
    metrics.gauges(
        "flotilla_transactions_common_key_prefixes",
        "Requests across shards since the node started, for the commonest key prefixes.",
        "prefix",
        () -> byName(load().getKeyPrefixesList()));
    counter(
        "committed", "Transactions across shards that this node committed.", Shards.Event.COMMIT);
    counter(
        "validated.reads",
        "Reads across shards that needed no locks.",
        Shards.Event.VALIDATED_READ);
    counter(
        "rounds",
        "Round trips to shards that requests across shards waited for.",
        Shards.Event.ROUND);
    counter(
        "executions",
        "Executions of requests across shards, repeated ones included.",
        Shards.Event.EXECUTION);
    counter(
        "retried", "Attempts of requests across shards that were repeated.", Shards.Event.RETRY);
    counter(
        "failed", "Requests across shards that timed out or were rejected.", Shards.Event.FAILURE);
    counter(
        "resolved",
        "Transactions that this node finished as a leader because their coordinator did not.",
        Shards.Event.RESOLUTION);
  }

  private CrossShardLoad load() {
    NodeCoordinator coordinator = state.coordinator();
    return coordinator == null ? CrossShardLoad.getDefaultInstance() : coordinator.stats().load();
  }

  private static Map<String, Double> byName(List<NameCount> counts) {
    return counts.stream()
        .collect(Collectors.toMap(NameCount::getName, each -> (double) each.getCount()));
  }

  private void counter(String name, String help, Shards.Event event) {
    metrics.counter(
        "flotilla.transactions." + name,
        help,
        () -> {
          NodeCoordinator coordinator = state.coordinator();
          return coordinator == null ? 0 : coordinator.count(event);
        });
  }

  /** Registers the gauges of a new local replica. */
  void registerShard(int number) {
    gauge(number, "transactions.open", "transactions that hold locks", ShardTransactions::getOpen);
    gauge(
        number,
        "commit.records",
        "committed transactions that other shards may not have applied",
        ShardTransactions::getCommitRecords);
    gauge(
        number,
        "oldest.lock.seconds",
        "the age of the oldest lock",
        shard -> shard.getOldestLockMillis() / 1000);
  }

  private void gauge(
      int shard, String name, String what, ToLongFunction<ShardTransactions> getter) {
    metrics.gauge(
        "flotilla.shard." + name,
        "On the leader: " + what + ".",
        () ->
            getter.applyAsLong(byShard.getOrDefault(shard, ShardTransactions.getDefaultInstance())),
        "shard",
        Integer.toString(shard));
  }

  /** Updates the gauges. Until the result completes, they keep their previous values. */
  CompletableFuture<Void> refresh() {
    ClusterMember member = state.member();
    ClusterView view = views.get();
    List<CompletableFuture<?>> updates = new ArrayList<>();
    for (ClusterView.Shard shard : view.shards()) {
      ShardReplica replica = member == null ? null : member.shards().shard(shard.group());
      if (replica != null && replica.isLeading() && replica.hasOpenTransactions()) {
        updates.add(
            replica
                .onLoop(machine -> ShardTransactionReport.of(replica, machine, shard, view))
                .thenAccept(report -> byShard.put(shard.number(), report)));
      } else {
        byShard.remove(shard.number());
      }
    }
    return CompletableFuture.allOf(updates.toArray(CompletableFuture<?>[]::new));
  }
}
