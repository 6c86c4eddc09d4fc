package io.flotilla.node.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.Step;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The cluster repairs itself without an operator, but never prematurely. */
final class PlacementSupervisorTest {
  private static PlacedCluster withoutSecondNode(String zones, int seconds) {
    PlacedCluster cluster = new PlacedCluster(1, zones, 4, 3);
    cluster.set(ClusterSettings.REBUILD_AFTER, "" + seconds);
    cluster.member(2).alive = false;
    return cluster;
  }

  @Test
  void unreachableNodeIsRemovedAfterTimeout() {
    PlacedCluster cluster = withoutSecondNode("aaaa", 100);
    cluster.advance(99);
    assertThat(cluster.metadata().getOperationsList()).isEmpty();
    cluster.advance(30);
    assertThat(cluster.metadata().getRetiredNodesList()).containsExactly(cluster.member(2).self());
    assertThat(cluster.metadata().getShardsList()).allMatch(shard -> shard.getReplicasCount() == 3);
    cluster.assertConverged();
  }

  @Test
  void nodeThatReturnsDuringRemovalIsRetained() {
    PlacedCluster cluster = withoutSecondNode("aaaa", 100);
    cluster.advance(102);
    cluster.member(2).alive = true;
    cluster.advance(30);
    assertThat(cluster.last().getState()).isEqualTo(Operation.State.STATE_CANCELLED);
    assertThat(cluster.metadata().getNodesCount()).isEqualTo(4);
    cluster.assertConverged();
  }

  @Test
  void noRemovalWithoutTargetNodeOrWithZoneLossOrWhenDisabled() {
    for (PlacedCluster cluster :
        List.of(
            withoutSecondNode("aaa", 10),
            withoutSecondNode("abca", 10),
            withoutSecondNode("aaaa", 0))) {
      cluster.advance(30);
      assertThat(cluster.metadata().getOperationsList()).isEmpty();
    }
  }

  @Test
  void newShardIsAbandonedWhenItsNodeDies() {
    PlacedCluster cluster = new PlacedCluster(1, "aaaa", 3, 3);
    cluster.operations.begin(cluster.planner().addShard(List.of()));
    cluster.advance(1);
    cluster.member(4).alive = false;
    cluster.advance((int) PlacementSupervisor.NODE_TIMEOUT.toSeconds());
    assertThat(cluster.last().getNote()).isEqualTo("n4 has not responded for 60 s");
    assertThat(cluster.metadata().getShardsCount()).isEqualTo(3);
  }

  @Test
  void balancerIsOffByDefaultAndRespectsBudget() {
    PlacedCluster cluster = new PlacedCluster(1, "aaa", 3, 3);
    cluster.slotBytes = slot -> slot < 5000 ? 1000 : 0;
    cluster.advance(300);
    assertThat(cluster.metadata().getOperationsList()).isEmpty();
    cluster.set(ClusterSettings.BALANCE_BY, "bytes");
    cluster.set(ClusterSettings.BALANCE_BUDGET, "1000000");
    for (long hours = 1; hours <= 2; hours++) {
      cluster.advance(3600);
      assertThat(
              cluster.metadata().getOperationsList().stream()
                  .flatMap(each -> each.getReshaping().getStepsList().stream())
                  .mapToLong(Step::getBytesMoved)
                  .sum())
          .isEqualTo(hours * 1_000_000);
    }
  }

  @Test
  void removalThatWouldLoseQuorumWaitsAndCanBeCancelled() {
    PlacedCluster cluster = new PlacedCluster(1, "aaa", 1, 1);
    cluster.operations.begin(cluster.planner().removeNode(cluster.member(3).node, false));
    cluster.member(2).alive = false;
    cluster.advance(5);
    assertThat(cluster.operations.cancel(1).getNote()).contains("too few");
    cluster.advance(5);
    assertThat(cluster.metadata().getNodesCount()).isEqualTo(3);
    cluster.assertConverged();
  }
}
