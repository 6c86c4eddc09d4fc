package io.flotilla.cli.local;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestPorts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Regression tests: {@code up} right after {@code down} sometimes found its ports in use, because
 * the kernel clears an exiting process's command line before it closes its sockets.
 */
final class PortsTest {
  /** Binds the client port of a node whose ports are reserved for this test. */
  private static ServerSocket bindClientPort() throws IOException {
    ServerSocket socket = new ServerSocket();
    socket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), TestPorts.cluster(1)));
    return socket;
  }

  private static List<NodePlan> nodeAt(int port) {
    return LocalClusterPlan.of(1, 0, 0, port).nodes();
  }

  @Test
  void portReleasedDuringWaitIsFree() throws Exception {
    List<Duration> waited = new ArrayList<>();
    ServerSocket exiting = bindClientPort();
    List<NodePlan> nodes = nodeAt(exiting.getLocalPort());
    String port = "port " + exiting.getLocalPort() + " ";
    assertThat(Ports.inUse(nodes)).anyMatch(each -> each.startsWith(port));
    List<String> stillInUse =
        Ports.inUseAfterWait(
            nodes,
            duration -> {
              waited.add(duration);
              if (waited.size() == 3) {
                close(exiting);
              }
            });
    assertThat(stillInUse).noneMatch(each -> each.startsWith(port));
    assertThat(waited).hasSizeGreaterThanOrEqualTo(3);
  }

  private static void close(ServerSocket socket) {
    try {
      socket.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void heldPortIsReportedAfterTwoSeconds() throws Exception {
    List<Duration> waited = new ArrayList<>();
    try (ServerSocket holder = bindClientPort()) {
      assertThat(Ports.inUseAfterWait(nodeAt(holder.getLocalPort()), waited::add))
          .anyMatch(each -> each.startsWith("port " + holder.getLocalPort() + " "));
    }
    assertThat(waited.stream().reduce(Duration.ZERO, Duration::plus))
        .isBetween(Duration.ofSeconds(1), Duration.ofSeconds(2));
  }
}
