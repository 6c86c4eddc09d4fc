package io.flotilla.node.peer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.descriptors.TestDescriptors;
import io.flotilla.node.guards.ClientPortProbe.Outcome;
import io.flotilla.node.guards.FaultReport.Port;
import io.flotilla.node.resp.EventLoops;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.PortTls;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The requests and responses of many groups share their socket writes. */
final class PeerCallsTest {
  private static final NodeId CALLER = new NodeId("a".repeat(40));
  private static final NodeId CALLEE = new NodeId("b".repeat(40));
  private static final PeerCalls.Subject SUBJECT = new PeerCalls.Subject(1, "TEST");
  private static final int GROUPS = 16;

  private final EventLoops loops = new EventLoops(1);
  private final List<CompletableFuture<byte[]>> received = new CopyOnWriteArrayList<>();
  private final List<CompletableFuture<byte[]>> responses = new ArrayList<>();
  private PeerMesh caller;
  private PeerMesh callee;
  private PeerCalls calls;
  private PeerCalls served;

  @BeforeEach
  void connect() throws IOException {
    caller = mesh(CALLER);
    callee = mesh(CALLEE);
    calls = new PeerCalls(caller);
    served = new PeerCalls(callee);
    served.register(
        SUBJECT,
        (from, body) -> {
          CompletableFuture<byte[]> response = new CompletableFuture<>();
          received.add(response);
          return response;
        });
    caller.peers(() -> Map.of(CALLEE, List.of(callee.address())));
    await()
        .until(() -> caller.links().stream().anyMatch(link -> link.state() == LinkStatus.State.UP));
  }

  @AfterEach
  void close() {
    caller.close();
    callee.close();
    loops.close();
  }

  @Test
  void requestsOfOnePassShareOneWrite() {
    assertThat(flushesOf(caller, () -> callAll(100))).isBetween(1L, 2L);
    await().until(() -> received.size() == GROUPS);
  }

  @Test
  void lateResponsesOfOnePassShareOneWrite() {
    flushesOf(caller, () -> callAll(100));
    await().until(() -> received.size() == GROUPS);
    assertThat(flushesOf(callee, () -> received.forEach(each -> each.complete(new byte[8]))))
        .isBetween(1L, 2L);
    responses.forEach(response -> assertThat(response.join()).hasSize(8));
  }

  @Test
  void largeRequestIsWrittenImmediately() {
    assertThat(flushesOf(caller, () -> callAll(FrameChannel.MAX_UNFLUSHED_BYTES)))
        .isGreaterThanOrEqualTo(GROUPS);
  }

  /** On a slow link, a request also waits for the bytes of the earlier ones. */
  @Test
  @Tag("slow")
  void timeoutAllowsForTheBytesInFlight() {
    var first = calls.call(CALLEE, SUBJECT, 0, out -> {}, Duration.ofSeconds(1));
    int bytes = 3 << 20;
    var large = calls.call(CALLEE, SUBJECT, bytes, out -> out.put(new byte[bytes]), Duration.ZERO);
    var behind = calls.call(CALLEE, SUBJECT, 0, out -> {}, Duration.ZERO);

    await().until(first::isCompletedExceptionally);
    for (CompletableFuture<byte[]> response : List.of(large, behind)) {
      // A stalled host may have lost the connection, which is not a timeout.
      assertThat(
              response.handle((body, failure) -> failure instanceof TimeoutException).getNow(false))
          .isFalse();
    }
  }

  @Test
  void shortTimeoutExpiresBehindALongOne() {
    var unused = calls.call(CALLEE, SUBJECT, 0, out -> {}, Duration.ofDays(1));
    var urgent = calls.call(CALLEE, SUBJECT, 0, out -> {}, Duration.ofMillis(1));

    await().until(urgent::isCompletedExceptionally);
  }

  @Test
  void extensionOfATimeoutIsLimited() {
    assertThat(Duration.ofNanos(PeerCalls.transferNanos(1_000_000))).hasSeconds(10);
    assertThat(Duration.ofNanos(PeerCalls.transferNanos(1L << 30))).hasSeconds(60);
  }

  @Test
  void announcedProbeIsRecognizedOnlyAtAListeningPort() throws IOException {
    ProbeConnections source = new ProbeConnections();
    ProbeConnections target = new ProbeConnections();
    source.start(calls, port -> false);
    target.start(served, port -> port == Port.PLAIN);
    InetSocketAddress address;
    try (PeerMesh listener = mesh(CALLEE, target.before(PortTls.PLAIN))) {
      address = listener.address();
      await().until(() -> source.probe(CALLEE, Port.PLAIN, address).join() == Outcome.REACHED);
      assertThat(source.probe(CALLEE, Port.CLIENT, address).join()).isEqualTo(Outcome.SKIPPED);
    }
    await().until(() -> source.probe(CALLEE, Port.PLAIN, address).join() == Outcome.FAILED);
  }

  /** The sender's pings wait behind the frame, and it would close a silent connection. */
  @Test
  @Tag("slow")
  void receiverOfASlowFrameKeepsTheConnectionAlive() {
    // A stalled host can make the receiver close the connection as silent.
    await()
        .ignoreExceptionsInstanceOf(IOException.class)
        .until(this::responseToPartialFrame, kind -> kind == FrameKind.PONG.number());
  }

  private int responseToPartialFrame() throws IOException {
    try (Socket socket = new Socket(callee.address().getAddress(), callee.address().getPort())) {
      DataOutputStream out = new DataOutputStream(socket.getOutputStream());
      DataInputStream in = new DataInputStream(socket.getInputStream());
      byte[] hello = caller.handshake().hello(CALLEE);
      out.writeInt(1 + hello.length);
      out.writeByte(FrameKind.HELLO.number());
      out.write(hello);
      in.skipNBytes(in.readInt());

      out.writeInt(1 << 20);
      out.writeByte(FrameKind.REQUEST.number());
      in.skipNBytes(Integer.BYTES);
      return in.readUnsignedByte();
    }
  }

  private void callAll(int bytes) {
    for (int i = 0; i < GROUPS; i++) {
      responses.add(
          calls.call(CALLEE, SUBJECT, bytes, out -> out.put(new byte[bytes]), TestTimeouts.WAIT));
    }
  }

  /** Counts the socket writes of a task and of the tasks that it posts, and perhaps of a ping. */
  private static long flushesOf(PeerMesh mesh, Runnable task) {
    CompletableFuture<Long> flushes = new CompletableFuture<>();
    mesh.post(() -> {
      long before = mesh.counters().flushes();
      task.run();
      mesh.post(() -> flushes.complete(mesh.counters().flushes() - before));
    });
    return flushes.join();
  }

  private PeerMesh mesh(NodeId node) throws IOException {
    return mesh(node, PortTls.PLAIN);
  }

  private PeerMesh mesh(NodeId node, PortTls tls) throws IOException {
    return PeerMesh.start(
            () -> "cluster",
            node,
            1,
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
            loops,
            PeerMesh.FRAME_BYTES_MAX,
            0,
            tls,
            ClusterSecret.NONE,
            HistoryCheck.NONE,
            TestDescriptors.ample().peer())
        .accept();
  }
}
