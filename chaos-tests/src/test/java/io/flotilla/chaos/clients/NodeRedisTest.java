package io.flotilla.chaos.clients;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.testing.TestPorts;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the JSON and probabilistic APIs of unmodified node-redis at both ports. */
@Tag("cluster")
@Tag("soak")
final class NodeRedisTest {
  static final String NODE_REDIS = "redis@6.4.0";
  private static final Path APPLICATION = Path.of("src/test/resources/node-redis/types.js");

  @Test
  void moduleApisWorkInBothProtocols(@TempDir Path directory) throws Exception {
    NodeJs.install(directory, NODE_REDIS);
    Files.copy(APPLICATION, directory.resolve("types.js"));
    Path output = directory.resolve("types.out");
    try (ProcessCluster cluster = ProcessCluster.startStable(3, "--shards", "3", "--plain")) {
      cluster.run(() -> {
        cluster.awaitSettled();
        int port = cluster.client(0).getPort();
        Process application =
            NodeJs.start(
                List.of("node", "types.js", "" + port, "" + (port + TestPorts.PLAIN_OFFSET)),
                output);
        try {
          assertThat(NodeJs.succeeds(application)).as(Files.readString(output)).isTrue();
          assertThat(Files.readAllLines(output))
              .filteredOn(line -> line.endsWith("passed"))
              .hasSize(4);
        } finally {
          application.destroyForcibly();
        }
      });
    }
  }
}
