package io.flotilla.node.peer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import io.flotilla.node.config.PeerAuthentication;
import io.flotilla.node.descriptors.TestDescriptors;
import io.flotilla.node.resp.EventLoops;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.PortTls;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests handshakes, delivery and reconnection over real loopback sockets. */
final class PeerMeshTest {
  private static final PeerCalls.Subject ECHO = new PeerCalls.Subject(1, "echo");
  private static final String CLUSTER = "c".repeat(40);
  private static final FrameKind TEST = new FrameKind(200, "TEST");
  private static final FrameKind TEST_BACK = new FrameKind(201, "TEST_BACK");

  private final EventLoops loops = new EventLoops(1);
  private final List<PeerMesh> meshes = new ArrayList<>();

  private static NodeId node(int number) {
    return new NodeId("%040x".formatted(number));
  }

  private PeerMesh mesh(int number, String cluster, int port) throws IOException {
    return mesh(number, cluster, port, 0);
  }

  private PeerMesh mesh(int number, String cluster, int port, int maxEntryBytes)
      throws IOException {
    return mesh(number, cluster, port, maxEntryBytes, ClusterSecret.NONE);
  }

  private PeerMesh mesh(int number, PeerAuthentication mode, String... tokens) throws IOException {
    return mesh(number, CLUSTER, 0, 0, new ClusterSecret(List.of(tokens), mode));
  }

  private PeerMesh mesh(
      int number, String cluster, int port, int maxEntryBytes, ClusterSecret secret)
      throws IOException {
    return bind(number, cluster, port, maxEntryBytes, secret).accept();
  }

  private PeerMesh bind(
      int number, String cluster, int port, int maxEntryBytes, ClusterSecret secret)
      throws IOException {
    PeerMesh mesh =
        PeerMesh.start(
            () -> cluster,
            node(number),
            number * 100L,
            new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
            loops,
            PeerMesh.FRAME_BYTES_MAX,
            maxEntryBytes,
            PortTls.PLAIN,
            secret,
            HistoryCheck.NONE,
            TestDescriptors.ample().peer());
    meshes.add(mesh);
    return mesh;
  }

  private PeerMesh mesh(int number) throws IOException {
    return mesh(number, CLUSTER, 0);
  }

  private static void introduce(PeerMesh one, NodeId other, PeerMesh at) {
    one.peers(() -> Map.of(other, List.of(at.address())));
  }

  private static void awaitUp(PeerMesh mesh, int number) {
    awaitState(mesh, number, LinkStatus.State.UP);
  }

  private static void awaitState(PeerMesh mesh, int number, LinkStatus.State state) {
    await()
        .until(() -> {
          LinkStatus link = mesh.link(node(number));
          return link != null && link.state() == state;
        });
  }

