package io.flotilla.chaos.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.testing.launch.ChildNode;
import io.flotilla.testing.launch.LaunchedCluster;
import io.flotilla.testing.launch.Listener;
import io.flotilla.testing.launch.NodeByNodeCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/**
 * Three node processes, numbered from 1, that run from settings files as on separate hosts. They
 * require an admin token and a client password.
 */
public final class ConfiguredCluster implements AutoCloseable {
  public static final int NODES = 3;
  public static final String TOKEN = "CANARY-admin-token";
  public static final String PASSWORD = "CANARY-client-password";

  private static final Map<String, String> SETTINGS =
      Map.of(
          "client.password-file", "password",
          "client.debug-command", "local",
          "admin.token-file", "token",
          "client.leader-wait-millis", "45000",
          "read.deadline-millis", "45000",
          "write.deadline-millis", "45000");

  private final NodeByNodeCluster cluster;

  public ConfiguredCluster(Path directory) throws IOException {
    cluster = new NodeByNodeCluster(directory, NODES);
    cluster.setShards(1);
    cluster.set(LaunchedCluster.STABLE_LEADERS);
    cluster.set(SETTINGS);
    Files.writeString(directory.resolve("token"), TOKEN);
    Files.writeString(directory.resolve("password"), PASSWORD);
  }

  public int clientPort(int node) {
    return cluster.port(node - 1, Listener.CLIENT);
  }

  public String admin(int node) {
    return cluster.address(node - 1, Listener.ADMIN);
  }

  /** Starts a node with additional YAML settings and JVM options, without waiting for it. */
  public void start(int node, String settings, String jvmOptions) {
    ChildNode child = cluster.node(node - 1);
    child.setWorkingDirectory(cluster.directory());
    child.setExtraYaml(settings);
    String options = System.getenv().getOrDefault("FLOTILLA_NODE_OPTS", "") + " " + jvmOptions;
    child.start(Map.of("FLOTILLA_NODE_OPTS", options));
  }

  public String log(int node) {
    return cluster.log(node - 1);
  }

  /** Waits until the node has logged this text. */
  public void awaitLog(int node, String text) {
    await().until(() -> !cluster.node(node - 1).isRunning() || log(node).contains(text));
    assertThat(log(node)).contains(text);
  }

  public void kill(int node) {
    cluster.node(node - 1).kill();
  }

  @Override
  public void close() {
    cluster.close();
  }
}
