package io.flotilla.cli.local;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.cli.client.HostPort;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ClusterFilesTest {
  @TempDir private Path directory = Path.of("");

  private ClusterFiles withText(String yaml) throws IOException {
    return ClusterFiles.of(List.of(Files.writeString(directory.resolve("node.yaml"), yaml)));
  }

  @Test
  void findsTheCaOfAGeneratedConfiguration() {
    assertThat(ClusterFiles.inDirectory(directory).caFile(Map.of())).isEmpty();

    LocalCluster.at(directory)
        .create(
            LocalClusterPlan.of(3, 0, 0, 7000),
            List.of(
                "tls.client-ca-file=other", "tls.nodes=required", "tls.ca-file=/ann's/ca #1.crt"));

    ClusterFiles files = ClusterFiles.inDirectory(directory);
    assertThat(files.caFile(Map.of())).isEqualTo("/ann's/ca #1.crt");
    assertThat(files.caFile(Map.of("FLOTILLA_SET_TLS_NODES", "off"))).isEmpty();
  }

  @Test
  void findsTheCaOfAnEditedConfiguration() throws IOException {
    for (String yaml :
        List.of(
            "\ufefftls.nodes: required # now\r\ntls.ca-file: \"ca.crt\"\r\n",
            "tls: { client-ca-file: other, ca-file: ca.crt, nodes: required }",
            "tls:\n  # nodes: off\n\n  nodes: required\n  ca-file: ca.crt\n")) {
      assertThat(withText(yaml).caFile(Map.of())).isEqualTo(directory + "/ca.crt");
    }
    assertThat(withText("tls:\n  ca-file: ca.crt\nother:\n  nodes: required\n").caFile(Map.of()))
        .isEmpty();
  }

  @Test
  void includesOnlyItsOwnAdminPorts() throws IOException {
    ClusterFiles files = withText("listen.admin: 0.0.0.0:7300\nadvertise.admin: db1:7300");

    assertThat(files.includes(HostPort.parseList("localhost:7300 127.0.0.1:7300 db1:7300")))
        .isTrue();
    assertThat(List.of("db2:7300", "127.0.0.1:7301", "db1:7300 db2:7300"))
        .noneMatch(other -> files.includes(HostPort.parseList(other)));
  }

  @Test
  void existingClusterGetsATokenOnlyThroughRestarts() throws IOException {
    LocalCluster cluster = LocalCluster.at(directory);
    LocalClusterPlan plan = LocalClusterPlan.of(3, 0, 0, 7000);
    cluster.create(plan, List.of());
    LocalToken token = new LocalToken(cluster, Map.of());

    token.prepareStart(false);
    assertThat(ClusterFiles.inDirectory(directory).token()).isEmpty();

    assertThat(token.beginAdding()).isTrue();
    assertThat(token.beginAdding()).as("after an interruption").isTrue();
    assertThat(token.startEnvironment()).containsValue("accepted");

    token.finishAdding();
    assertThat(token.beginAdding()).isFalse();
    assertThat(ClusterFiles.inDirectory(directory).nodes())
        .as("the previous version needs the setting")
        .allMatch(NodeFile::setsToken);
    String first = Files.readString(directory.resolve("n1/node.yaml"));
    assertThat(plan.configurationOfCopy(first, plan.nodes().getFirst(), Path.of("copy")))
        .doesNotContain("admin.token");
    assertThat(ClusterFiles.inDirectory(directory).nodes())
        .extracting(NodeFile::token)
        .containsOnly(ClusterFiles.inDirectory(directory).token())
        .allMatch(each -> each.length() == 64);
  }
}
