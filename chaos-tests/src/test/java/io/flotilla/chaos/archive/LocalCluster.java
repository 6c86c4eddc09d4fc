package io.flotilla.chaos.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.Launcher;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/** A cluster of {@code flotilla up} with plain ports, and the output of its commands. */
final class LocalCluster implements AutoCloseable {
  private final Path directory;
  private final int port = TestPorts.plainCluster(3);
  private final StringBuilder output = new StringBuilder();
  private Map<String, String> environment = Map.of();

  LocalCluster(Path directory) throws IOException {
    this.directory = Files.createDirectories(directory);
  }

  /** Sets the variables of later commands, and of the nodes that they start. */
  void setEnvironment(Map<String, String> variables) {
    environment = variables;
  }

  void create(int nodes, int shards) {
    succeed("up", "--plain", "--nodes=" + nodes, "--shards=" + shards, "--port=" + port);
  }

  String succeed(String... arguments) {
    Launcher.Result result = run(arguments);
    assertThat(result.exitCode()).as(result.output()).isZero();
    return result.output();
  }

  String fail(String... arguments) {
    Launcher.Result result = run(arguments);
    assertThat(result.exitCode()).as(result.output()).isNotZero();
    return result.output();
  }

  private Launcher.Result run(String... arguments) {
    Launcher.Result result = Launcher.run(directory, environment, arguments);
    output.append(result.output());
    return result;
  }

  /** Returns everything that the commands have printed. */
  String output() {
    return output.toString();
  }

  RespSocket connect() throws IOException {
    return new RespSocket(port + TestPorts.PLAIN_OFFSET, TestTimeouts.WAIT);
  }

  String call(String... command) throws IOException {
    try (RespSocket client = connect()) {
      return client.call(command);
    }
  }

  @Override
  public void close() {
    if (Files.exists(directory.resolve(".flotilla/cluster.json"))) {
      succeed("down", "--force");
    }
  }
}
