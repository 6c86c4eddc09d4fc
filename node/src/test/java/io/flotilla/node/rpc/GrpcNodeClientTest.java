package io.flotilla.node.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.HostAddresses;
import io.flotilla.node.tls.PortTls;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.NodeLinkGrpc.NodeLinkBlockingStub;
import io.flotilla.proto.peer.CallingNode;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Calls reach a node whose channel has failed. The server has no services, and says so. */
final class GrpcNodeClientTest {
  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

  private final AtomicBoolean inDns = new AtomicBoolean();
  private volatile CompletableFuture<Boolean> dnsResponds = CompletableFuture.completedFuture(true);
  private final HostAddresses hosts =
      new HostAddresses(host -> {
        if (dnsResponds.join() && !inDns.get()) {
          throw new UnknownHostException(host);
        }
        return new InetAddress[] {LOOPBACK};
      });
  private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
  private final GrpcNodeClient client =
      new GrpcNodeClient(
          () -> null, executor, PortTls.PLAIN, CallingNode::getDefaultInstance, hosts);
  private final Endpoint admin = new Endpoint("flotilla_a", TestPorts.one());
  private final Server server =
      NettyServerBuilder.forAddress(new InetSocketAddress(LOOPBACK, admin.port())).build();

  private static void assertStatus(NodeLinkBlockingStub stub, String code) {
    assertThatThrownBy(() -> stub.greet(GreetRequest.getDefaultInstance()))
        .hasMessageStartingWith(code);
  }

  /**
   * Waits for the tasks that the channel has queued. gRPC fails a call before it publishes the new
   * state, and leaves a requested change to the thread that is running such a task.
   */
  private static void awaitQueuedTasks(NodeLinkBlockingStub stub) {
    AtomicBoolean reached = new AtomicBoolean();
    ((ManagedChannel) stub.getChannel())
        .notifyWhenStateChanged(ConnectivityState.SHUTDOWN, () -> reached.set(true));
    await().pollDelay(Duration.ZERO).untilTrue(reached);
  }

  @BeforeEach
  void failChannel() throws IOException {
    server.start();
    assertStatus(client.probe(admin, TestTimeouts.WAIT), "UNAVAILABLE");
  }

  @AfterEach
  void close() {
    dnsResponds.complete(true);
    client.close();
    server.shutdownNow();
    executor.shutdownNow();
  }

  @Test
  void requestWaitsForReconnection() {
    inDns.set(true);
    assertStatus(client.request(admin, TestTimeouts.WAIT), "UNIMPLEMENTED");
  }

  @Test
  void startingNodeIsResolvedAgainAlthoughItsNameHasConnection() {
    inDns.set(true);
    assertStatus(client.request(admin, TestTimeouts.WAIT), "UNIMPLEMENTED");
    inDns.set(false);
    assertStatus(
        client.requestWhenStarted(admin, TestTimeouts.WAIT, () -> inDns.set(true)),
        "UNIMPLEMENTED");
    assertThat(inDns).as("the wait was reported").isTrue();
  }

  @Test
  void firstProbeReachesRestartedNodeOnceItsLinkIsUp() throws IOException {
    Endpoint numeric = new Endpoint(LOOPBACK.getHostAddress(), TestPorts.one());
    inDns.set(true);
    NodeLinkBlockingStub failed = client.probe(numeric, TestTimeouts.WAIT);
    assertStatus(failed, "UNAVAILABLE");
    awaitQueuedTasks(failed);
    Server restarted =
        NettyServerBuilder.forAddress(new InetSocketAddress(LOOPBACK, numeric.port()))
            .build()
            .start();
    try {
      Runnable unused = hosts.addLink(new NodeId("a".repeat(40)), numeric.host(), LOOPBACK);
      awaitQueuedTasks(failed);
      assertStatus(client.probe(numeric, TestTimeouts.WAIT), "UNIMPLEMENTED");
    } finally {
      restarted.shutdownNow();
    }
  }

  @Test
  void usesAddressOfLinkOnlyWhileItIsUp() {
    dnsResponds = new CompletableFuture<>();
    Runnable linkDown = hosts.addLink(new NodeId("a".repeat(40)), admin.host(), LOOPBACK);
    assertStatus(client.request(admin, TestTimeouts.WAIT), "UNIMPLEMENTED");
    dnsResponds.complete(true);
    linkDown.run();
    await()
        .untilAsserted(() -> assertStatus(client.probe(admin, TestTimeouts.WAIT), "UNAVAILABLE"));
  }
}
