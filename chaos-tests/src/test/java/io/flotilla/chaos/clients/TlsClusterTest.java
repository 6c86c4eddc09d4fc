package io.flotilla.chaos.clients;

import static io.flotilla.chaos.cluster.ConfiguredCluster.NODES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.chaos.cluster.ConfiguredCluster;
import io.flotilla.chaos.cluster.RedisServer;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the certificate commands of docs/security.md, and a cluster with the printed settings. */
@Tag("cluster")
final class TlsClusterTest {
  @TempDir private Path directory = Path.of("");

  @Test
  void documentedCertificatesSecureEveryPort() throws Exception {
    assumeTrue(RedisServer.isInstalled(), "Redis is not installed");
    Map<String, String> settings = runRecipe();
    try (ConfiguredCluster cluster = new ConfiguredCluster(directory)) {
      for (int node = 1; node <= NODES; node++) {
        cluster.start(node, "tls:\n" + settings.get("n" + node) + settings.get("shop"), "");
      }
      for (int node = 1; node <= NODES; node++) {
        cluster.awaitLog(node, "serves clients");
      }
      String admin = " -e " + cluster.admin(1) + " --token " + ConfiguredCluster.TOKEN;
      await().until(() -> flotilla("status --cacert certs/ca.crt" + admin).exitCode() == 0);
      assertThat(flotilla("debug-bundle d.zip --cacert certs/ca.crt" + admin).output())
          .contains("of 3 nodes")
          .doesNotContain("Missing");

      String tls = "--tls --cacert certs/ca.crt ";
      String shop = tls + "--cert certs/client.shop.crt --key certs/client.shop.key ";
      assertThat(redisCli(cluster, 1, shop + "SET k v")).endsWith("OK");
      for (int node = 1; node <= NODES; node++) {
        assertThat(redisCli(cluster, node, shop + "GET k")).endsWith("v");
      }
      assertThat(redisCli(cluster, 2, "PING")).doesNotContain("PONG");
      assertThat(redisCli(cluster, 3, tls + "PING")).doesNotContain("PONG");
      cluster.awaitLog(2, "TLS is required, but the remote side sent plaintext");
    }
  }

  /** Returns the settings that each command printed, by certificate name. */
  private Map<String, String> runRecipe() throws IOException {
    String page = Files.readString(Launcher.root().resolve("docs/security.md"));
    String section = page.substring(page.indexOf("### Create certificates"));
    List<String> commands =
        section
            .substring(0, section.indexOf("\n#"))
            .lines()
            .filter(line -> line.startsWith("    flotilla cert create-"))
            .map(line -> line.strip().substring("flotilla ".length()))
            .toList();
    Map<String, String> settings = new LinkedHashMap<>();
    for (String command : commands) {
      Launcher.Result result = flotilla(command);
      assertThat(result.exitCode()).as(result.output()).isZero();
      String[] words = command.split(" ", -1);
      if (words.length > 2) {
        settings.put(
            words[2],
            result
                .output()
                .lines()
                .filter(line -> line.matches("  [a-z-]+: .*"))
                .collect(Collectors.joining("\n", "", "\n")));
      }
    }
    assertThat(settings).containsOnlyKeys("n1", "n2", "n3", "shop");
    return settings;
  }

  private Launcher.Result flotilla(String args) {
    return Launcher.run(directory, args.split(" ", -1));
  }

  private String redisCli(ConfiguredCluster cluster, int node, String args) throws IOException {
    ProcessBuilder command =
        new ProcessBuilder(
                ("redis-cli -c -p " + cluster.clientPort(node) + " " + args).split(" ", -1))
            .directory(directory.toFile())
            .redirectErrorStream(true);
    command.environment().put("REDISCLI_AUTH", ConfiguredCluster.PASSWORD);
    return new String(command.start().getInputStream().readAllBytes(), StandardCharsets.UTF_8)
        .strip();
  }
}
