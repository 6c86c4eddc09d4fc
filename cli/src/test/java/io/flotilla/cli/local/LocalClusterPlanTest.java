package io.flotilla.cli.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.cli.Golden;
import java.nio.file.Path;
import java.util.List;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Test;

/** Tests port assignment and configuration generation for a local cluster. */
final class LocalClusterPlanTest {
  @Test
  void threeNodesFromPort7000() {
    LocalClusterPlan plan = LocalClusterPlan.of(3, 0, 0, 7000);
    assertThat(plan.shards()).isEqualTo(3);
    assertThat(plan.replicas()).isEqualTo(3);
    assertThat(plan.nodes().get(2))
        .isEqualTo(new NodePlan("n3", "127.0.0.1", 7002, 7102, 7202, 7302, 7402));
  }

  @Test
  void smallClusterHasOneReplicaPerNode() {
    assertThat(LocalClusterPlan.of(1, 0, 0, 7000).replicas()).isEqualTo(1);
    assertThat(LocalClusterPlan.of(2, 5, 0, 7000).replicas()).isEqualTo(2);
    assertThat(LocalClusterPlan.of(5, 2, 0, 7000))
        .extracting(LocalClusterPlan::shards)
        .isEqualTo(2);
  }

  @Property(tries = 200)
  void portsAreUnique(
      @ForAll @IntRange(min = 1, max = 100) int nodes,
      @ForAll @IntRange(min = 1, max = 65_000) int port) {
    LocalClusterPlan plan = LocalClusterPlan.of(nodes, 0, 0, port);
    List<Integer> ports = plan.nodes().stream().flatMap(n -> n.ports().values().stream()).toList();
    assertThat(ports).doesNotHaveDuplicates().allMatch(p -> p >= 1 && p <= 65_535);
  }

  @Test
  void rejectsOutOfRangeValues() {
    assertThatThrownBy(() -> LocalClusterPlan.of(0, 0, 0, 7000))
        .hasMessage("--nodes 0 must be between 1 and 100");
    assertThatThrownBy(() -> LocalClusterPlan.of(101, 0, 0, 7000))
        .hasMessageContaining("between 1 and 100");
    assertThatThrownBy(() -> LocalClusterPlan.of(3, -1, 0, 7000))
        .hasMessageContaining("--shards -1");
    assertThatThrownBy(() -> LocalClusterPlan.of(3, 0, 4, 7000))
        .hasMessageContaining("--replicas 4 must be between 1 and 3")
        .hasMessageContaining("needs its own node");
    assertThatThrownBy(() -> LocalClusterPlan.of(3, 0, 0, 65_200))
        .hasMessageContaining("requires ports up to 65602");
  }

  @Test
  void generatesNodeConfiguration() {
    LocalClusterPlan plan = LocalClusterPlan.of(2, 4, 0, 7000);
    Golden.assertEquals(
        "src/test/resources/pages/node.yaml",
        plan.configurationOf(
            plan.nodes().get(1),
            Path.of("/srv/it's here/n2/data"),
            List.of(
                "write.linger-micros=300", "raft.transport=netty", "write.deadline-millis=9000")));
  }

  @Test
  void rejectsInvalidSetting() {
    LocalClusterPlan plan = LocalClusterPlan.of(1, 0, 0, 7000);
    for (String setting :
        List.of("linger=3", "write.linger", ".x=1", "write.=3", "listen.client=127.0.0.1:1")) {
      assertThatThrownBy(
              () -> plan.configurationOf(plan.nodes().getFirst(), Path.of("/d"), List.of(setting)))
          .hasMessageContaining("--set " + setting);
    }
  }

  /**
   * A node that joins later must not bootstrap a cluster, and needs the same token and limits as
   * the others.
   */
  @Test
  void addedNodeGetsNextFreeNameAndInheritsSettings() {
    LocalClusterPlan three = LocalClusterPlan.of(3, 0, 0, 7000);
    LocalClusterPlan grown =
        new LocalClusterPlan(three.nodes().subList(1, 3), 3, 3)
            .grownTo(3, node -> node.name().equals("n1"));
    String saved =
        "\uFEFF"
            + three
                .configurationOf(
                    three.nodes().get(1), Path.of("/old"), List.of("admin.token-file=/t"))
                .replace("\n", "\r\n");

    assertThat(grown.configurationLike(saved, grown.nodes().getLast(), Path.of("/new")))
        .contains("name: 'n4'", "client: '127.0.0.1:7003'")
        .endsWith("7403'\nadmin:\n  token-file: '/t'\n")
        .doesNotContain("members", "/old");
  }

  @Test
  void addedNodesGetPlainPortsToo() {
    LocalClusterPlan grown =
        LocalClusterPlan.of(2, 1, 0, 7000).withPlainPorts().grownTo(3, node -> false);

    assertThat(grown.nodes().getLast())
        .isEqualTo(new NodePlan("n3", "127.0.0.1", 7002, 7102, 7202, 7302, 7402, 7502, 7602));
    assertThatThrownBy(() -> LocalClusterPlan.of(3, 0, 0, 65_000).withPlainPorts())
        .hasMessageContaining("requires ports up to 65602");
  }
}
