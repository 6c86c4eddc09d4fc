package io.flotilla.node.transactions;

import static io.flotilla.node.transactions.EventQueue.millis;
import static io.flotilla.node.transactions.Program.command;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.shard.hooks.ShardSize;
import io.flotilla.statemachine.settings.LocalReads;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs the real coordinator, forwarding and three shards under a seeded scheduler. All times are
 * simulated, and every scenario ends with {@link ClusterSimulation#verify}.
 *
 * <p>Each scenario runs {@code -Dsimulation.seeds} consecutive seeds from {@code -Dtests.seed}.
 */
final class ClusterSimulationTest {
  private static final long REQUEST_BYTES = 64 << 20;
  private static final long FEW_REQUEST_BYTES = 6 << 20;

  /** Requests for a locked key, enough of them to fill one of the node's limits. */
  enum Waiters {
    TRANSACTIONS(40, "MSET LOCKED v OWN v", REQUEST_BYTES),
    READS_ACROSS_SHARDS(40, "MGET LOCKED OWN", REQUEST_BYTES),
    LARGE_TRANSACTION(1, "MSET LOCKED #1200000 OWN v", REQUEST_BYTES),
    FLUSH(1, "FLUSHDB", REQUEST_BYTES),
    WRITE_OF_TWO_KEYS(1, "MSET LOCKED v NEAR v", REQUEST_BYTES),
    READ_OF_TWO_KEYS(1, "MGET LOCKED NEAR", REQUEST_BYTES),
    WRITES(22, "SET LOCKED #400000", REQUEST_BYTES),
    LARGE_WRITES(17, "SET LOCKED #530000", REQUEST_BYTES),
    // Keys of zero bytes are in slot 0.
    READS(22, "EXISTS LOCKED #400000", REQUEST_BYTES),
    WRITES_BEYOND_MEMORY(12, "SET LOCKED #300000", FEW_REQUEST_BYTES),
    READS_BEYOND_MEMORY(12, "EXISTS LOCKED #300000", FEW_REQUEST_BYTES),
    CHUNKED_WRITES_BEYOND_MEMORY(7, "SET LOCKED #1200000", FEW_REQUEST_BYTES);

    private final int count;
    private final String line;
    private final long requestBytes;

    Waiters(int count, String line, long requestBytes) {
      this.count = count;
      this.line = line;
      this.requestBytes = requestBytes;
    }
  }

  @Test
  void requestsAreStrictlySerializableUnderFaults() {
    simulate(
        20,
        cluster -> {
          new MixedWorkload(cluster, 150, true).run();
          assertThat(cluster.history).filteredOn(Invocation::hasRun).hasSizeGreaterThan(50);
        });
  }

  @Test
  void localReadsAreStrictlySerializableUnderFaults() {
    simulate(
        6,
        cluster -> {
          cluster.setLocalReads(
              cluster.random.nextInt(4) == 0 ? LocalReads.LEADER : LocalReads.REPLICAS);
          Readers readers =
              new Readers(cluster, () -> command("GET", cluster.events.anyOf(Program.KEYS)));
          cluster.runUntil("reads are local", () -> cluster.anyNode().localReads() > 0);
          new MixedWorkload(cluster, cluster.history.size() + 600, true).run(readers::stop);
        });
  }

  @Test
  void everyRequestSucceedsWithoutFaults() {
    simulate(
        10,
        cluster -> {
          new MixedWorkload(cluster, 150, false).run();
          assertAllRan(cluster);
        });
  }

  @Test
  void blockedClientThatLeavesEndsOnlyItsOwnRequest() {
    simulate(
        3,
        cluster -> {
          String queue = cluster.keyOn(0, "queue");
          String pop = "BLMOVE " + queue + " " + cluster.keyOn(1, "taken") + " LEFT RIGHT 0";
          SimulatedNode node = cluster.anyNode();
          cluster.assertServed(cluster.send(node, command("RPUSH", queue, "x")), 1000);
          Runnable unlock = cluster.lock(queue);
          cluster.events.runFor(millis(1000));
          SimulatedClient leaving = cluster.newUntrackedClient(node);
          List<Invocation> writes = new ArrayList<>();
          for (int i = 0; i < 4; i++) {
            Program write = Program.multi("LLEN " + queue, "INCR " + cluster.keyOn(2, "count"));
            writes.add(cluster.newUntrackedClient(node).send(write));
            cluster.events.runFor(millis(1));
          }
          Invocation popped = leaving.send(command(pop));
          cluster.events.runFor(millis(1000));
          leaving.leave();
          cluster.events.runFor(millis(1000));
          unlock.run();

          writes.forEach(each -> cluster.assertServed(each, 4000));
          cluster.assertServed(popped, 4000);
          assertThat(popped.replyText()).isEqualTo(KeyspaceModel.NIL);
          assertThat(writes.getLast().replyText()).startsWith("[1, ");
          cluster.history.clear(); // The model knows no clients that leave.
        });
  }

  /** A client may close its sending side, and then read the reply. */
  @Test
  void blockedClientThatLeavesGetsAnElementAfterItsGroupHasLeftItOut() {
    simulate(
        3,
        cluster -> {
          String queue = cluster.keyOn(0, "queue");
          String count = "INCR " + cluster.keyOn(2, "count");
          SimulatedNode node = cluster.anyNode();
          cluster.assertServed(cluster.send(node, Program.multi("LLEN " + queue, count)), 2000);
          cluster.send(node, command("BLPOP", queue, queue, "0"));
          cluster.events.runFor(millis(30));
          for (String line : List.of("LLEN " + queue, "RPUSH " + queue + " first second")) {
            cluster.newUntrackedClient(node).send(Program.multi(line, count));
            cluster.events.runFor(millis(1) / 10);
          }
          SimulatedClient leaving = cluster.newUntrackedClient(node);
          Invocation popped =
              leaving.send(command("BLMOVE", queue, cluster.keyOn(1, "taken"), "LEFT RIGHT 0"));
          cluster.events.runFor(millis(1) / 10);
          leaving.leave();

          cluster.assertServed(popped, 4000);
          assertThat(popped.replyText()).isEqualTo("second");
          cluster.awaitOutcomes();
          cluster.history.clear();
        });
  }

  @Test
  void seedDeterminesTheHistory() {
    List<String> histories = new ArrayList<>();
    for (int i = 0; i < 2; i++) {
      run(
          TestSeed.get(),
          REQUEST_BYTES,
          cluster -> {
            new MixedWorkload(cluster, 150, true).run();
            histories.add(cluster.history.toString());
          });
    }
    assertThat(histories.getLast()).isEqualTo(histories.getFirst());
  }

  @ParameterizedTest
  @EnumSource
  void lockedKeyDelaysNoUnrelatedRequest(Waiters waiters) {
    simulate(
        1,
        waiters.requestBytes,
        cluster -> {
          int shard = waiters.line.startsWith("EXISTS") ? 0 : cluster.random.nextInt(3);
          String near = cluster.keyOn(shard, "near");
          String locked = cluster.keyOn(shard, "locked");
          SimulatedNode node = cluster.anyNode();
          Runnable unlock = cluster.lock(locked);
          for (int i = 0; i < waiters.count; i++) {
            String own = cluster.keyOn(shard + 1 + i % 2, "own" + i);
            cluster.send(
                node,
                command(
                    waiters
                        .line
                        .replace("LOCKED", locked)
                        .replace("NEAR", near)
                        .replace("OWN", own)));
          }
          cluster.events.runFor(millis(1000));
          assertThat(cluster.history).noneMatch(Invocation::hasRun);

          String far = cluster.keyOn(shard + 1, "far");
          Stream.of(
                  command("GET", near),
                  command("GET other").inDatabase(1),
                  command("SET", near, "#450000"),
                  command("SET", near, "#600000"),
                  command("MSET", near, "#600000", far, "#600000"),
                  command("MGET", near, far),
                  command("MSET", near, "a", far, "b"),
                  Program.script("APPEND " + near + " a", "APPEND " + far + " b"))
              .forEach(unrelated -> cluster.assertServed(cluster.send(node, unrelated), 300));

          unlock.run();
          if (waiters.requestBytes == REQUEST_BYTES) {
            assertAllRan(cluster);
          }
        });
  }

  @Test
  void frozenCoordinatorDelaysAKeyOnce() {
    simulate(
        3,
        cluster -> {
          SimulatedNode frozen = cluster.anyNode();
          cluster.moveLeadersFrom(frozen);
          cluster.events.runFor(millis(500));
          int shard = cluster.random.nextInt(3);
          String hot = cluster.keyOn(shard, "hot");
          Runnable unlock = cluster.lock(hot);
          for (int i = 0; i < 20; i++) {
            cluster.send(
                frozen,
                Program.multi(
                    "APPEND " + hot + " a",
                    "APPEND " + cluster.keyOn(shard + 1, "own" + i) + " a"));
          }
          cluster.events.runFor(millis(100));
          unlock.run();
          cluster.events.runFor(cluster.random.nextLong(millis(20)));
          cluster.freeze(frozen, millis(8000));

          cluster.assertServed(
              cluster.send(
                  cluster.othersThan(frozen).getFirst(),
                  Program.multi(
                      "APPEND " + hot + " b", "GET " + cluster.keyOn(shard + 1, "other"))),
              1700);
        });
  }

  @Test
  void shardWithoutLeaderKeepsNoKeyOfAnotherShardLocked() {
    simulate(
        2,
        cluster -> {
          int shard = cluster.random.nextInt(3);
          String healthy = cluster.keyOn(shard + 1, "healthy");
          cluster.groups.get(shard).failOver(cluster.anyNode(), millis(8000));
          cluster.events.runFor(millis(500));
          cluster.send(
              cluster.anyNode(), command("MSET", healthy, "a", cluster.keyOn(shard, "key"), "a"));
          cluster.events.runFor(millis(100));

          cluster.assertServed(
              cluster.send(cluster.anyNode(), command("APPEND", healthy, "b")), 1000);
        });
  }

  @Test
  void waitingTransactionsDoNotSpendTheSameMemory() {
    simulate(
        3,
        cluster -> {
          cluster.maxDataBytes = cluster.anyNode().dataBytes() + 500_000;
          String shared = cluster.keyOn(2, "shared");
          Runnable unlock = cluster.lock(shared);
          for (int i = 0; i < 80; i++) {
            String own = cluster.keyOn(cluster.random.nextInt(2), "own" + i);
            cluster.send(
                cluster.anyNode(),
                Program.script("GET " + shared, "SETRANGE " + own + " 100000 x"));
          }
          cluster.events.runFor(millis(200));
          unlock.run();
          cluster.awaitOutcomes();

          assertThat(cluster.history)
              .anyMatch(Invocation::hasRun)
              .anyMatch(Invocation::isOutOfMemory);
        });
  }

  @Test
  void largeCommitSurvivesALeaderWithALowerLimit() {
    simulate(
        2,
        cluster -> {
          SimulatedNode limited = cluster.anyNode();
          limited.shards.setMaxCommandBytes(1 << 20);
          cluster.moveLeadersFrom(limited);
          cluster.events.runFor(millis(500));
          Program write =
              command("MSET", cluster.keyOn(0, "home"), "a", cluster.keyOn(1, "large"), "#1500000");
          cluster.send(cluster.anyNode(), write);
          ShardSize participant =
              cluster.groups.get(1).members.stream()
                  .filter(ShardLog::isLeader)
                  .findFirst()
                  .orElseThrow()
                  .replica
                  .size();
          cluster.runUntil("the write is evaluated", () -> participant.reservedBytes() > 0);
          cluster.events.runFor(cluster.random.nextLong(millis(5)));
          cluster.groups.get(1).failOver(limited, 0);
          cluster.awaitOutcomes();

          Invocation tooLarge = cluster.send(cluster.anyNode(), write);
          cluster.awaitOutcomes();
          assertThat(tooLarge.hasRun()).as("a write above the leader's limit has run").isFalse();
        });
  }

  private static void assertAllRan(ClusterSimulation cluster) {
    cluster.awaitOutcomes();
    assertThat(cluster.history.stream().filter(each -> !each.hasRun()))
        .as("failed requests")
        .isEmpty();
  }

  static void simulate(int seeds, Consumer<ClusterSimulation> scenario) {
    simulate(seeds, REQUEST_BYTES, scenario);
  }

  private static void simulate(int seeds, long requestBytes, Consumer<ClusterSimulation> scenario) {
    for (int i = 0; i < Integer.getInteger("simulation.seeds", TestScale.of(seeds)); i++) {
      run(TestSeed.get() + i, requestBytes, scenario);
    }
  }

  /** Runs on a virtual thread, from which switching to a coordinator's thread is cheap. */
  private static void run(long seed, long requestBytes, Consumer<ClusterSimulation> scenario) {
    Runnable simulation =
        () -> {
          try (ClusterSimulation cluster = new ClusterSimulation(seed, requestBytes)) {
            scenario.accept(cluster);
            cluster.verify();
          }
        };
    Throwable failure =
        CompletableFuture.runAsync(simulation, Thread::startVirtualThread)
            .handle((done, error) -> error)
            .join();
    if (failure != null) {
      throw new AssertionError(
          "repeat with -Dtests.seed=" + seed + " -Dsimulation.seeds=1: " + failure.getMessage(),
          failure.getCause());
    }
  }
}
