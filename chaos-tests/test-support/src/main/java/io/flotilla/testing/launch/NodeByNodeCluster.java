package io.flotilla.testing.launch;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * A cluster whose nodes are children of this process. Unlike with {@code flotilla up}, each node
 * can have its own settings and environment, and the caller sees every exit code.
 */
public final class NodeByNodeCluster extends LaunchedCluster {
  /** Frequent status requests would take CPU time from the starting nodes. */
  private static final Duration POLL = Duration.ofMillis(300);

  private final List<ChildNode> children = new ArrayList<>();

  /** Prepares a cluster in the caller's directory. */
  public NodeByNodeCluster(Path directory, int nodes) {
    super(directory, nodes);
    for (int node = 0; node < nodes; node++) {
      children.add(new ChildNode(this, node, this::membership));
    }
    children.add(new ChildNode(this, nodes, Map::of));
  }

  private Map<String, String> membership() {
    return Map.of(
        "cluster.members",
        IntStream.range(0, nodes())
            .mapToObj(n -> nameOf(n) + "=127.0.0.1:" + node(n).advertisedPort(Listener.ADMIN))
            .collect(Collectors.joining(", ", "[", "]")));
  }

  /** Returns a node. Number {@link #nodes} is a spare, which is not an initial member. */
  public ChildNode node(int node) {
    return children.get(node);
  }

  /** Starts every initial member that is not running, without waiting: see {@link #await}. */
  @Override
  public void start() {
    for (ChildNode node : children.subList(0, nodes())) {
      if (!node.isRunning()) {
        node.start(Map.of());
      }
    }
  }

  /** Waits for a condition. Fails at once, with the node's log, if a node exits unexpectedly. */
  public void await(String description, BooleanSupplier condition) {
    Processes.await(
        description,
        timeout,
        POLL,
        () -> {
          children.forEach(ChildNode::requireNoUnexpectedExit);
          return condition.getAsBoolean();
        });
  }

  /** Waits for the plain ports, which a node opens only once it can serve. */
  public void awaitPlainPorts() {
    await(
        "the plain ports are open",
        () -> ports(Listener.PLAIN).stream().allMatch(NodeByNodeCluster::isOpen));
  }

  private static boolean isOpen(int port) {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
      return socket.isConnected();
    } catch (IOException e) {
      return false;
    }
  }

  @Override
  public Path home(int node) {
    return node(node).home();
  }

  /** Sends SIGKILL to all nodes before it waits for any. */
  public void killAll() {
    children.forEach(ChildNode::sendKill);
    children.forEach(ChildNode::kill);
  }

  @Override
  public void close() {
    killAll();
  }
}
