package io.flotilla.node.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.Reshaping;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.Step;
import org.junit.jupiter.api.Test;

/** A node deletes only replicas that are not members of their group. */
final class ReplicaReconcilerTest {
  @Test
  void replicaThatIsAboutToBeDeletedIsNotAddedAgain() {
    PlacedCluster cluster = new PlacedCluster(1, "aaaa", 1, 3);
    Shard shard = cluster.metadata().getShards(0);
    String first = shard.getReplicas(2);
    String second = cluster.ids(node -> !shard.getReplicasList().contains(node.getId())).getFirst();
    PlacedCluster.Member stalled = cluster.member(first);
    stalled.beforeDiscard =
        () -> {
          stalled.beforeDiscard = () -> {};
          cluster.operations.begin(move(shard, second, first));
          for (String node : cluster.group(ClusterViewBuilder.group(shard)).voters()) {
            new PlanExecutor(cluster.operations, cluster.member(node), cluster, removed -> true)
                .tick();
          }
          assertThat(cluster.group(ClusterViewBuilder.group(shard)).voters()).doesNotContain(first);
        };

    cluster.operations.begin(move(shard, first, second));
    cluster.advance(20);

    assertThat(cluster.metadata().getOperationsList())
        .extracting(Operation::getState)
        .containsExactly(Operation.State.STATE_DONE, Operation.State.STATE_DONE);
    assertThat(cluster.group(ClusterViewBuilder.group(shard)).voters()).contains(first);
    cluster.assertConverged();
  }

  private static Reshaping move(Shard shard, String from, String to) {
    Step.ReplicaMove.Builder move =
        Step.ReplicaMove.newBuilder().setShard(shard.getId()).setFrom(from).setTo(to);
    return Reshaping.newBuilder().addSteps(Step.newBuilder().setMoveReplica(move)).build();
  }
}
