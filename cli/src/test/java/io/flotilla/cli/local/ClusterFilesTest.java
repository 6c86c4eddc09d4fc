package io.flotilla.cli.local;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class LocalTlsTest {
  @Test
  void findsTheCaOfAGeneratedConfiguration(@TempDir Path directory) {
    LocalCluster cluster = LocalCluster.at(directory);
    assertThat(LocalTls.caFile(cluster, Map.of())).isEmpty();

    cluster.create(
        LocalClusterPlan.of(3, 0, 0, 7000),
        List.of("tls.client-ca-file=other", "tls.nodes=required", "tls.ca-file=/ann's/ca #1.crt"));

    assertThat(LocalTls.caFile(cluster, Map.of())).isEqualTo("/ann's/ca #1.crt");
    assertThat(LocalTls.caFile(cluster, Map.of("FLOTILLA_SET_TLS_NODES", "off"))).isEmpty();
  }

  @Test
  void findsTheCaOfAnEditedConfiguration() {
    assertThat(
            List.of(
                "tls.nodes: required # now\r\ntls.ca-file: \"ca.crt\"\r\n",
                "tls: { client-ca-file: other, ca-file: ca.crt, nodes: required }",
                "tls:\n  # nodes: off\n\n  nodes: required\n  ca-file: ca.crt\n"))
        .allMatch(yaml -> LocalTls.caFile(yaml, Map.of()).equals("ca.crt"));
    assertThat(LocalTls.caFile("tls:\n  ca-file: ca.crt\nother:\n  nodes: required\n", Map.of()))
        .isEmpty();
  }
}
