package io.flotilla.node.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/** The status warns about a cluster that cannot lose a node. */
final class LayoutWarningsTest {
  private static List<String> warnings(int nodes, int replicas) {
    UUID group = new UUID(0, 1);
    MetadataState state =
        MetadataState.newBuilder()
            .addAllNodes(Collections.nCopies(nodes, Node.newBuilder().setId("n").build()))
            .addShards(
                Shard.newBuilder()
                    .setGroupId(group.toString())
                    .addAllReplicas(Collections.nCopies(replicas, "n")))
            .build();
    return new ClusterStatuses(state, new GroupId(group), Map.of(), any -> null, true)
        .cluster("n")
        .getWarningsList();
  }

  @Test
  void remedyDependsOnTheNumberOfNodes() {
    assertThat(warnings(3, 1))
        .singleElement()
        .asString()
        .contains("1 replica:", "rebalance --replicas 3");
    assertThat(warnings(2, 2)).singleElement().asString().contains("2 replicas:", "node add");
    assertThat(warnings(3, 3)).isEmpty();
  }
}
