package io.flotilla.cli.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A local cluster's directory is either read back exactly as written, or rejected. */
final class LocalClusterTest {
  @TempDir private Path directory = Path.of("");

  @Test
  void planRoundTrips() {
    LocalClusterPlan plan = LocalClusterPlan.of(3, 5, 2, 7000);
    LocalCluster cluster = LocalCluster.at(directory);
    assertThat(cluster.read()).isNull();
    cluster.create(plan, List.of());
    assertThat(cluster.read()).isEqualTo(plan);
    assertThat(cluster.configurationOf(plan.nodes().getFirst())).content().contains("name: 'n1'");
  }

  @Test
  void membersAreListedOnlyUntilFormationOrIfAllDataIsGone() throws IOException {
    LocalClusterPlan founder = LocalClusterPlan.of(1, 0, 0, 7000);
    LocalCluster cluster = LocalCluster.at(directory);
    cluster.create(founder, List.of("log.level=verbose"));
    Path n1 = cluster.configurationOf(founder.nodes().getFirst());
    Path data = Files.createDirectories(cluster.dataOf(founder.nodes().getFirst()).resolve("any"));
    cluster.prepareStart(founder);
    assertThat(n1).as("an interrupted formation").content().contains("members:");

    LocalClusterPlan grown = founder.grownTo(2, node -> false);
    NodePlan added = grown.nodes().getLast();
    cluster.change(grown, List.of(added));
    cluster.prepareStart(grown);
    assertThat(n1).content().doesNotContain("members", "n1=").contains("shards: 1", "verbose");

    Files.delete(data);
    cluster.prepareStart(grown);
    for (Path file : List.of(n1, cluster.configurationOf(added))) {
      assertThat(file).content().containsOnlyOnce("cluster:").contains("n1=", "n2=", "verbose");
    }
  }

  @Test
  void membersAreRemovedFromEditedFiles() {
    for (String members :
        List.of(
            "cluster.members: n1=a:1, n2=b:1\n",
            "cluster.members: [n1=a:1,\n  n2=b:1] # both\n",
            "  members:\r\n  - n1=a:1\r\n\r\n  # spare\r\n  - n2=b:1\r\n")) {
      assertThat(LocalClusterPlan.configurationWithoutMembers("a:\n" + members + "# b\nb: 1\n"))
          .isEqualTo("a:\n# b\nb: 1\n");
    }
  }

  @Test
  void detachingInPlaceListsTheMembersAgain() {
    LocalClusterPlan plan = LocalClusterPlan.of(2, 0, 0, 7000);
    LocalCluster cluster = LocalCluster.at(directory);
    cluster.create(plan, List.of());
    cluster.removeMembers(plan.nodes());
    cluster.configureCopy(null);
    assertThat(cluster.configurationOf(plan.nodes().getLast())).content().contains("n1=", "n2=");
  }

  @Test
  void rejectsMovedDirectory() throws IOException {
    LocalCluster.at(directory.resolve("old")).create(LocalClusterPlan.of(1, 0, 0, 7000), List.of());
    Files.move(directory.resolve("old"), directory.resolve("new"));
    assertThatThrownBy(() -> LocalCluster.at(directory.resolve("new")).read())
        .isInstanceOfSatisfying(
            CliException.class,
            e -> {
              assertThat(e.exitCode()).isEqualTo(ExitCode.LOCAL_FAILURE);
              assertThat(e.userMessage()).contains("was created in " + directory.resolve("old"));
            });
  }

  @Test
  void copyGetsItsOwnPathsAndPortsButTheOriginalDoesNot() throws IOException {
    LocalCluster original = LocalCluster.at(directory.resolve("old"));
    original.create(
        LocalClusterPlan.of(2, 0, 0, 7000).withPlainPorts(), List.of("sentinel.names=cache"));
    assertThatThrownBy(() -> original.configureCopy(8000)).hasMessageContaining("Copy it");
    LocalCluster copy = LocalCluster.at(Files.move(original.directory(), directory.resolve("new")));

    copy.configureCopy(9000);
    LocalClusterPlan plan = copy.configureCopy(8000);

    assertThat(plan).isEqualTo(LocalClusterPlan.of(2, 0, 0, 8000).withPlainPorts());
    NodePlan node = plan.nodes().getLast();
    assertThat(copy.configurationOf(node))
        .hasContent(plan.configurationOf(node, copy.dataOf(node), List.of("sentinel.names=cache")));
    assertThatThrownBy(copy::read).hasMessageContaining("detach-copy");
  }

  @Test
  void rejectsCorruptOrNewerFile() throws IOException {
    Path file = directory.resolve("cluster.json");
    Files.writeString(file, "{");
    assertThatThrownBy(() -> LocalCluster.at(directory).read())
        .hasMessageContaining("cannot be read");
    Files.writeString(file, "{\"format\": 2}");
    assertThatThrownBy(() -> LocalCluster.at(directory).read())
        .hasMessageContaining("has format 2");
  }

  @Test
  void lockExcludesConcurrentCommands() {
    LocalCluster cluster = LocalCluster.at(directory);
    try (LocalCluster.Lock held = cluster.lock()) {
      assertThat(held.channel().isOpen()).isTrue();
      assertThatThrownBy(cluster::lock).hasMessageContaining("is running in " + directory);
    }
    cluster.lock().close();
  }

  @Test
  void plainPortsAreAddedOnceAndKeepEditedSettings() throws IOException {
    LocalClusterPlan plan = LocalClusterPlan.of(2, 0, 0, 7000);
    LocalCluster cluster = LocalCluster.at(directory);
    cluster.create(plan, List.of("sentinel.names=cache"));
    Path edited = cluster.configurationOf(plan.nodes().getLast());
    Files.writeString(edited, Files.readString(edited) + "listen.plain: 127.0.0.1:6380");

    cluster.addPlainPorts(plan.withPlainPorts());
    cluster.addPlainPorts(plan.withPlainPorts());

    assertThat(cluster.read()).isEqualTo(plan.withPlainPorts());
    assertThat(cluster.configurationOf(plan.nodes().getFirst()))
        .content()
        .endsWith("'cache'\nlisten.plain: '127.0.0.1:7500'\nlisten.sentinel: '127.0.0.1:7600'\n");
    assertThat(edited)
        .content()
        .endsWith("listen.plain: 127.0.0.1:6380\nlisten.sentinel: '127.0.0.1:7601'\n");
  }
}