  private static LinkStatus awaitError(PeerMesh mesh, int number, String message) {
    return await()
        .until(
            () -> mesh.link(node(number)), link -> link != null && link.error().contains(message));
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  private static String text(ByteBuffer body) {
    return StandardCharsets.UTF_8.decode(body).toString();
  }

  @AfterEach
  void close() {
    meshes.forEach(PeerMesh::close);
    loops.close();
  }

  @Test
  void framesArriveInOrderAndResponsesUseSameConnection() throws IOException {
    PeerMesh a = mesh(1);
    PeerMesh b = mesh(2);
    Queue<String> back = new ConcurrentLinkedQueue<>();
    b.handle(TEST, (from, body, reply) -> reply.send(TEST_BACK, bytes(from.hex() + text(body))));
    a.handle(TEST_BACK, (from, body, reply) -> back.add(text(body)));
    introduce(a, node(2), b);
    awaitUp(a, 2);
    for (int i = 0; i < 1000; i++) {
      a.send(node(2), TEST, bytes(" " + i));
    }
    await().until(() -> back.size() == 1000);
    int expected = 0;
    for (String each : back) {
      assertThat(each).isEqualTo(node(1).hex() + " " + expected++);
    }
    assertThat(b.links()).as("responses need no outbound link from b").isEmpty();
    assertThat(b.inboundLinks()).extracting(InboundLink::node).containsExactly(node(1));
    assertThat(a.inboundLinks()).isEmpty();
  }

  /**
   * A leader must not accept a command that is too large for a follower's log: both ends of a
   * connection learn the other's limit, and a removed peer's limit no longer applies.
   */
  @Test
  void smallestPeerEntryLimitIsReported() throws IOException {
    PeerMesh a = mesh(1, CLUSTER, 0, 9000);
    PeerMesh b = mesh(2, CLUSTER, 0, 8000);
    PeerMesh c = mesh(3, CLUSTER, 0, 7000);
    AtomicInteger limitAtA = new AtomicInteger();
    AtomicInteger limitAtC = new AtomicInteger();
    a.onEntryLimit(limitAtA::set);
    c.onEntryLimit(limitAtC::set);
    a.peers(() -> Map.of(node(2), List.of(b.address()), node(3), List.of(c.address())));
    await().until(() -> limitAtA.get() == 7000);
    await().until(() -> limitAtC.get() == 9000);
    a.peers(() -> Map.of(node(2), List.of(b.address())));
    await().until(() -> limitAtA.get() == 8000);
    a.peers(Map::of);
    await().until(() -> limitAtA.get() == Integer.MAX_VALUE);
  }

  @Test
  void firstFrameOfALinkReachesANodeThatStartsSlowly() throws IOException {
    PeerMesh a = mesh(1);
    PeerMesh starting = bind(2, CLUSTER, 0, 0, ClusterSecret.NONE);
    a.onLinkUp(peer -> a.send(peer, TEST, bytes("first")));
    introduce(a, node(2), starting);
    LinkStatus early =
        await()
            .until(
                () -> a.link(node(2)),
                link ->
                    link != null
                        && (link.state() == LinkStatus.State.UP
                            || link.error().contains("timed out")));
    assertThat(early.state()).isNotEqualTo(LinkStatus.State.UP);

    Queue<String> received = new ConcurrentLinkedQueue<>();
    starting.handle(TEST, (from, body, reply) -> received.add(text(body)));
    starting.accept();
    await().until(() -> received.contains("first"));
  }

  @Test
  void foreignClusterIsRejectedWithReason() throws IOException {
    PeerMesh a = mesh(1);
    PeerMesh outsider = mesh(2, "d".repeat(40), 0);
    introduce(a, node(2), outsider);
    awaitError(a, 2, "belongs to cluster " + "d".repeat(40) + ", not to " + CLUSTER);
    assertThat(outsider.counters().rejections()).isPositive();
  }

  @Test
  void wrongNodeAtAddressIsRejectedWithReason() throws IOException {
    PeerMesh a = mesh(1);
    PeerMesh c = mesh(3);
    introduce(a, node(2), c);
    awaitError(a, 2, "this is node " + node(3) + ", not " + node(2));
  }

  @Test
  void nodeWithoutClusterRejectsPeers() throws IOException {
    PeerMesh a = mesh(1);
    PeerMesh fresh = mesh(2, "", 0);
    introduce(a, node(2), fresh);
    awaitError(a, 2, "has not joined a cluster yet");
  }

  @Test
  void reconnectsToRestartedPeer() throws IOException {
    PeerMesh a = mesh(1);
    int port = TestPorts.one();
    PeerMesh b = mesh(2, CLUSTER, port);
    introduce(a, node(2), b);
    awaitUp(a, 2);
    b.close();
    awaitState(a, 2, LinkStatus.State.DOWN);
    PeerMesh again = mesh(2, CLUSTER, port);
    Queue<String> received = new ConcurrentLinkedQueue<>();
    again.handle(TEST, (from, body, back) -> received.add(text(body)));
    awaitUp(a, 2);
    a.send(node(2), TEST, bytes("hello again"));
    await().until(() -> received.contains("hello again"));
    assertThat(a.counters().connects()).isEqualTo(2);
    assertThat(a.counters().disconnects()).isEqualTo(1);
  }

  @Test
  void followsMovedPeerAndDisconnectsRemovedPeer() throws IOException {
    PeerMesh a = mesh(1);
    PeerMesh old = mesh(2);
    introduce(a, node(2), old);
    awaitUp(a, 2);
    PeerMesh moved = mesh(2, CLUSTER, 0);
    Queue<String> received = new ConcurrentLinkedQueue<>();
    moved.handle(TEST, (from, body, back) -> received.add(text(body)));
    introduce(a, node(2), moved);
    await()
        .until(() -> {
          a.send(node(2), TEST, bytes("there"));
          return !received.isEmpty();
        });
    a.peers(Map::of);
    await().until(() -> a.links().isEmpty());
    long dropped = a.counters().framesDropped();
    a.send(node(2), TEST, bytes("nobody"));
    await().until(() -> a.counters().framesDropped() > dropped);
  }

  /**
   * All known addresses of a moved node are tried: one has no listener, and one now belongs to
   * another node.
   */
  @Test
  void triesAllCandidateAddresses() throws IOException {
    PeerMesh a = mesh(1);
    PeerMesh b = mesh(2);
    PeerMesh other = mesh(3);
    InetSocketAddress empty =
        new InetSocketAddress(InetAddress.getLoopbackAddress(), TestPorts.one());
    a.peers(() -> Map.of(node(2), List.of(empty, other.address(), b.address())));
    awaitUp(a, 2);
    // The link is kept while its address is listed, and closed once it is not.
    a.peers(() -> Map.of(node(2), List.of(other.address(), b.address())));
    PeerMesh moved = mesh(2);
    a.peers(() -> Map.of(node(2), List.of(other.address(), moved.address())));
    await()
        .until(() -> {
          LinkStatus link = a.link(node(2));
          return link != null
              && link.state() == LinkStatus.State.UP
              && link.address().endsWith(":" + moved.address().getPort());
        });
    assertThat(a.counters().disconnects()).isEqualTo(1);
  }

  @Test
  void unknownKindIsSkippedAndOversizedFrameClosesConnection() throws IOException {
    PeerMesh a = mesh(1);
    PeerMesh b = mesh(2);
    Queue<Integer> received = new ConcurrentLinkedQueue<>();
    b.handle(TEST, (from, body, back) -> received.add(body.remaining()));
    introduce(a, node(2), b);
    awaitUp(a, 2);
    a.send(node(2), new FrameKind(250, "OF_A_NEWER_RELEASE"), bytes("?"));
    a.send(node(2), TEST, new byte[1 << 20]);
    await().until(() -> received.contains(1 << 20));
    assertThat(b.counters().framesUnknown()).isEqualTo(1);
    a.send(node(2), TEST, new byte[5 << 20]);
    await().until(() -> a.counters().disconnects() == 1);
    assertThat(received).hasSize(1);
    awaitUp(a, 2);
  }

  @Test
  void nonPeerConnectionIsRejected() throws IOException {
    PeerMesh b = mesh(2);
    for (byte[] noise :
        List.of(
            bytes("GET / HTTP/1.1\r\nHost: x\r\n\r\n"),
            new byte[] {0, 0, 0, 3, 16, 1, 2},
            new byte[] {0, 0, 0, 3, 1, (byte) 0xff, (byte) 0xff})) {
      try (Socket socket = new Socket(b.address().getAddress(), b.address().getPort())) {
        socket.setSoTimeout((int) TestTimeouts.WAIT.toMillis());
        socket.getOutputStream().write(noise);
        InputStream in = socket.getInputStream();
        byte[] buffer = new byte[1024];
        while (in.read(buffer) >= 0) {
          // a rejection may arrive before EOF
        }
      } catch (IOException e) {
        assertThat(e).hasMessageContaining("reset");
      }
    }
    assertThat(b.counters().rejections()).isEqualTo(2);
  }

  @Test
  void portInUseIsReported() throws IOException {
    PeerMesh a = mesh(1);
    assertThatThrownBy(() -> mesh(2, CLUSTER, a.address().getPort()))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("cannot listen for peers");
  }

  @Test
  void callsSucceedAreRejectedOrTimeOut() throws Exception {
    PeerMesh a = mesh(1);
    PeerMesh b = mesh(2);
    PeerCalls caller = new PeerCalls(a);
    PeerCalls callee = new PeerCalls(b);
    PeerCalls.Subject reject = new PeerCalls.Subject(2, "refuse");
    PeerCalls.Subject silence = new PeerCalls.Subject(3, "silence");
    PeerCalls.Subject unknown = new PeerCalls.Subject(4, "unknown");
    callee.register(ECHO, PeerMeshTest::echo);
    callee.register(
        reject, (from, body) -> CompletableFuture.failedFuture(new IllegalStateException("no")));
    callee.register(silence, (from, body) -> new CompletableFuture<>());
    assertThatThrownBy(() -> call(caller, ECHO, "x", TestTimeouts.WAIT).get())
        .isInstanceOf(ExecutionException.class)
        .hasMessageContaining("no connection");
    introduce(a, node(2), b);
    awaitUp(a, 2);
    assertThat(
            call(caller, ECHO, "hi", TestTimeouts.WAIT)
                .get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS))
        .isEqualTo(bytes("hi!"));
    assertThatThrownBy(() ->
            call(caller, reject, "hi", TestTimeouts.WAIT)
                .get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS))
        .hasCauseInstanceOf(PeerCalls.RejectedException.class)
        .hasMessageContaining("no");
    assertThatThrownBy(() ->
            call(caller, unknown, "hi", TestTimeouts.WAIT)
                .get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS))
        .hasCauseInstanceOf(PeerCalls.RejectedException.class)
        .hasMessageContaining("unknown subject");
    assertThatThrownBy(() ->
            call(caller, silence, "hi", Duration.ofMillis(50))
                .get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS))
        .hasMessageContaining("did not respond to silence in time");
  }

  private static CompletableFuture<byte[]> call(
      PeerCalls caller, PeerCalls.Subject subject, String text, Duration timeout) {
    byte[] body = bytes(text);
    return caller.call(node(2), subject, body.length, out -> out.put(body), timeout);
  }

  private static CompletableFuture<byte[]> echo(NodeId from, ByteBuffer body) {
    return CompletableFuture.completedFuture(bytes(text(body) + "!"));
  }

  /** Node 1's calls, connected to node 2, which handles {@link #ECHO}. */
  private PeerCalls echoCaller() throws Exception {
    PeerMesh a = mesh(1);
    PeerMesh b = mesh(2);
    PeerCalls caller = new PeerCalls(a);
    new PeerCalls(b).register(ECHO, PeerMeshTest::echo);
    introduce(a, node(2), b);
    awaitUp(a, 2);
    return caller;
  }

  /**
   * Raft writes its entries directly into the frame. If that fails, the caller gets the failure,
   * nothing is sent, and the connection stays usable.
   */
  @Test
  void writeFailureFailsOnlyThatCall() throws Exception {
    PeerCalls caller = echoCaller();
    Consumer<ByteBuffer> fails =
        out -> {
          throw new OutOfMemoryError("not this");
        };
    assertThatThrownBy(() ->
            caller
                .call(node(2), ECHO, 2, fails, TestTimeouts.WAIT)
                .get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS))
        .hasMessageContaining("not this");
    assertThatThrownBy(() ->
            caller
                .call(node(2), ECHO, 3, out -> out.put(bytes("hi")), TestTimeouts.WAIT)
                .get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS))
        .hasMessageContaining("missing=1");
    assertThat(
            call(caller, ECHO, "hi", TestTimeouts.WAIT)
                .get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS))
        .isEqualTo(bytes("hi!"));
  }

  /** A full append arrives in many socket reads. */
  @Test
  void largeRequestArrivesIntact() throws Exception {
    PeerCalls caller = echoCaller();
    String first = "abcdefg".repeat(40_000);
    String second = "1234567890".repeat(30_000);
    CompletableFuture<byte[]> one = call(caller, ECHO, first, TestTimeouts.WAIT);
    CompletableFuture<byte[]> other = call(caller, ECHO, second, TestTimeouts.WAIT);
    assertThat(one.get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS))
        .isEqualTo(bytes(first + "!"));
    assertThat(other.get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS))
        .isEqualTo(bytes(second + "!"));
  }

  /** Raft resends its entries after a failure, so it must not wait for a disconnected peer. */
  @Test
  void callFailsOnConnectionLoss() throws Exception {
    PeerMesh a = mesh(1);
    PeerMesh b = mesh(2);
    PeerCalls caller = new PeerCalls(a);
    PeerCalls.Subject silence = new PeerCalls.Subject(3, "silence");
    CompletableFuture<NodeId> received = new CompletableFuture<>();
    new PeerCalls(b)
        .register(
            silence,
            (from, body) -> {
              received.complete(from);
              return new CompletableFuture<>();
            });
    introduce(a, node(2), b);
    awaitUp(a, 2);
    CompletableFuture<byte[]> response = call(caller, silence, "hi", Duration.ofMinutes(5));
    assertThat(received.get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS)).isEqualTo(node(1));
    b.close();
    assertThatThrownBy(() -> response.get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS))
        .hasMessageContaining("was lost");
  }

  /** Both unauthorized peers know the ids, which INFO shows. */
  @Test
  void peerWithoutSecretIsRejectedInBothDirections() throws IOException {
    PeerMesh a = mesh(1, PeerAuthentication.REQUIRED, "ours");
    for (int number : List.of(2, 3)) {
      PeerMesh outsider = number == 2 ? mesh(2) : mesh(3, PeerAuthentication.ACCEPTED, "theirs");
      introduce(outsider, node(1), a);
      awaitError(outsider, 1, "rejected: no proof");
      introduce(a, node(number), outsider);
      awaitError(a, number, "no proof");
      assertThat(outsider.counters().connects() + a.counters().connects()).isZero();
    }
    assertThat(a.handshake().secret().rejections()).isGreaterThanOrEqualTo(2);
  }

  @Test
  void adjacentTokenRotationStepsInteroperate() throws IOException {
    PeerMesh before = mesh(1, PeerAuthentication.REQUIRED, "old");
    int number = 1;
    for (String tokens : List.of("old new", "new old", "new")) {
      PeerMesh next = mesh(number + 1, PeerAuthentication.REQUIRED, tokens.split(" ", -1));
      connect(before, number, next, number + 1);
      before = next;
      number++;
    }
  }

  private static void connect(PeerMesh a, int numberOfA, PeerMesh b, int numberOfB) {
    introduce(a, node(numberOfB), b);
    introduce(b, node(numberOfA), a);
    awaitUp(a, numberOfB);
    awaitUp(b, numberOfA);
  }

  @Test
  void upgradeClosesUnauthenticatedLinks() throws IOException {
    PeerMesh a = mesh(1, PeerAuthentication.AUTO, "ours");
    PeerMesh older = mesh(2);
    a.handshake().secret().onFeatureLevel(1);
    connect(a, 1, older, 2);
    a.handshake().secret().onFeatureLevel(2);
    awaitError(a, 2, "no proof");
    awaitError(older, 1, "rejected: no proof");
  }

  @Test
  void proofIsValidForOneSideOfOneConnection() {
    ClusterSecret secret = new ClusterSecret(List.of("ours"), PeerAuthentication.REQUIRED);
    Handshake handshake = new Handshake(() -> CLUSTER, node(1), 1, 0, secret, HistoryCheck.NONE);
    ByteString hello = ByteString.copyFrom(handshake.hello(node(2)));
    ByteString nextHello = ByteString.copyFrom(handshake.hello(node(2)));
    ByteString challenge = HandshakeProofs.newChallenge();
    HandshakeProofs proofs = new HandshakeProofs(secret, hello, challenge);
    ByteString proof = proofs.of(HandshakeProofs.End.CONNECTS);
    assertThat(proofs.verify(HandshakeProofs.End.CONNECTS, proof)).isTrue();
    assertThat(proofs.verify(HandshakeProofs.End.ACCEPTS, proof)).isFalse();
    assertThat(
            List.of(
                new HandshakeProofs(secret, hello, HandshakeProofs.newChallenge()),
                new HandshakeProofs(secret, nextHello, challenge)))
        .noneMatch(other -> other.verify(HandshakeProofs.End.CONNECTS, proof));
  }
}
