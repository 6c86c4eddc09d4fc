package io.flotilla.cli.local;

import io.flotilla.cli.client.HostPort;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** Checks the state of local ports. */
public final class Ports {
  /** Loopback connections succeed immediately or not at all. */
  private static final int CONNECT_MILLIS = 500;

  /**
   * Maximum number of checks. An exiting process loses its command line, and so appears to have
   * exited, a few milliseconds before the kernel closes its sockets.
   */
  private static final int MAX_CHECKS = 40;

  private static final Duration CHECK_INTERVAL = Duration.ofMillis(50);

  /** Sleeps between checks. */
  interface Sleeper {
    void sleep(Duration duration) throws InterruptedException;
  }

  private Ports() {}

  /** Describes each port of these nodes that is already in use. */
  public static List<String> inUse(List<NodePlan> nodes) {
    return inUse(nodes, NodePlan::ports);
  }

  private static List<String> inUse(
      List<NodePlan> nodes, Function<NodePlan, Map<String, Integer>> ports) {
    List<String> problems = new ArrayList<>();
    for (NodePlan node : nodes) {
      ports
          .apply(node)
          .forEach((listener, port) -> {
            if (!isFree(node.host(), port)) {
              problems.add("port " + port + " (" + listener + " of " + node.name() + ")");
            }
          });
    }
    return problems;
  }

  /**
   * Like {@link #inUse}, but waits up to two seconds for an exiting process to release its ports.
   */
  public static List<String> inUseAfterWait(List<NodePlan> nodes) throws InterruptedException {
    return inUseAfterWait(nodes, duration -> TimeUnit.NANOSECONDS.sleep(duration.toNanos()));
  }

  static List<String> inUseAfterWait(List<NodePlan> nodes, Sleeper sleeper)
      throws InterruptedException {
    List<String> inUse = inUse(nodes);
    for (int attempt = 1; attempt < MAX_CHECKS && !inUse.isEmpty(); attempt++) {
      sleeper.sleep(CHECK_INTERVAL);
      inUse = inUse(nodes);
    }
    return inUse;
  }

  /** Describes each plain or Sentinel port of these nodes that is already in use. */
  public static List<String> plainPortsInUse(List<NodePlan> nodes) {
    return inUse(nodes, NodePlan::plainPorts);
  }

  private static boolean isFree(String host, int port) {
    try (ServerSocket socket = new ServerSocket()) {
      socket.setReuseAddress(true); // as the node does, so that a port in TIME_WAIT counts as free
      socket.bind(new InetSocketAddress(InetAddress.getByName(host), port));
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /** Returns whether the endpoint accepts connections. */
  public static boolean isOpen(HostPort endpoint) {
    try (Socket socket = new Socket()) {
      socket.connect(new InetSocketAddress(endpoint.host(), endpoint.port()), CONNECT_MILLIS);
      return true;
    } catch (IOException e) {
      return false;
    }
  }
}
