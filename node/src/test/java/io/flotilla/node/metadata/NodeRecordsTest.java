package io.flotilla.node.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.metadata.Endpoint;
import io.flotilla.proto.metadata.FormCluster;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.MetadataStateMachine;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/**
 * The plain and Sentinel endpoints enter the metadata only at a level that all nodes understand.
 */
final class NodeRecordsTest {
  private static Node node(int number, int featureLevel) {
    Endpoint at = Endpoint.newBuilder().setHost("h").setPort(number).build();
    return Node.newBuilder()
        .setId("%040x".formatted(number))
        .setName("n" + number)
        .setFeatureLevel(featureLevel)
        .setClient(at)
        .setRaft(at)
        .setPeer(at)
        .setAdmin(at)
        .setHttp(at)
        .setPlain(at)
        .setSentinel(at)
        .build();
  }

  private static ClusterView formedWith(int otherLevel) {
    List<Node> nodes = List.of(node(1, FeatureLevel.NEWEST), node(2, otherLevel));
    MetadataStateMachine machine = new MetadataStateMachine();
    FormCluster cluster = BootstrapPlan.plan(nodes, 1, 0, new Random(1)).getCluster();
    assertThat(machine.apply(1, MetadataEntry.newBuilder().setFormCluster(cluster).build()).done())
        .isTrue();
    return ClusterViewBuilder.of(machine.state());
  }

  @Test
  void newClusterRecordsBothEndpoints() {
    ClusterView view = formedWith(FeatureLevel.PLAIN_CLIENTS);

    assertThat(view.hasPlainPorts()).isTrue();
    assertThat(view.nodes().values())
        .allMatch(
            node -> node.client().equals(node.plain()) && node.client().equals(node.sentinel()));
  }

  @Test
  void clusterWithAnOlderNodeRecordsNeither() {
    ClusterView view = formedWith(FeatureLevel.PLAIN_CLIENTS - 1);

    assertThat(view.hasPlainPorts()).isFalse();
    assertThat(view.nodes().values()).allMatch(node -> node.sentinel() == null);
  }
}
