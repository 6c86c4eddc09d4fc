package io.flotilla.chaos.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.testing.TestPorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Three node processes, numbered from 1, that run from settings files as on separate hosts. They
 * require an admin token and a client password.
 */
public final class ConfiguredCluster implements AutoCloseable {
  public static final int NODES = 3;
  public static final String TOKEN = "CANARY-admin-token";
  public static final String PASSWORD = "CANARY-client-password";

  private static final int PORTS_PER_NODE = 5;

  private final Path directory;
  private final int firstPort = TestPorts.ranges(NODES * PORTS_PER_NODE, 0);
  private final Map<Integer, Process> processes = new HashMap<>();

  public ConfiguredCluster(Path directory) throws IOException {
    this.directory = directory;
    Files.writeString(directory.resolve("token"), TOKEN);
    Files.writeString(directory.resolve("password"), PASSWORD);
  }

  public int clientPort(int node) {
    return firstPort + (node - 1) * PORTS_PER_NODE;
  }

  public String admin(int node) {
    return "127.0.0.1:" + (clientPort(node) + 3);
  }

  /** Starts a node with additional YAML settings and JVM options, without waiting for it. */
  public void start(int node, String settings, String jvmOptions) throws IOException {
    int port = clientPort(node);
    String members =
        IntStream.rangeClosed(1, NODES)
            .mapToObj(n -> "\"n" + n + "=" + admin(n) + "\"")
            .collect(Collectors.joining(", "));
    String yaml =
        """
        node: {name: n%1$s, directory: data%1$s}
        listen:
          client: 127.0.0.1:%2$s
          raft: 127.0.0.1:%3$s
          peer: 127.0.0.1:%4$s
          admin: 127.0.0.1:%5$s
          http: 127.0.0.1:%6$s
        cluster: {members: [%7$s], shards: 1}
        client: {password-file: password, debug-command: local, leader-wait-millis: 45000}
        admin: {token-file: token}
        raft: {election-min-millis: 4000, election-max-millis: 5000}
        read: {deadline-millis: 45000}
        write: {deadline-millis: 45000}
        """
            .formatted(node, port, port + 1, port + 2, port + 3, port + 4, members);
    Path file = Files.writeString(directory.resolve("n" + node + ".yaml"), yaml + settings);
    String options = System.getenv().getOrDefault("FLOTILLA_NODE_OPTS", "") + " " + jvmOptions;
    processes.put(
        node,
        Launcher.start(
            directory,
            logFile(node),
            Map.of("FLOTILLA_NODE_OPTS", options),
            "node",
            "--config",
            file.toString()));
  }

  private Path logFile(int node) {
    return directory.resolve("n" + node + ".log");
  }

  public String log(int node) {
    return Launcher.read(logFile(node));
  }

  /** Waits until the node has logged this text. */
  public void awaitLog(int node, String text) {
    Process process = Objects.requireNonNull(processes.get(node));
    await().until(() -> !process.isAlive() || log(node).contains(text));
    assertThat(log(node)).contains(text);
  }

  public void kill(int node) {
    Objects.requireNonNull(processes.remove(node)).destroyForcibly().onExit().join();
  }

  @Override
  public void close() {
    processes.keySet().stream().toList().forEach(this::kill);
  }
}
