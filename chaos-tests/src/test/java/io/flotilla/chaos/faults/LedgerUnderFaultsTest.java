package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.chaos.ledger.LoadGenerator;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.Launcher;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Black-box durability test: no acknowledged write is lost or duplicated, whatever is killed.
 *
 * <p>Six clients write continuously. After each fault every key must accept writes again. Finally
 * all keys are read and checked, and all replicas' digests are compared.
 */
@Tag("cluster")
final class LedgerUnderFaultsTest {
  private static final int NODES = 3;

  @Test
  @Tag("smoke")
  void writesSurviveLeaderKill() throws Exception {
    assertDurable("links", (cluster, generator) -> killLeaders(cluster, generator, 1));
  }

  @Test
  void noAcknowledgedWriteIsLostOrDuplicated() throws Exception {
    assertDurable("links", LedgerUnderFaultsTest::injectAllFaults);
  }

  @Test
  void writesOnGrpcSurviveKillsOfLeaderAndAllNodes() throws Exception {
    assertDurable(
        "grpc",
        (cluster, generator) -> {
          killLeaders(cluster, generator, 1);
          killAll(cluster, generator);
        });
  }

  @Test
  @Tag("soak")
  void writesOnGrpcSurviveAllFaults() throws Exception {
    assertDurable("grpc", LedgerUnderFaultsTest::injectAllFaults);
  }

  private static void assertDurable(
      String transport, BiConsumer<ProcessCluster, LoadGenerator> faults) throws Exception {
    // Snapshot every few hundred entries: most known bugs in Redis-on-Raft systems involve
    // snapshots, purged logs and restarts together.
    try (ProcessCluster cluster =
            ProcessCluster.start(
                NODES,
                "--set",
                "snapshot.every-entries=300",
                "--set",
                "raft.transport=" + transport);
        LoadGenerator generator = LoadGenerator.start(cluster.clients(), TestSeed.get())) {
      cluster.run(() -> {
        generator.awaitProgress(TestTimeouts.WAIT);
        faults.accept(cluster, generator);
        generator.stop();
        step("finished", generator);
        cluster.awaitHealthy();
        assertThat(generator.violations()).as(generator.summary()).isEmpty();
        cluster.assertReplicasAgree();
      });
    }
  }

  private static void killLeaders(ProcessCluster cluster, LoadGenerator generator, int shards) {
    for (int shard = 0; shard < shards; shard++) {
      int leader = cluster.leaderOf(shard);
      step("SIGKILL of " + ProcessCluster.nameOf(leader) + ", leader of shard " + shard, generator);
      cluster.kill(leader);
      generator.awaitProgress(TestTimeouts.WAIT);
      cluster.up();
      generator.awaitProgress(TestTimeouts.WAIT);
      cluster.awaitHealthy();
    }
  }

  private static void killAll(ProcessCluster cluster, LoadGenerator generator) {
    step("SIGKILL of all nodes", generator);
    cluster.kill(IntStream.range(0, NODES).boxed().toList());
    cluster.up();
    generator.awaitProgress(TestTimeouts.WAIT);
  }

  private static void injectAllFaults(ProcessCluster cluster, LoadGenerator generator) {
    killLeaders(cluster, generator, NODES);

    int leader = cluster.leaderOf(0);
    step("SIGKILL of " + ProcessCluster.nameOf(leader) + " during its restart", generator);
    cluster.kill(leader);
    cluster.up();
    cluster.kill(leader);
    generator.awaitProgress(TestTimeouts.WAIT);
    cluster.up();

    killAll(cluster, generator);

    step("rolling restart", generator);
    Launcher.Result restart = cluster.flotilla("restart", "--rolling");
    assertThat(restart.exitCode()).as(restart.output()).isZero();
    assertThat(restart.output()).contains("n1 restarted", "n2 restarted", "n3 restarted");
    generator.awaitProgress(TestTimeouts.WAIT);

    step("graceful restart of all nodes", generator);
    cluster.down();
    cluster.up();
    generator.awaitProgress(TestTimeouts.WAIT);
  }

  private static void step(String description, LoadGenerator generator) {
    System.out.println("Ledger: " + description + "; so far " + generator.summary());
  }
}
