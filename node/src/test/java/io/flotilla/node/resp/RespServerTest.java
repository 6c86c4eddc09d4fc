package io.flotilla.node.resp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.tls.Authority;
import io.flotilla.node.tls.NodeTls;
import io.flotilla.node.tls.PortTls;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestTimeouts;
import io.netty.channel.ChannelOption;
import io.netty.channel.epoll.EpollChannelOption;
import io.netty.channel.socket.nio.NioChannelOption;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import javax.net.ssl.SSLSocketFactory;
import jdk.net.ExtendedSocketOptions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Uses real sockets to test what the decoder and encoder tests cannot: backpressure and the ways a
 * connection closes.
 */
@ParameterizedClass
@MethodSource("io.flotilla.node.resp.SocketTransport#available")
class RespServerTest {
  private static final int TIMEOUT_MILLIS = Math.toIntExact(TestTimeouts.WAIT.toMillis());

  /** A thousand of these exceed the buffers of both sockets. */
  private static final String VALUE = "v".repeat(24_000);

  private final ReplyMemoryLimit replies = new ReplyMemoryLimit(1L << 30);
  private final SocketSettings sockets = new SocketSettings();
  private final List<Echo> sessions = new CopyOnWriteArrayList<>();
  private @org.jspecify.annotations.Nullable RespServer server;
  private PortTls tls = PortTls.PLAIN;
  private final SocketTransport transport;

  RespServerTest(SocketTransport transport) {
    this.transport = transport;
  }

  /** Echoes requests, holds HOLD requests until released, and closes on QUIT. */
  private static final class Echo implements ConnectionHandler {
    final Connection connection;
    final AtomicInteger seen = new AtomicInteger();
    final Deque<Long> held = new ArrayDeque<>();
    final AtomicInteger ticks = new AtomicInteger();
    volatile int ticksAtExec;
    boolean repliesMayWait;
    volatile boolean inputEnded;
    volatile boolean closed;

    Echo(Connection connection) {
      this.connection = connection;
    }

    @Override
    public void request(byte[][] argv, long cost) {
      seen.incrementAndGet();
      if (Ascii.equalsIgnoreCase(argv[0], "EXEC")) {
        repliesMayWait = true;
        ticksAtExec = ticks.get();
        return;
      }
      if (Ascii.equalsIgnoreCase(argv[0], "HOLD")) {
        held.add(cost);
        return;
      }
      if (Ascii.equalsIgnoreCase(argv[0], "STALL")) {
        connection.stall();
      }
      if (Ascii.equalsIgnoreCase(argv[0], "BLOCK")) {
        connection.stall();
        connection.blocked(true);
      }
      connection.reply(Reply.bulk(argv[argv.length - 1]), Protocol.RESP2);
      connection.releaseRequest(cost);
      if (Ascii.equalsIgnoreCase(argv[0], "QUIT")) {
        connection.closeAfterReplies();
      }
    }

    void release() {
      connection
          .loop()
          .execute(() -> {
            while (!held.isEmpty()) {
              connection.reply(Reply.OK, Protocol.RESP2);
              connection.releaseRequest(held.remove());
            }
            connection.flush();
          });
    }

    @Override
    public void dropped(Drop reason) {
      connection.reply(Reply.error("ERR " + reason), Protocol.RESP2);
    }

    @Override
    public void malformed(ProtocolException error) {
      connection.reply(Reply.error(error.reply()), Protocol.RESP2);
      connection.closeAfterReplies();
    }

    @Override
    public void inputEnded() {
      inputEnded = true;
    }

    @Override
    public void readComplete() {}

    @Override
    public void tick() {
      ticks.incrementAndGet();
    }

    @Override
    public boolean repliesMayWait() {
      return repliesMayWait;
    }

    @Override
    public void closed() {
      closed = true;
    }
  }

  @AfterEach
  void stop() {
    if (server != null) {
      server.close();
    }
  }

