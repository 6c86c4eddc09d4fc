package io.flotilla.node;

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
 * Nodes that come back under other addresses, as pods and leases do, are found again: by a majority
 * that goes on, and where no majority is left that could commit where they are.
 */
@Tag("cluster")
final class MovedNodesTest {

  /** What nodes connect to of one another, but for the port by which a lost node is asked for. */
  private static final String[] LINKS = {"raft", "peer"};

  @TempDir Path directory;
  private NodesInProcess nodes;
  private int writes;

  @BeforeEach
  void start() throws InterruptedException {
    nodes = new NodesInProcess(directory, 3).with("cluster.shards", "1");
    nodes.startAll();
    allServe();
  }

  @AfterEach
  void stop() {
    nodes.close();
    assertThat(nodes.halted()).isNull();
  }

  @Test
  void oneThenTwoThenAllNodesMove() throws InterruptedException {
    restart(List.of("n3"), () -> nodes.move("n3", LINKS));
    allServe();
    restart(
        List.of("n1", "n2"),
        () -> {
          nodes.move("n1", LINKS);
          nodes.move("n2", LINKS);
        });
    allServe();
    restart(nodes.names(), () -> nodes.names().forEach(each -> nodes.move(each, LINKS)));
    allServe();
  }

  /** Nothing that a node has written down is true any more: what is left is its settings. */
  @Test
  void allNodesMoveWithAllTheirPorts() throws InterruptedException {
    restart(
        nodes.names(),
        () -> nodes.names().forEach(each -> nodes.move(each, "raft", "peer", "admin", "client")));
    allServe();
  }

  /** At each address that a node remembers there is somebody, but not whom it looks for. */
  @Test
  void twoNodesTakeEachOthersAddresses() throws InterruptedException {
    restart(List.of("n1", "n2"), () -> nodes.swap("n1", "n2", "raft", "peer", "admin"));
    allServe();
  }

  private void restart(List<String> which, Runnable meanwhile) throws InterruptedException {
    which.forEach(nodes::stop);
    meanwhile.run();
    nodes.start(which, nodes.names());
  }

  /** Every node leads nothing or serves, hears its leader, and has what was written. */
  private void allServe() {
    String value = "value" + ++writes;
    await("a write")
        .until(() -> nodes.names().stream().anyMatch(each -> "OK".equals(set(each, value))));
    for (String each : nodes.names()) {
      await(each + " to have what was written")
          .until(() -> replicaOf(each).equals("\"" + value + "\""));
      await(each + " to be ready").until(() -> nodes.node(each).missing().isEmpty());
    }
  }

  private String set(String node, String value) {
    try (RespClient client = new RespClient(nodes.port(node, "client"))) {
      return client.call("SET key " + value);
    } catch (UncheckedIOException e) {
      return "lost";
    }
  }

  /** What the node itself has, wherever the leader is. */
  private String replicaOf(String node) {
    try (RespClient client = new RespClient(nodes.port(node, "client"))) {
      client.call("READONLY");
      return client.call("GET key");
    } catch (UncheckedIOException e) {
      return "lost";
    }
  }
}
