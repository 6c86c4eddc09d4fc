package io.flotilla.node.transactions;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.forwarding.StepRun;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.statemachine.coordinator.Resolver;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.transactions.OpenTransaction;
import io.flotilla.statemachine.transactions.TransactionId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Ends the transactions whose coordinator has gone silent, on the shards that this node leads.
 *
 * <p>Confined to the home loop. Each resolution runs on a thread of its own.
 */
final class ResolverTask {
  private static final Logger log = LoggerFactory.getLogger(ResolverTask.class);
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private record Resolution(ShardId shard, TransactionId id) {}

  private final NodeCoordinator node;
  private final LocalShards shards;
  private final Predicate<ShardId> isAbsent;

  /** Those of the led shards that have locks or records. */
  private Map<GroupId, Resolver> resolvers = Map.of();

  /** A resolution can wait for a leader, and is not started again meanwhile. */
  private final Set<Resolution> running = ConcurrentHashMap.newKeySet();

  ResolverTask(NodeCoordinator node, LocalShards shards, Predicate<ShardId> isAbsent) {
    this.isAbsent = isAbsent;
    this.node = node;
    this.shards = shards;
  }

  /** Polls the shards, now and until the coordinator is closed. */
  void poll() {
    if (node.isClosed()) {
      return;
    }
    Map<GroupId, Resolver> current = new HashMap<>();
    for (ShardReplica shard : shards.shards()) {
      if (shard.hasOpenTransactions() && shard.isLeading()) {
        Resolver resolver = resolvers.getOrDefault(shard.group(), new Resolver());
        current.put(shard.group(), resolver);
        var unused =
            shard
                .onLoop(machine -> machine.transactions().open())
                .thenAcceptAsync(
                    open -> resolveOverdue(shard.group(), resolver, open), shards.home()::execute);
      }
    }
    resolvers = current;
    shards.home().scheduleTick(this::poll, POLL_NANOS);
  }

  private void resolveOverdue(GroupId group, Resolver resolver, List<OpenTransaction> open) {
    ClusterView.Shard self = node.views.get().shard(group);
    long nowMillis = TimeUnit.NANOSECONDS.toMillis(node.runtime.nanoTime());
    for (OpenTransaction each : resolver.overdue(open, nowMillis)) {
      if (self != null && running.add(new Resolution(self.id(), each.id()))) {
        node.execute(() -> resolve(self.id(), each));
      }
    }
  }

  /** After {@code unsafe-recover}, a log can name a shard that the metadata has never had. */
  private boolean isGone(ShardId shard) {
    ClusterView view = node.views.get();
    return view.wasRemoved(shard) || (view.shard(shard) == null && isAbsent.test(shard));
  }

  private void resolve(ShardId self, OpenTransaction transaction) {
    try (ForwardedShards cluster = new ForwardedShards(node, StepRun.Caller.NODE)) {
      Resolver.resolve(cluster, self, transaction, this::isGone);
    } catch (CancellationException e) {
      log.debug("a resolution was interrupted: transaction={}", transaction.id());
    } catch (RuntimeException e) {
      log.error("cannot resolve a transaction, retrying: transaction={}", transaction.id(), e);
    } finally {
      running.remove(new Resolution(self, transaction.id()));
    }
  }
}