  @Test
  void pipelinedRepliesAreInOrder() throws IOException {
    try (Socket client = connect(RequestMemoryLimit.of(new HeapPlan(1L << 30)))) {
      send(client, "*2\r\n$4\r\nECHO\r\n$1\r\na\r\nECHO b\r\nECHO \"c d\"\r\n");
      expect(client, "$1\r\na\r\n$1\r\nb\r\n$3\r\nc d\r\n");
    }
  }

  @Test
  void repliesThatMayWaitAreSentAtTheNextTick() throws IOException {
    try (Socket client = connect(RequestMemoryLimit.of(new HeapPlan(1L << 30)))) {
      send(client, "ECHO a\r\nEXEC\r\n");
      expect(client, "$1\r\na\r\n");
      assertThat(only().ticks).hasValueGreaterThan(only().ticksAtExec);
    }
  }

  @Test
  void shortStringsOfEveryLengthAreEncoded() throws IOException {
    try (Socket client = connect(RequestMemoryLimit.of(new HeapPlan(1L << 30)))) {
      for (int length = 0; length <= 101; length++) {
        String bulk = "$" + length + "\r\n" + "x".repeat(length) + "\r\n";
        send(client, "*2\r\n$4\r\nECHO\r\n" + bulk);
        expect(client, bulk);
      }
    }
  }

