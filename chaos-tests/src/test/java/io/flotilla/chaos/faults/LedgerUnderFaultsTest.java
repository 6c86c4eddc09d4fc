package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.chaos.ledger.Loader;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.TestTimeouts;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The promise, from outside: nothing that was acknowledged is missing or doubled, whatever is
 * killed.
 *
 * <p>Six clients write all the time. The leader of each shard in turn is killed by SIGKILL and
 * started again; then one node that serves is killed twice in a row; then all nodes at once; then
 * all are stopped in good order and started. After each, every key must be written to again. In the
 * end all keys are read and judged, and every replica's digest is compared.
 */
@Tag("cluster")
@Tag("smoke")
final class LedgerUnderFaultsTest {
  private static final int NODES = 3;

  @Test
  void nothingAcknowledgedIsMissingOrDoubled() throws Exception {
    long seed = TestSeed.get();
    // Snapshots every few hundred entries: most known faults of a Redis on Raft are where
    // snapshots, purged logs and restarts meet.
    try (ProcessCluster cluster =
            ProcessCluster.start(NODES, "--set", "snapshot.every-entries=300");
        Loader loader = Loader.start(cluster.clients(), seed)) {
      cluster.run(() -> hurt(cluster, loader));
    }
  }

  private static void hurt(ProcessCluster cluster, Loader loader) {
    loader.awaitProgress(TestTimeouts.WAIT);

    for (int shard = 0; shard < NODES; shard++) {
      int leader = cluster.leaderOf(shard);
      step("SIGKILL of " + ProcessCluster.nameOf(leader) + ", leader of shard " + shard, loader);
      cluster.kill(leader);
      loader.awaitProgress(TestTimeouts.WAIT);
      cluster.up();
      loader.awaitProgress(TestTimeouts.WAIT);
      cluster.awaitHealthy();
    }

    int leader = cluster.leaderOf(0);
    step("SIGKILL of " + ProcessCluster.nameOf(leader) + " while it comes back", loader);
    cluster.kill(leader);
    cluster.up();
    cluster.kill(leader);
    loader.awaitProgress(TestTimeouts.WAIT);
    cluster.up();

    step("SIGKILL of all nodes", loader);
    cluster.kill(IntStream.range(0, NODES).boxed().toList());
    cluster.up();
    loader.awaitProgress(TestTimeouts.WAIT);

    step("all nodes stopped and started in good order", loader);
    cluster.down();
    cluster.up();
    loader.awaitProgress(TestTimeouts.WAIT);

    loader.stop();
    step("the end", loader);
    cluster.awaitHealthy();
    List<String> violations = loader.violations();
    assertThat(violations).as(loader.summary()).isEmpty();
    cluster.assertReplicasAgree();
  }

  private static void step(String what, Loader loader) {
    System.out.println("Ledger: " + what + "; so far " + loader.summary());
  }
}
