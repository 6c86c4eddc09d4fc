package io.flotilla.node.transactions;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Measures every command with keys in every {@link RequestForm}, on small and large values, from
 * one client and from twenty, on one shard and on three. {@code -Dcost.commands} selects commands
 * by a regular expression.
 */
final class RequestCostTest {
  private static final int CLIENTS = 20;
  private static final int REPETITIONS = 6;

  /** A script takes this many if it fetches three undeclared keys, and must do that again. */
  private static final double MAX_ROUNDS = 11;

  private static final double MAX_EXECUTIONS = 3;

  private final List<String> cliffs = new ArrayList<>();

  @Test
  void commandsWithSeveralKeysThatApplicationsUseMost() {
    check(CommandSample.all(name -> name.matches("brpop|blmove|mget|mset")));
  }

  @Test
  @Tag("slow")
  void someCommandsOfTheSeed() {
    List<CommandSample> all = new ArrayList<>(CommandSample.all(name -> true));
    Collections.shuffle(all, new Random(TestSeed.get()));
    check(all.subList(0, 12));
  }

  static List<CommandSample> selected() {
    String names = System.getProperty("cost.commands", ".*");
    return CommandSample.all(name -> name.matches(names));
  }

  @ParameterizedTest
  @MethodSource("selected")
  @Tag("soak")
  void allCommands(CommandSample sample) {
    check(List.of(sample));
  }

  private void check(List<CommandSample> samples) {
    assertThat(samples).isNotEmpty();
    for (int shards : new int[] {1, 3}) {
      for (CommandSample sample : samples) {
        // Switching to a coordinator's thread is cheap from a virtual thread.
        CompletableFuture.runAsync(() -> check(sample, shards), Thread::startVirtualThread).join();
      }
    }
    assertThat(cliffs).as(String.join("\n", cliffs)).isEmpty();
  }

  private void check(CommandSample sample, int shards) {
    try (ClusterSimulation cluster =
        new ClusterSimulation(
            TestSeed.get(), new ClusterSimulation.Layout(3, shards, true, 64 << 20))) {
      cluster.isSplit = shards > 1;
      for (RequestForm form : RequestForm.values()) {
        if (form != RequestForm.PIPELINE || !sample.command().has(CommandFlag.BLOCKING)) {
          check(cluster, sample, form);
        }
      }
    }
  }

  private void check(ClusterSimulation cluster, CommandSample sample, RequestForm form) {
    SimulatedClient loader = cluster.newUntrackedClient(cluster.nodes.getFirst());
    IntFunction<String> keys = position -> cluster.keyOn(position, "key" + position);
    sample.data(keys).forEach(line -> loader.send(Program.command(line)));
    cluster.awaitOutcomes();
    String line = sample.line(keys);
    String counter = cluster.keyOn(2, "counter");
    for (int clients : new int[] {1, CLIENTS}) {
      RequestCost cost =
          RequestCost.measure(
              cluster,
              clients,
              REPETITIONS,
              client -> form.steps(line, counter, cluster.keyOn(client, "own" + client)));
      boolean isCliff =
          cost.failures() > 0
              || cost.rounds() > MAX_ROUNDS
              || cost.executions() > MAX_EXECUTIONS
              || (clients > 1 && cost.entries() > 1);
      if (isCliff) {
        cliffs.add(
            "%s, %s, %s, %d clients, %d shards: %s"
                .formatted(
                    line.substring(0, Math.min(70, line.length())),
                    form,
                    sample.isLarge() ? "large" : "small",
                    clients,
                    cluster.groups.size(),
                    cost));
      }
    }
  }
}
