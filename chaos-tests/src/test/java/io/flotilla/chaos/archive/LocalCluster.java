package io.flotilla.chaos.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.Launcher;
import io.flotilla.testing.launch.Listener;
import io.flotilla.testing.launch.UpCluster;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;

/** A cluster of {@code flotilla up} with plain ports, and the output of its commands. */
final class LocalCluster implements AutoCloseable {
  private final UpCluster cluster;
  private final StringBuilder output = new StringBuilder();

  LocalCluster(Path directory, int nodes, int shards) {
    cluster = new UpCluster(directory, nodes);
    cluster.setShards(shards);
    cluster.setPlainPorts(true);
  }

  /** Sets the variables of later commands, and of the nodes that they start. */
  void setEnvironment(Map<String, String> variables) {
    cluster.setEnvironment(variables);
  }

  void create() {
    output.append(cluster.up());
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
    Launcher.Result result = cluster.run(arguments);
    output.append(result.output());
    return result;
  }

  /** Returns everything that the commands have printed. */
  String output() {
    return output.toString();
  }

  RespSocket connect() throws IOException {
    return new RespSocket(cluster.port(0, Listener.PLAIN), TestTimeouts.WAIT);
  }

  String call(String... command) throws IOException {
    try (RespSocket client = connect()) {
      return client.call(command);
    }
  }

  @Override
  public void close() {
    cluster.close();
  }
}
