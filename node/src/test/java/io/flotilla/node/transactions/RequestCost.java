package io.flotilla.node.transactions;

import static io.flotilla.node.transactions.EventQueue.millis;

import io.flotilla.statemachine.coordinator.Shards;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;

/**
 * What a request has cost on average, while clients of one node repeated it.
 *
 * @param entries the log entries of all shards
 * @param rounds the coordinator's sequential round trips
 * @param executions how often the coordinator ran it
 * @param failures the number of requests without a reply
 */
record RequestCost(double entries, double rounds, double executions, long failures) {
  /** Lets FORGET and the last COMMITs reach their logs. */
  private static final long SETTLE_NANOS = millis(150);

  /** Each client repeats its steps; see {@link RequestForm#steps}. A WATCH is not counted. */
  static RequestCost measure(
      ClusterSimulation cluster,
      int clients,
      int repetitions,
      IntFunction<List<List<Program>>> stepsOfClient) {
    SimulatedNode node = cluster.nodes.getFirst();
    cluster.history.clear();
    long entries = entries(cluster);
    long rounds = node.coordinator.count(Shards.Event.ROUND);
    long executions = node.coordinator.count(Shards.Event.EXECUTION);
    CompletableFuture<?>[] loops = new CompletableFuture<?>[clients];
    for (int i = 0; i < clients; i++) {
      SimulatedClient client = cluster.newUntrackedClient(node);
      loops[i] = CompletableFuture.completedFuture(true);
      for (int repetition = 0; repetition < repetitions; repetition++) {
        for (List<Program> step : stepsOfClient.apply(i)) {
          loops[i] = loops[i].thenCompose(previous -> sendAll(client, step));
        }
      }
    }
    cluster.await(CompletableFuture.allOf(loops));
    cluster.events.runFor(SETTLE_NANOS);
    double requests = cluster.history.stream().filter(each -> !each.program.is("WATCH")).count();
    return new RequestCost(
        (entries(cluster) - entries) / requests,
        (node.coordinator.count(Shards.Event.ROUND) - rounds) / requests,
        (node.coordinator.count(Shards.Event.EXECUTION) - executions) / requests,
        cluster.history.stream().filter(each -> each.reply == null).count());
  }

  private static CompletableFuture<Void> sendAll(SimulatedClient client, List<Program> step) {
    return CompletableFuture.allOf(
        step.stream().map(each -> client.send(each).ended).toArray(CompletableFuture<?>[]::new));
  }

  private static long entries(ClusterSimulation cluster) {
    return cluster.groups.stream().mapToLong(SimulatedGroup::entries).sum();
  }

  @Override
  public String toString() {
    return "%.2f entries, %.2f rounds, %.2f executions, %d failures"
        .formatted(entries, rounds, executions, failures);
  }
}
