package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.chaos.ledger.LoadGenerator;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.TestTimeouts;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Four nodes is the smallest cluster in which a node is not a voter of the metadata group: it
 * receives shard and slot changes as a listener and still serves. The other tests use three nodes
 * and never reach that path.
 */
@Tag("cluster")
final class FourNodesTest {
  private static final int NODES = 4;
  private static final int VOTERS = 3;

  @Test
  void writesContinueAfterKillingListenerOrVoter() throws Exception {
    long seed = TestSeed.get();
    try (ProcessCluster cluster = ProcessCluster.start(NODES);
        LoadGenerator generator = LoadGenerator.start(cluster.clients(), seed)) {
      cluster.run(() -> {
        ClusterStatus status = cluster.awaitHealthy();
        List<ReplicaStatus> metadata = status.getMetadata().getReplicasList();
        List<String> listeners =
            metadata.stream().filter(r -> !r.getVoter()).map(ReplicaStatus::getNodeName).toList();
        assertThat(metadata).hasSize(NODES);
        assertThat(listeners).as("of the metadata group").hasSize(NODES - VOTERS);
        assertThat(status.getShardsList())
            .hasSize(NODES)
            .allSatisfy(FourNodesTest::assertFullyReplicated);
        generator.awaitProgress(TestTimeouts.WAIT);

        int listener = node(listeners.getFirst());
        int voter = IntStream.range(0, NODES).filter(n -> n != listener).findAny().orElseThrow();
        for (int victim : new int[] {listener, voter}) {
          cluster.kill(victim);
          generator.awaitProgress(TestTimeouts.WAIT);
          cluster.up();
          cluster.awaitHealthy();
        }
        generator.stop();
        assertThat(generator.violations()).as(generator.summary()).isEmpty();
        cluster.assertReplicasAgree();
      });
    }
  }

  private static void assertFullyReplicated(io.flotilla.proto.admin.ShardStatus shard) {
    assertThat(shard.getGroup().getReplicasList())
        .hasSize(VOTERS)
        .allMatch(ReplicaStatus::getVoter);
  }

  private static int node(String name) {
    return IntStream.range(0, NODES)
        .filter(n -> ProcessCluster.nameOf(n).equals(name))
        .findAny()
        .orElseThrow();
  }
}
