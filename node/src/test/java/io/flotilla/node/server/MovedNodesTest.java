package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Nodes that restart with new addresses, as with pods or DHCP leases, are rediscovered, both while
 * a quorum keeps running and when no quorum remains to commit the new addresses.
 */
@Tag("cluster")
final class MovedNodesTest {

  /** Node-to-node ports, except the admin port, which is used to probe for lost nodes. */
  private static final String[] LINKS = {"raft", "peer"};

  @TempDir Path directory;
  private NodesInProcess nodes;
  private int writes;

  @BeforeEach
  void start() throws InterruptedException {
    nodes = new NodesInProcess(directory, 3).with("cluster.shards", "1");
    nodes.startAll();
    assertAllServe();
  }

  @AfterEach
  void stop() {
    nodes.close();
    assertThat(nodes.halted()).isNull();
  }

  @Test
  void oneThenTwoThenAllNodesMove() throws InterruptedException {
    restart(List.of("n3"), () -> nodes.move("n3", LINKS));
    assertAllServe();
    restart(
        List.of("n1", "n2"),
        () -> {
          nodes.move("n1", LINKS);
          nodes.move("n2", LINKS);
        });
    assertAllServe();
    restart(nodes.names(), () -> nodes.names().forEach(each -> nodes.move(each, LINKS)));
    assertAllServe();
  }

  /** All persisted addresses are stale; only the configured ones remain valid. */
  @Test
  void allNodesChangeAllPorts() throws InterruptedException {
    restart(
        nodes.names(),
        () -> nodes.names().forEach(each -> nodes.move(each, "raft", "peer", "admin", "client")));
    assertAllServe();
  }

  /** Each persisted address has a node listening, but not the expected one. */
  @Test
  void twoNodesSwapAddresses() throws InterruptedException {
    restart(List.of("n1", "n2"), () -> nodes.swap("n1", "n2", "raft", "peer", "admin"));
    assertAllServe();
  }

  private void restart(List<String> names, Runnable whileStopped) throws InterruptedException {
    names.forEach(nodes::stop);
    whileStopped.run();
    nodes.start(names, nodes.names());
  }

  /** Asserts that every node is ready, is in contact with its leader, and has the latest write. */
  private void assertAllServe() {
    String value = "value" + ++writes;
    await("a write")
        .until(() -> nodes.names().stream().anyMatch(each -> "OK".equals(set(each, value))));
    for (String each : nodes.names()) {
      await(each + " to have the latest write")
          .until(() -> readLocal(each).equals("\"" + value + "\""));
      await(each + " to be ready").until(() -> nodes.node(each).notReadyReason().isEmpty());
    }
  }

  private String set(String node, String value) {
    try (RespClient client = new RespClient(nodes.port(node, "client"))) {
      return client.call("SET key " + value);
    } catch (UncheckedIOException e) {
      return "lost";
    }
  }

  /** Reads from the node's local replica, wherever the leader is. */
  private String readLocal(String node) {
    try (RespClient client = new RespClient(nodes.port(node, "client"))) {
      client.call("READONLY");
      return client.call("GET key");
    } catch (UncheckedIOException e) {
      return "lost";
    }
  }
}
