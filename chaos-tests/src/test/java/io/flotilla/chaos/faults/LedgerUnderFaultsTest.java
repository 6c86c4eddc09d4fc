package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.Launcher;
import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.chaos.ledger.LoadGenerator;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.TestTimeouts;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Black-box durability test: no acknowledged write is lost or duplicated, whatever is killed.
 *
 * <p>Six clients write continuously. The leader of each shard is killed with SIGKILL and restarted;
 * then one serving node is killed twice in a row; then all nodes at once; then each in a rolling
 * restart; then all are stopped gracefully and restarted. After each fault every key must accept
 * writes again. Finally all keys are read and checked, and all replicas' digests are compared.
 */
@Tag("cluster")
@Tag("smoke")
final class LedgerUnderFaultsTest {
  private static final int NODES = 3;

  @Test
  void noAcknowledgedWriteIsLostOrDuplicated() throws Exception {
    long seed = TestSeed.get();
    // Snapshot every few hundred entries: most known bugs in Redis-on-Raft systems involve
    // snapshots, purged logs and restarts together.
    try (ProcessCluster cluster =
            ProcessCluster.start(NODES, "--set", "snapshot.every-entries=300");
        LoadGenerator generator = LoadGenerator.start(cluster.clients(), seed)) {
      cluster.run(() -> injectFaults(cluster, generator));
    }
  }

  private static void injectFaults(ProcessCluster cluster, LoadGenerator generator) {
    generator.awaitProgress(TestTimeouts.WAIT);

    for (int shard = 0; shard < NODES; shard++) {
      int leader = cluster.leaderOf(shard);
      step("SIGKILL of " + ProcessCluster.nameOf(leader) + ", leader of shard " + shard, generator);
      cluster.kill(leader);
      generator.awaitProgress(TestTimeouts.WAIT);
      cluster.up();
      generator.awaitProgress(TestTimeouts.WAIT);
      cluster.awaitHealthy();
    }

    int leader = cluster.leaderOf(0);
    step("SIGKILL of " + ProcessCluster.nameOf(leader) + " during its restart", generator);
    cluster.kill(leader);
    cluster.up();
    cluster.kill(leader);
    generator.awaitProgress(TestTimeouts.WAIT);
    cluster.up();

    step("SIGKILL of all nodes", generator);
    cluster.kill(IntStream.range(0, NODES).boxed().toList());
    cluster.up();
    generator.awaitProgress(TestTimeouts.WAIT);

    step("rolling restart", generator);
    Launcher.Result restart = cluster.flotilla("restart", "--rolling");
    assertThat(restart.exitCode()).as(restart.output()).isZero();
    assertThat(restart.output()).contains("n1 restarted", "n2 restarted", "n3 restarted");
    generator.awaitProgress(TestTimeouts.WAIT);

    step("graceful restart of all nodes", generator);
    cluster.down();
    cluster.up();
    generator.awaitProgress(TestTimeouts.WAIT);

    generator.stop();
    step("finished", generator);
    cluster.awaitHealthy();
    List<String> violations = generator.violations();
    assertThat(violations).as(generator.summary()).isEmpty();
    cluster.assertReplicasAgree();
  }

  private static void step(String description, LoadGenerator generator) {
    System.out.println("Ledger: " + description + "; so far " + generator.summary());
  }
}
