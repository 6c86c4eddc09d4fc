package io.flotilla.node.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.Reshaping;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.Step;
import java.util.List;
import org.junit.jupiter.api.Test;

/** An operation that cannot finish blocks all other plans and {@code node replace}. */
final class PlanExecutorTest {
  @Test
  void shardIsRemovedOnlyAfterItsTransactions() {
    PlacedCluster cluster = new PlacedCluster(1, "aaa", 2, 3);
    List<Shard> shards = cluster.metadata().getShardsList();
    cluster.shardsWithTransactions.add(1);
    cluster.operations.begin(cluster.planner().removeShard(shards.get(1), shards.subList(0, 1)));

    cluster.advance(100);
    assertThat(cluster.metadata().getShardsList()).hasSize(2);
    assertThat(cluster.last().getNote()).contains("flotilla transactions");

    cluster.shardsWithTransactions.clear();
    cluster.advance(10);
    assertThat(cluster.metadata().getShardsList()).hasSize(1);
  }

  @Test
  void voterIsNotRemovedWhileTheQuorumWouldNeedALaggingOne() {
    PlacedCluster cluster = new PlacedCluster(1, "aaa", 1, 3);
    Shard shard = cluster.metadata().getShards(0);
    cluster.lagging.add(shard.getReplicas(1));
    Step.ReplicaMove.Builder move =
        Step.ReplicaMove.newBuilder().setShard(shard.getId()).setFrom(shard.getReplicas(2));
    cluster.operations.begin(
        Reshaping.newBuilder().addSteps(Step.newBuilder().setMoveReplica(move)).build());
    cluster.advance(10);
    assertThat(cluster.group(ClusterViewBuilder.group(shard)).voters()).hasSize(3);
    assertThat(cluster.last().getNote()).contains("caught up");

    cluster.lagging.clear();
    cluster.advance(10);
    assertThat(cluster.group(ClusterViewBuilder.group(shard)).voters()).hasSize(2);
  }

  @Test
  void cancelledMoveKeepsBothReplicasIfTheQuorumNeedsTheOldOne() {
    PlacedCluster cluster = new PlacedCluster(1, "aaa", 1, 2);
    Shard shard = cluster.metadata().getShards(0);
    String from = shard.getReplicas(0);
    String staying = shard.getReplicas(1);
    String to = cluster.ids(node -> !shard.getReplicasList().contains(node.getId())).getFirst();
    Step.ReplicaMove.Builder move =
        Step.ReplicaMove.newBuilder().setShard(shard.getId()).setFrom(from).setTo(to);
    cluster.operations.begin(
        Reshaping.newBuilder().addSteps(Step.newBuilder().setMoveReplica(move)).build());
    cluster.advance(2);
    assertThat(cluster.group(ClusterViewBuilder.group(shard)).voters()).hasSize(3);

    cluster.member(staying).alive = false;
    cluster.operations.cancel(cluster.last().getNumber());
    cluster.advance(10);

    assertThat(cluster.last().getState()).isEqualTo(Operation.State.STATE_CANCELLED);
    assertThat(cluster.metadata().getShards(0).getReplicasList())
        .containsExactlyInAnyOrder(from, staying, to);
    cluster.assertConverged();
  }
}
