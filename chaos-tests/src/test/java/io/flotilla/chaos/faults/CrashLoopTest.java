package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.chaos.cluster.NodeProcesses;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A node whose heap is too small to replay its log reports that, and recovers with a larger heap.
 */
@Tag("cluster")
final class CrashLoopTest {
  private static final int OUT_OF_MEMORY = 3;
  private static final RespValue LENGTH = new RespValue.Number(100_000_001);

  @Test
  void outOfMemoryDuringReplayLogsEntryAndFix(@TempDir Path directory) throws IOException {
    try (NodeProcesses node =
        NodeProcesses.start(directory, 1, Map.of(), false, heap("512m"), Set.of())) {
      assertThat(call(node, "SETRANGE", "k", "100000000", "x")).isEqualTo(LENGTH);
      assertThat(node.terminate(0).get()).hasValue(0);

      node.start(0, heap("80m"));
      await().until(() -> !node.isRunning(0));
      assertThat(node.exitCode(0)).hasValue(OUT_OF_MEMORY);
      assertThat(node.log(0)).contains("ran out of memory", "-Xmx160m");

      node.start(0);
      await().ignoreExceptions().until(() -> call(node, "STRLEN", "k"), LENGTH::equals);
      assertThat(node.log(0)).containsPattern("ended while applying entry [-0-9a-f]+/\\d+/\\d+");
    }
  }

  private static Map<String, String> heap(String size) {
    return Map.of("FLOTILLA_NODE_OPTS", "-XX:TieredStopAtLevel=1 -XX:-UsePerfData -Xmx" + size);
  }

  private static RespValue call(NodeProcesses node, String... args) throws IOException {
    InetSocketAddress address = node.clients().getFirst();
    try (RespConnection client =
        RespConnection.open(address.getHostString(), address.getPort(), TestTimeouts.WAIT)) {
      return client.call(args);
    }
  }
}