  @Test
  void largeValuesGoBothWays() throws IOException {
    String value = "0123456789abcdef".repeat(200_000);
    try (Socket client = connect(RequestMemoryLimit.of(new HeapPlan(1L << 30)))) {
      Thread writer =
          Thread.ofVirtual()
              .start(() -> {
                for (int i = 0; i < 5; i++) {
                  send(client, "*2\r\n$4\r\nECHO\r\n$" + value.length() + "\r\n" + value + "\r\n");
                }
              });
      for (int i = 0; i < 5; i++) {
        expect(client, "$" + value.length() + "\r\n" + value + "\r\n");
      }
      writer.join();
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void protocolErrorFollowsEarlierRepliesAndClosesConnection() throws IOException {
    try (Socket client = connect(RequestMemoryLimit.of(new HeapPlan(1L << 30)))) {
      send(client, "ECHO a\r\n*1\r\n:9\r\nECHO never\r\n");
      expect(client, "$1\r\na\r\n-ERR Protocol error: expected '$', got ':'\r\n");
      assertThat(client.getInputStream().read()).isEqualTo(-1);
      assertThat(only().seen).hasValue(1);
    }
    await().until(() -> only().closed);
  }

  @Test
  void lastReplyArrivesWhileClientKeepsSending() throws IOException {
    try (Socket client = connect(RequestMemoryLimit.of(new HeapPlan(1L << 30)))) {
      send(client, "QUIT bye\r\n" + "ECHO x\r\n".repeat(20_000));
      expect(client, "$3\r\nbye\r\n");
      assertThat(client.getInputStream().read()).isEqualTo(-1);
      assertThat(only().seen).hasValue(1);
    }
  }

  @Test
  void stalledConnectionIsNotDecodedUntilResumed() throws IOException {
    try (Socket client = connect(RequestMemoryLimit.of(new HeapPlan(1L << 30)))) {
      send(client, "STALL a\r\nECHO b\r\n");
      expect(client, "$1\r\na\r\n");
      send(client, "ECHO c\r\n");
      Echo session = only();
      assertThat(session.seen).hasValue(1);
      session.connection.loop().execute(session.connection::resume);
      expect(client, "$1\r\nb\r\n$1\r\nc\r\n");
    }
  }

  @Test
  void requestsInFlightOfOneConnectionAreBounded() throws Exception {
    try (Socket client = connect(new RequestMemoryLimit(10_000, 1L << 30))) {
      String request =
          "HOLD " + "x".repeat(816) + "\r\n"; // 4 + 816 + 2 × 24 + 160, so ten reach the limit
      Thread writer = Thread.ofVirtual().start(() -> send(client, request.repeat(100)));
      await().until(() -> sessions.size() == 1 && only().seen.get() == 10);
      await().during(java.time.Duration.ofMillis(200)).until(() -> only().seen.get() == 10);
      for (int i = 0; i < 100; i += 10) {
        int reached = i + 10;
        await().until(() -> only().seen.get() == reached);
        only().release();
      }
      writer.join();
      expect(client, "+OK\r\n".repeat(100));
    }
  }

  @Test
  void fullNodeAcceptsOneRequestPerConnectionAndDropsLongOnes() throws IOException {
    RequestMemoryLimit requestMemory = new RequestMemoryLimit(1 << 20, 50_000);
    try (Socket hog = connect(requestMemory);
        Socket other = new Socket(InetAddress.getLoopbackAddress(), port())) {
      other.setSoTimeout(TIMEOUT_MILLIS);
      send(hog, ("HOLD " + "x".repeat(9000) + "\r\n").repeat(20));
      await().until(() -> requestMemory.heldBytes() > 50_000 && sessions.size() == 2);
      int taken = sessions.get(0).seen.get();
      assertThat(taken).isLessThan(20);

      send(other, "ECHO a\r\nECHO b\r\n");
      expect(other, "$1\r\na\r\n$1\r\nb\r\n");
      send(other, "*2\r\n$4\r\nECHO\r\n$200000\r\n");
      for (int i = 0; i < 20; i++) {
        send(other, "y".repeat(10_000));
      }
      send(other, "\r\nECHO c\r\n");
      expect(other, "-ERR OVERLOADED\r\n$1\r\nc\r\n");

      await()
          .until(() -> {
            sessions.get(0).release();
            return sessions.get(0).seen.get() == 20;
          });
      sessions.get(0).release();
      expect(hog, "+OK\r\n".repeat(20));
      await().until(() -> requestMemory.heldBytes() == 0);
    }
  }

  @Test
  void clientThatStopsReadingGetsBackpressure() throws Exception {
    String value = "v".repeat(1 << 20);
    try (Socket client = connect(RequestMemoryLimit.of(new HeapPlan(4L << 30)))) {
      Thread writer =
          Thread.ofVirtual()
              .start(() -> {
                for (int i = 0; i < 200; i++) {
                  send(client, "*2\r\n$4\r\nECHO\r\n$" + value.length() + "\r\n" + value + "\r\n");
                }
              });
      await().until(() -> sessions.size() == 1 && only().connection.outputBytes() > (63 << 20));
      await().during(java.time.Duration.ofMillis(300)).until(() -> only().seen.get() < 120);
      for (int i = 0; i < 200; i++) {
        expect(client, "$" + value.length() + "\r\n" + value + "\r\n");
      }
      writer.join();
    }
  }

  @Test
  void pipelineThatIsWrittenBeforeAnyReplyIsReadIsServed() throws IOException {
    replies.limit(32 << 20, Long.MAX_VALUE);
    replies.addBuffered(31 << 20);
    RequestMemoryLimit memory = new RequestMemoryLimit(1 << 20, 1 << 20);
    try (Socket client = connect(memory)) {
      assertThat(writePipeline(client, "")).succeedsWithin(TestTimeouts.WAIT);
      assertThat(memory.readAheadHeldBytes()).isPositive();
      assertThat(memory.isFull()).isFalse();

      expectPipeline(client);
      assertThat(memory.readAheadHeldBytes()).isZero();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"BLOCK", "STALL"})
  void pipelineBehindAWaitingCommandCanBeWritten(String command) throws IOException {
    try (Socket client = connect(RequestMemoryLimit.of(new HeapPlan(0)))) {
      tickUntil(writePipeline(client, command + " a\r\n")::isDone);
      only().connection.loop().execute(only().connection::resume);

      expect(client, "$1\r\na\r\n");
      expectPipeline(client);
    }
  }

  @ParameterizedTest
  @CsvSource({"ECHO, true", "ECHO, false", "BLOCK, true"})
  void pipelineAboveALimitIsDisconnected(String first, boolean ofNode) throws IOException {
    if (ofNode) {
      replies.limit(1 << 20, Long.MAX_VALUE);
    } else {
      replies.addBuffered(replies.limitBytes());
      sockets.setQueryBufferBytes(1 << 20);
    }
    RequestMemoryLimit memory = RequestMemoryLimit.of(new HeapPlan(0));
    try (Socket client = connect(memory)) {
      var unused = writePipeline(client, first + " a\r\n");
      tickUntil(() -> {
        assertThat(memory.readAheadHeldBytes()).isLessThan(2 << 20);
        return only().closed;
      });
      assertThat(memory.disconnections().sum()).isOne();
      assertThat(memory.heldBytes() + memory.readAheadHeldBytes()).isZero();
    }
  }

  @Test
  void writerThatWaitsOnlyForTheNodeIsNotDisconnected() throws IOException {
    replies.limit(1 << 20, Long.MAX_VALUE);
    RequestMemoryLimit memory = RequestMemoryLimit.of(new HeapPlan(0));
    try (Socket client = connect(memory)) {
      var unused = writePipeline(client, "STALL a\r\n");
      tickUntil(() -> memory.readAheadHeldBytes() >= 1 << 18);
      tick(1000);
      assertThat(memory.readAheadHeldBytes()).isLessThan(1 << 19);
      only().connection.loop().execute(only().connection::resume);

      expect(client, "$1\r\na\r\n");
      expectPipeline(client);
    }
  }

  private static CompletableFuture<?> writePipeline(Socket client, String first) {
    return CompletableFuture.runAsync(
        () -> {
          send(client, first);
          for (int i = 1000; i < 2000; i++) {
            send(client, "*2\r\n$4\r\nECHO\r\n" + numberedValue(i));
          }
        },
        Thread.ofVirtual()::start);
  }

  private static void expectPipeline(Socket client) throws IOException {
    for (int i = 1000; i < 2000; i++) {
      expect(client, numberedValue(i));
    }
  }

  private static String numberedValue(int number) {
    String value = number + VALUE;
    return "$" + value.length() + "\r\n" + value + "\r\n";
  }

  private void tickUntil(BooleanSupplier condition) {
    await().until(() -> !sessions.isEmpty());
    await()
        .until(() -> {
          tick(50);
          return condition.getAsBoolean();
        });
  }

  /** Advances the connection's time. */
  private void tick(int count) {
    NettyConnection connection = (NettyConnection) only().connection;
    for (int i = 0; i < count; i++) {
      CompletableFuture.runAsync(connection::tick, connection.loop()::execute).join();
    }
  }

  @Test
  void blockedConnectionBuffersLittleWhenRequestMemoryIsShort() throws Exception {
    RequestMemoryLimit requestMemory = new RequestMemoryLimit(1 << 20, 100_000);
    String value = "v".repeat(1000);
    try (Socket client = connect(requestMemory)) {
      String requests = "BLOCK a\r\n" + ("ECHO " + value + "\r\n").repeat(1000);
      Thread writer = Thread.ofVirtual().start(() -> send(client, requests));
      await().until(() -> requestMemory.heldBytes() >= RequestMemoryLimit.ALWAYS_ACCEPTED_BYTES);
      await()
          .during(java.time.Duration.ofMillis(200))
          .until(() -> requestMemory.heldBytes() < 200_000);
      only().connection.loop().execute(only().connection::resume);
      expect(client, "$1\r\na\r\n" + ("$1000\r\n" + value + "\r\n").repeat(1000));
      writer.join();
    }
  }

  @Test
  void closeOfABlockedTlsConnectionIsNoticed(@TempDir Path directory) throws Exception {
    Authority authority = new Authority(directory).issue("node");
    String yaml =
        """
        node: {name: n1, directory: %s}
        tls: {clients: required, certificate-file: %s, key-file: %s, ca-file: %s}
        """
            .formatted(
                directory,
                authority.file("node.crt"),
                authority.file("node.key"),
                authority.file("ca.crt"));
    tls = new NodeTls(NodeConfig.parse("n1.yaml", yaml)).clients();
    SSLSocketFactory sockets = authority.client("node", authority).getSocketFactory();
    try (Socket plain = connect(RequestMemoryLimit.of(new HeapPlan(1L << 30)));
        Socket client = sockets.createSocket(plain, "localhost", port(), true)) {
      send(client, "BLOCK a\r\n");
      expect(client, "$1\r\na\r\n");
      send(client, "ECHO b\r\n");
    }
    await().until(() -> only().inputEnded || only().closed);
    assertThat(only().seen).hasValue(1);
  }

  /** Keepalive is how the node notices a blocked client whose host has died. */
  @Test
  void keepaliveStartsAfterTheConfiguredIdleTime() throws IOException {
    try (Socket client = connect(RequestMemoryLimit.of(new HeapPlan(1L << 30)))) {
      send(client, "ECHO a\r\n");
      expect(client, "$1\r\na\r\n");
      ChannelOption<Integer> idleSeconds =
          transport == SocketTransport.EPOLL
              ? EpollChannelOption.TCP_KEEPIDLE
              : NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPIDLE);
      NettyConnection connection = (NettyConnection) only().connection;
      await().until(() -> connection.socket().config().getOption(idleSeconds) == 300);
    }
  }

  @Test
  void keepaliveCanBeDisabledForNewConnections() throws IOException {
    sockets.setKeepAliveSeconds(0);
    try (Socket client = connect(RequestMemoryLimit.of(new HeapPlan(1L << 30)))) {
      send(client, "ECHO a\r\n");
      expect(client, "$1\r\na\r\n");
      NettyConnection connection = (NettyConnection) only().connection;
      await().until(() -> only().ticks.get() > 1);
      assertThat(connection.socket().config().getOption(ChannelOption.SO_KEEPALIVE)).isFalse();
    }
  }

  @Test
  void portInUseIsReported() throws IOException {
    try (Socket client = connect(RequestMemoryLimit.of(new HeapPlan(1L << 30)))) {
      assertThat(client.isConnected()).isTrue();
      InetSocketAddress taken = new InetSocketAddress(InetAddress.getLoopbackAddress(), port());
      assertThatThrownBy(() ->
              RespServer.start(
                  options(taken, RequestMemoryLimit.of(new HeapPlan(1 << 20))),
                  transport,
                  Echo::new))
          .isInstanceOf(IOException.class)
          .hasMessageContaining("cannot listen for clients on")
          .hasMessageContaining(String.valueOf(port()));
    }
  }

  private Echo only() {
    return sessions.get(0);
  }

  private int port() {
    return java.util.Objects.requireNonNull(server).address().getPort();
  }

  private Socket connect(RequestMemoryLimit requestMemory) throws IOException {
    server =
        RespServer.start(
            options(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), requestMemory),
            transport,
            connection -> {
              Echo session = new Echo(connection);
              sessions.add(session);
              return session;
            });
    Socket client = new Socket(InetAddress.getLoopbackAddress(), port());
    client.setSoTimeout(TIMEOUT_MILLIS);
    return client;
  }

  private RespServer.Options options(InetSocketAddress address, RequestMemoryLimit requestMemory) {
    return new RespServer.Options(
        address, 1, RequestLimits.DEFAULTS, requestMemory, replies, true, sockets, tls);
  }

  private static void send(Socket client, String bytes) {
    try {
      client.getOutputStream().write(bytes.getBytes(StandardCharsets.ISO_8859_1));
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }

  private static void expect(Socket client, String bytes) throws IOException {
    InputStream in = client.getInputStream();
    String got = new String(in.readNBytes(bytes.length()), StandardCharsets.ISO_8859_1);
    assertThat(got.equals(bytes)).as("got %s of %s", brief(got), brief(bytes)).isTrue();
  }

  private static String brief(String bytes) {
    return bytes.length() + " bytes, " + bytes.substring(0, Math.min(200, bytes.length()));
  }
}
