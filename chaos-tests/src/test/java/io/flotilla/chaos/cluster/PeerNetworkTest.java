package io.flotilla.chaos.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.chaos.cluster.NodeNetwork.Direction;
import io.flotilla.chaos.cluster.NodeNetwork.Flow;
import io.flotilla.chaos.cluster.NodeNetwork.Port;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the effect of a partition on connections: nothing is refused, lost or delivered. This
 * process acts as node 0, which connects to node 1.
 */
final class PeerNetworkTest {
  private static final int SILENCE_MILLIS = 150;
  private static final int TIMEOUT_MILLIS = Math.toIntExact(TestTimeouts.WAIT.toMillis());

  private final PeerNetwork network = new PeerNetwork();
  private final ServerSocket callee;
  private final int relay;

  PeerNetworkTest() throws IOException {
    callee = new ServerSocket(0, 8, InetAddress.getLoopbackAddress());
    relay = network.relay(1, Port.RAFT, callee.getLocalPort());
  }

  @BeforeEach
  void actAsNode0() {
    network.setPid(0, ProcessHandle.current().pid());
  }

  @AfterEach
  void close() throws IOException {
    network.close();
    callee.close();
  }

  private Socket connect() throws IOException {
    Socket socket = new Socket(InetAddress.getLoopbackAddress(), relay);
    socket.setSoTimeout(TIMEOUT_MILLIS);
    return socket;
  }

  private Socket accept() throws IOException {
    callee.setSoTimeout(TIMEOUT_MILLIS);
    Socket socket = callee.accept();
    socket.setSoTimeout(TIMEOUT_MILLIS);
    return socket;
  }

  private static void assertSilent(Socket socket) throws IOException {
    socket.setSoTimeout(SILENCE_MILLIS);
    assertThatThrownBy(() -> socket.getInputStream().read())
        .isInstanceOf(SocketTimeoutException.class);
    socket.setSoTimeout(TIMEOUT_MILLIS);
  }

  @Test
  void bytesGoBothWays() throws IOException {
    try (Socket caller = connect();
        Socket called = accept()) {
      caller.getOutputStream().write(7);
      assertThat(called.getInputStream().read()).isEqualTo(7);
      called.getOutputStream().write(8);
      assertThat(caller.getInputStream().read()).isEqualTo(8);
    }
  }

  @Test
  void partitionStallsOneDirectionUntilHealed() throws IOException {
    try (Socket caller = connect();
        Socket called = accept()) {
      network.partition(0, 1);
      caller.getOutputStream().write(7);
      assertSilent(called);
      called.getOutputStream().write(8);
      assertThat(caller.getInputStream().read()).as("the other direction").isEqualTo(8);
      network.heal();
      assertThat(called.getInputStream().read()).isEqualTo(7);
    }
  }

  @Test
  void blockedFlowStallsOnlyItsPortListenerAndDirection() throws IOException {
    try (Socket caller = connect();
        Socket called = accept()) {
      network.block(
          List.of(
              new Flow(1, Port.PEER, new Direction(0, 1)),
              new Flow(0, Port.RAFT, new Direction(0, 1)),
              new Flow(1, Port.RAFT, new Direction(1, 0))));
      caller.getOutputStream().write(7);
      assertThat(called.getInputStream().read()).isEqualTo(7);
      called.getOutputStream().write(8);
      assertSilent(caller);
      network.heal();
      assertThat(caller.getInputStream().read()).isEqualTo(8);
    }
  }

  @Test
  void partitionInEitherDirectionStallsNewConnections() throws IOException {
    network.partition(1, 0);
    try (Socket caller = connect()) {
      Awaitility.await("the connection is stalled")
          .until(network::stalled, stalled -> stalled == 1);
      assertSilent(caller);
      network.heal();
      assertThat(caller.getInputStream().read()).as("the caller has to reconnect").isEqualTo(-1);
    }
  }

  @Test
  void nonNodeCallerIsNeverPartitioned() throws IOException {
    network.setPid(0, 1);
    network.partition(0, 1);
    try (Socket caller = connect();
        Socket called = accept()) {
      caller.getOutputStream().write(7);
      assertThat(called.getInputStream().read()).isEqualTo(7);
    }
  }

  @Test
  void messagesAreDelayedBetweenNodes() throws IOException {
    Duration delay = Duration.ofMillis(450);
    network.slowDown(delay);
    try (Socket caller = connect();
        Socket called = accept()) {
      long sentNanos = System.nanoTime();
      caller.getOutputStream().write(7);
      assertThat(called.getInputStream().read()).isEqualTo(7);
      // A lower bound, which a stall cannot violate.
      assertThat(Duration.ofNanos(System.nanoTime() - sentNanos)).isGreaterThanOrEqualTo(delay);
    }
  }

  @Test
  void connectionsShareALimitedLinkUntilItIsHealed() {
    Direction limited = new Direction(0, 1);
    network.limitBandwidth(1, 1000);

    assertThat(network.transmit(limited, 500, 0)).isEqualTo(Duration.ofMillis(500));
    assertThat(network.transmit(limited, 10, 100_000_000)).isEqualTo(Duration.ofMillis(410));
    assertThat(network.transmit(limited, 10, 900_000_000)).isEqualTo(Duration.ofMillis(10));
    assertThat(network.transmit(new Direction(1, 0), 10, 0)).isEqualTo(Duration.ofMillis(10));
    assertThat(network.transmit(new Direction(0, 2), 10, 0)).isZero();
    network.heal();
    assertThat(network.transmit(limited, 10, 0)).isZero();
  }

  @Test
  void roundTripPersistsThroughAPartitionAndItsHealing() throws IOException {
    Duration roundTrip = Duration.ofMillis(100);
    network.setRoundTrip(roundTrip);
    try (Socket caller = connect();
        Socket called = accept()) {
      network.partition(0, 1);
      caller.getOutputStream().write(6);
      assertSilent(called);
      network.heal();
      assertThat(called.getInputStream().read()).isEqualTo(6);
    }
    try (Socket caller = connect();
        Socket called = accept()) {
      long sentNanos = System.nanoTime();
      caller.getOutputStream().write(7);
      called.getOutputStream().write(called.getInputStream().read());
      assertThat(caller.getInputStream().read()).isEqualTo(7);
      assertThat(Duration.ofNanos(System.nanoTime() - sentNanos)).isGreaterThanOrEqualTo(roundTrip);
    }
  }

  /**
   * After an address change, the old address must not reach the node, and may belong to another
   * one.
   */
  @Test
  void stoppedRelayPortCanBeReusedForAnotherNode() throws IOException {
    network.stopRelay(relay);
    assertThatThrownBy(this::connect).isInstanceOf(ConnectException.class);
    try (ServerSocket other = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      assertThat(network.relay(2, Port.RAFT, other.getLocalPort(), relay)).isEqualTo(relay);
      try (Socket caller = connect();
          Socket called = other.accept()) {
        caller.getOutputStream().write(7);
        assertThat(called.getInputStream().read()).isEqualTo(7);
      }
    }
  }
}
