package io.flotilla.chaos.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.Listener;
import io.flotilla.testing.launch.UpCluster;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code flotilla up} on a running cluster that an earlier version created without a token. */
@Tag("cluster")
final class AddingTokenTest {
  @Test
  void runningClusterGetsATokenAndKeepsItsData() throws IOException {
    try (UpCluster cluster = UpCluster.temporary(3)) {
      cluster.setPlainPorts(true);
      cluster.up("--set", "admin.token-file=");
      for (int node = 0; node < 3; node++) {
        Path file = cluster.home(node).resolve("node.yaml");
        Files.writeString(file, Files.readString(file).replace("admin:\n  token-file: ''\n", ""));
        Files.deleteIfExists(file.resolveSibling("admin.token"));
      }
      assertThat(call(cluster, "SET", "key", "value")).isEqualTo("+OK");
      cluster.succeed("status", "--token", "wrong");

      assertThat(cluster.up()).contains("Restarting each node twice", "#token=");

      assertThat(call(cluster, "GET", "key")).contains("value");
      assertThat(cluster.run("status", "--token", "wrong").output()).contains("rejected");
      assertThat(cluster.run("check").output()).containsPattern("token +pass");
      assertThat(cluster.up()).doesNotContain("Restarting", "started");
    }
  }

  private static String call(UpCluster cluster, String... command) throws IOException {
    try (RespSocket socket = new RespSocket(cluster.port(0, Listener.PLAIN), TestTimeouts.WAIT)) {
      return socket.call(command);
    }
  }
}
