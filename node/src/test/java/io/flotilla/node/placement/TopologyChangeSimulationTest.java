package io.flotilla.node.placement;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.flotilla.node.migration.MoveException;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Reshaping;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/**
 * Regardless of crashes, failures or cancellations at any step, no voter loses its replica, and the
 * metadata, groups and disks eventually agree.
 */
final class TopologyChangeSimulationTest {
  @Test
  void everyOperationConverges() {
    long first = TestSeed.get();
    for (long seed = first;
        seed < first + Long.getLong("reshaping.seeds", TestScale.of(40));
        seed++) {
      PlacedCluster cluster =
          new PlacedCluster(seed, "abcab".substring((int) (seed % 5)), 0, (int) (seed % 4));
      assertThatCode(() -> simulate(cluster))
          .as("-Dtests.seed=%d", seed)
          .doesNotThrowAnyException();
    }
  }

  private static void simulate(PlacedCluster cluster) {
    for (int round = 0; round < 6; round++) {
      cluster.failEvery = 4;
      try {
        cluster.operations.begin(randomPlan(cluster));
      } catch (MoveException rejected) {
        assertThat(rejected.reason()).isIn("no-place", "last-shard");
        continue;
      }
      for (int fault = 0; fault < 3; fault++) {
        cluster.advance(cluster.random.nextInt(6));
        cluster.member(1 + cluster.random.nextInt(cluster.members.size())).alive =
            cluster.random.nextBoolean();
        if (cluster.random.nextInt(5) == 0) {
          cluster.operations.cancel(cluster.last().getNumber());
        }
      }
      cluster.advance(cluster.random.nextInt(90));
      cluster.failEvery = 0;
      cluster.members.values().forEach(each -> each.alive = true);
      cluster.advance(100);
      cluster.assertConverged();
      assertThat(cluster.metadata().getShardsList())
          .allMatch(shard -> shard.getMissingReplicas() == 0);
    }
  }

  private static Reshaping randomPlan(PlacedCluster cluster) {
    MetadataState state = cluster.metadata();
    Random random = cluster.random;
    return switch (random.nextInt(6)) {
      case 0 -> {
        Node node = cluster.start("c");
        yield cluster.planner().addNodes(List.of(node), false, 0);
      }
      case 1 -> cluster.planner().addShard(state.getShardsList());
      case 2 ->
          cluster
              .planner()
              .removeShard(
                  state.getShards(random.nextInt(state.getShardsCount())), state.getShardsList());
      case 3 -> cluster.planner().rebalance(random.nextInt(4), Long.MAX_VALUE);
      default ->
          cluster
              .planner()
              .removeNode(state.getNodes(random.nextInt(state.getNodesCount())), false);
    };
  }
}
