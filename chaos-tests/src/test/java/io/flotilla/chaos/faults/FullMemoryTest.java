package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.NodeProcesses;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A client that stores more than the heap can hold gets Redis's -OOM error. Without the memory
 * guard this crashed every replica, and crashed them again on each restart.
 */
@Tag("cluster")
final class FullMemoryTest {

  private static final RespValue OK = new RespValue.Simple("OK");
  private static final RespValue OUT_OF_MEMORY =
      new RespValue.Failure("OOM command not allowed when used memory > 'maxmemory'.");

  /** Pipeline depth, as in a bulk load. */
  private static final int PIPELINE = 16;

  private static final String VALUE = "x".repeat(10_000);

  /** More than the heap holds. */
  private static final int TOO_MANY = 50_000;

  /**
   * How long writes must be rejected before the heap counts as full. The first -OOM may be caused
   * by garbage that is collected a moment later, after which writes are accepted again.
   */
  private static final Duration FULL_AFTER = Duration.ofSeconds(4);

  @TempDir private Path directory = Path.of("");

  @Test
  void fullHeapReturnsOomAndNodeKeepsServing() throws IOException {
    try (NodeProcesses node =
        NodeProcesses.start(
            directory, 1, Map.of(), false, Map.of("FLOTILLA_NODE_OPTS", "-Xmx160m"), Set.of())) {
      try {
        run(node);
      } catch (IOException | RuntimeException | AssertionError e) {
        throw new AssertionError("node log: " + node.log(0), e);
      }
    }
  }

  private static void run(NodeProcesses node) throws IOException {
    List<String> stored = fill(node);
    List<String> older = stored.subList(0, stored.size() / 2);
    List<String> newer = stored.subList(stored.size() / 2, stored.size());
    try (RespConnection client = connect(node)) {
      assertThat(client.call("SET", "further", "x")).isEqualTo(OUT_OF_MEMORY);
      assertThat(client.call("MULTI")).isEqualTo(OK);
      assertThat(client.call("SET", "further", "x")).isEqualTo(OUT_OF_MEMORY);
      assertThat(client.call("EXEC")).isInstanceOf(RespValue.Failure.class);
      assertThat(client.call("INFO", "memory").toString()).contains("writes_refused:1");
      assertThat(client.call("GET", older.getFirst())).isEqualTo(new RespValue.Bulk(VALUE));
      for (String name : older) {
        client.write("DEL", name);
      }
      client.flush();
      for (int i = 0; i < older.size(); i++) {
        assertThat(client.read()).isEqualTo(new RespValue.Number(1));
      }
    }
    assertThat(node.log(0)).contains("rejecting writes with OOM");
    awaitWritesAccepted(node);
    assertThat(node.isRunning(0)).isTrue();

    // The restart replays all of those writes.
    assertThat(node.terminate(0).get()).hasValue(0);
    node.start(0);
    Awaitility.await("the node serves its data again")
        .ignoreExceptions()
        .until(() -> call(node, "DBSIZE"), new RespValue.Number(newer.size() + 1)::equals);
    assertThat(call(node, "GET", newer.getLast())).isEqualTo(new RespValue.Bulk(VALUE));
    awaitWritesAccepted(node);
  }

  private static void awaitWritesAccepted(NodeProcesses node) {
    Awaitility.await("writes are accepted again")
        .until(() -> call(node, "SET", "further", "x"), OK::equals);
  }

  /** Writes until every reply is -OOM, and returns the stored keys. */
  private static List<String> fill(NodeProcesses node) throws IOException {
    List<String> stored = new ArrayList<>();
    try (RespConnection client = connect(node)) {
      boolean rejected = false;
      long acceptedNanos = System.nanoTime();
      for (int i = 0;
          !rejected || System.nanoTime() - acceptedNanos < FULL_AFTER.toNanos();
          i += PIPELINE) {
        for (int j = i; j < i + PIPELINE; j++) {
          client.write("SET", "key" + j, VALUE);
        }
        client.flush();
        for (int j = i; j < i + PIPELINE; j++) {
          RespValue reply = client.read();
          assertThat(reply).isIn(OK, OUT_OF_MEMORY);
          if (reply.equals(OK)) {
            stored.add("key" + j);
            acceptedNanos = System.nanoTime();
          } else {
            rejected = true;
          }
        }
        assertThat(stored).hasSizeLessThan(TOO_MANY);
      }
    }
    return stored;
  }

  private static RespValue call(NodeProcesses node, String... args) throws IOException {
    try (RespConnection client = connect(node)) {
      return client.call(args);
    }
  }

  private static RespConnection connect(NodeProcesses node) throws IOException {
    InetSocketAddress address = node.clients().getFirst();
    return RespConnection.open(address.getHostString(), address.getPort(), TestTimeouts.WAIT);
  }
}
