package io.flotilla.node.resp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.descriptors.TestDescriptors;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.shard.hooks.ConnectionLoop;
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
import java.util.ArrayList;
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

  private final MemoryPool pool = new MemoryPool(0);
  private final ReplyMemoryLimit replies = new ReplyMemoryLimit(pool);
  private final SocketSettings sockets = new SocketSettings();
  private final List<Echo> sessions = new CopyOnWriteArrayList<>();
  private @org.jspecify.annotations.Nullable RespServer server;
  private PortTls tls = PortTls.PLAIN;
  private final SocketTransport transport;

  RespServerTest(SocketTransport transport) {
    this.transport = transport;
    pool.resize(3L << 30);
  }

  /** Echoes requests, holds HOLD requests until released, and closes on QUIT. */
  private static final class Echo implements ConnectionHandler {
    final Connection connection;
    final AtomicInteger seen = new AtomicInteger();
    final Deque<Long> held = new ArrayDeque<>();
    final AtomicInteger ticks = new AtomicInteger();
    volatile int ticksAtExec;
    long keptBytes;
    boolean repliesMayWait;
    volatile boolean gaveUp;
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
      if (Ascii.equalsIgnoreCase(argv[0], "KEEP")) {
        keptBytes += cost;
        connection.retain(cost);
        connection.releaseRequest(cost);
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

    @Override
    public void releaseMemory() {
      connection.retain(-keptBytes);
      keptBytes = 0;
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
    public void gaveUp() {
      gaveUp = true;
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
    try (Socket client = connect(requestMemory())) {
      send(client, "*2\r\n$4\r\nECHO\r\n$1\r\na\r\nECHO b\r\nECHO \"c d\"\r\n");
      expect(client, "$1\r\na\r\n$1\r\nb\r\n$3\r\nc d\r\n");
    }
  }

  @Test
  void repliesThatMayWaitAreSentAtTheNextTick() throws IOException {
    try (Socket client = connect(requestMemory())) {
      send(client, "ECHO a\r\nEXEC\r\n");
      expect(client, "$1\r\na\r\n");
      assertThat(only().ticks).hasValueGreaterThan(only().ticksAtExec);
    }
  }

  @Test
  void shortStringsOfEveryLengthAreEncoded() throws IOException {
    try (Socket client = connect(requestMemory())) {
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
    try (Socket client = connect(requestMemory())) {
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
    try (Socket client = connect(requestMemory())) {
      send(client, "ECHO a\r\n*1\r\n:9\r\nECHO never\r\n");
      expect(client, "$1\r\na\r\n-ERR Protocol error: expected '$', got ':'\r\n");
      assertThat(client.getInputStream().read()).isEqualTo(-1);
      assertThat(only().seen).hasValue(1);
    }
    await().until(() -> only().closed);
  }

  @Test
  void lastReplyArrivesWhileClientKeepsSending() throws IOException {
    try (Socket client = connect(requestMemory())) {
      send(client, "QUIT bye\r\n" + "ECHO x\r\n".repeat(20_000));
      expect(client, "$3\r\nbye\r\n");
      assertThat(client.getInputStream().read()).isEqualTo(-1);
      assertThat(only().seen).hasValue(1);
    }
  }

  @Test
  void stalledConnectionIsNotDecodedUntilResumed() throws IOException {
    try (Socket client = connect(requestMemory())) {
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
    try (Socket client = connect(new RequestMemoryLimit(10_000, 1L << 30, pool))) {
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
  void waitingConnectionsAreAcceptedInOnePass() throws IOException {
    List<Socket> clients = new CopyOnWriteArrayList<>(List.of(connect(requestMemory())));
    await().until(() -> sessions.size() == 1);
    ConnectionLoop loop = only().connection.loop();
    List<Integer> counts = new CopyOnWriteArrayList<>();
    Runnable countInEachPass =
        new Runnable() {
          @Override
          public void run() {
            counts.add(sessions.size());
            if (sessions.size() < clients.size()) {
              loop.schedule(this, 1);
            }
          }
        };
    loop.execute(() -> {
      for (int i = 0; i < BatchedAccepts.MAX_PER_PASS; i++) {
        assertThatCode(() -> clients.add(new Socket(InetAddress.getLoopbackAddress(), port())))
            .doesNotThrowAnyException();
      }
      countInEachPass.run();
    });

    await().until(() -> counts.contains(1 + BatchedAccepts.MAX_PER_PASS));
    assertThat(counts).containsOnly(1, 1 + BatchedAccepts.MAX_PER_PASS);
    for (Socket client : clients) {
      client.close();
    }
  }

  @Test
  void pipelineWaitsInItsSocketBeyondTheWindow() throws IOException {
    try (Socket client = connect(requestMemory())) {
      sendAsync(client, "HOLD\r\n".repeat(PipelineWindow.MAX_TOTAL + 100));
      await().until(() -> !sessions.isEmpty() && only().seen.get() >= PipelineWindow.MAX_TOTAL);
      tick(20);
      assertThat(only().seen).hasValue(PipelineWindow.MAX_TOTAL);

      only().release();
      await().until(() -> only().seen.get() == PipelineWindow.MAX_TOTAL + 100);
    }
  }

  @Test
  void shortPipelineOfAClientThatClosesAtOnceIgnoresTheWindow() throws IOException {
    try (Socket client = connect(requestMemory())) {
      send(client, "HOLD\r\n".repeat(PipelineWindow.MAX_TOTAL + 1000));
    }
    await()
        .until(() -> !sessions.isEmpty() && only().seen.get() == PipelineWindow.MAX_TOTAL + 1000);
  }

  @ParameterizedTest
  @CsvSource({"HOLD, true, true", "HOLD, false, true", "PING, false, false"})
  void clientThatClosesAfterWaitingHasGivenUp(String command, boolean resets, boolean gaveUp)
      throws IOException {
    try (Socket client = connect(requestMemory())) {
      client.setSoLinger(resets, 0);
      send(client, command + "\r\n");
      await().until(() -> !sessions.isEmpty() && only().seen.get() == 1);
      tick(3);
    }
    await().until(() -> only().inputEnded || only().closed);
    assertThat(only().gaveUp).isEqualTo(gaveUp);
  }

  @Test
  void clientThatClosesAfterItsLastRequestHasNotGivenUp() throws IOException {
    try (Socket client = connect(requestMemory())) {
      send(client, "HOLD\r\n");
      await().until(() -> !sessions.isEmpty() && only().seen.get() == 1);
      tick(3);
      CompletableFuture.runAsync(
              () -> { // No tick may run between the two.
                send(client, "HOLD\r\n");
                assertThatCode(client::shutdownOutput).doesNotThrowAnyException();
              },
              only().connection.loop()::execute)
          .join();
      await().until(() -> only().inputEnded);
      assertThat(only().gaveUp).isFalse();
    }
  }

  @Test
  void largeRequestWaitsForMemoryWhileSmallOnesAreServed() throws IOException {
    try (Socket hog = connectToSmallPool();
        Socket waiter = connectAgain();
        Socket other = connectAgain()) {
      send(hog, "*2\r\n$4\r\nHOLD\r\n" + bulk(800_000));
      await().until(() -> only().seen.get() == 1);
      sendAsync(waiter, "*2\r\n$4\r\nECHO\r\n" + bulk(800_000));
      await().until(() -> pool.waiters(MemoryUse.LARGE_REQUESTS) == 1);

      send(other, "ECHO a\r\n*2\r\n$4\r\nECHO\r\n" + bulk(30_000));
      expect(other, "$1\r\na\r\n" + bulk(30_000));
      assertThat(sessions.get(1).seen).hasValue(0);

      only().release();
      expect(waiter, bulk(800_000));
    }
    await().until(() -> pool.reservedBytes() == 0);
  }

  @Test
  void connectionsWithoutMemoryReadLittleAndShortRequestsAreServed() throws IOException {
    List<Socket> clients = new ArrayList<>(List.of(connectToSmallPool()));
    Reservation others = pool.open(MemoryUse.APPLYING);
    others.add(3 << 20);
    for (int i = 0; i < 20; i++) {
      clients.add(connectAgain());
      sendAsync(clients.getLast(), "*2\r\n$4\r\nECHO\r\n" + bulk(60_000));
    }
    await().until(() -> pool.waiters(MemoryUse.REQUESTS) == 20);
    // After a second, a stopped connection reads once more to see whether its client has closed.
    int ticks = sessions.getLast().ticks.get();
    await().until(() -> sessions.getLast().ticks.get() > ticks + 15);
    assertThat(sessions)
        .allMatch(each -> each.connection.bytesIn() <= 2 * ConnectionMemory.OWN_BYTES);
    send(clients.getFirst(), "ECHO a\r\nECHO b\r\nECHO c\r\n");
    expect(clients.getFirst(), "$1\r\na\r\n$1\r\nb\r\n$1\r\nc\r\n");

    others.close();
    clients.removeFirst().close();
    for (Socket client : clients) {
      expect(client, bulk(60_000));
      client.close();
    }
  }

  @Test
  void halfClosedSocketsDoNotFillTheHeapWhileTheyWait() throws IOException {
    List<Socket> clients = new ArrayList<>(List.of(connectToSmallPool()));
    pool.open(MemoryUse.APPLYING).add(3 << 20);
    for (int i = 0; i < 100; i++) {
      clients.add(connectAgain());
      send(clients.getLast(), "*2\r\n$4\r\nECHO\r\n" + bulk(30_000));
      clients.getLast().shutdownOutput();
    }

    await()
        .until(() ->
            sessions.stream().filter(each -> each.closed || each.inputEnded).count() == 100
                || transport != SocketTransport.EPOLL);

    assertThat(pool.reservedBytes(MemoryUse.PIPELINES)).isLessThan(500_000);
    for (Socket client : clients) {
      client.close();
    }
  }

  @Test
  void idleClientIsAskedForTheMemoryThatOthersWaitFor() throws IOException {
    try (Socket idle = connectToSmallPool();
        Socket waiter = connectAgain()) {
      send(idle, "*2\r\n$4\r\nKEEP\r\n" + bulk(800_000));
      await().until(() -> only().seen.get() == 1);
      tick(100);
      assertThat(pool.reservedBytes(MemoryUse.LARGE_REQUESTS)).isPositive();

      sendAsync(waiter, "*2\r\n$4\r\nECHO\r\n" + bulk(800_000));
      tickUntil(() -> sessions.get(1).seen.get() == 1);

      expect(waiter, bulk(800_000));
    }
  }

  @Test
  void youngestOfTheHoldersThatAllWaitIsRefused() throws IOException {
    try (Socket oldest = connectToSmallPool();
        Socket youngest = connectAgain()) {
      send(oldest, "*3\r\n$4\r\nECHO\r\n" + bulk(450_000));
      send(youngest, "*3\r\n$4\r\nECHO\r\n" + bulk(450_000));
      await().until(() -> pool.reservedBytes(MemoryUse.LARGE_REQUESTS) > 800_000);
      sendAsync(oldest, bulk(450_000));
      await().until(() -> pool.waiters(MemoryUse.LARGE_REQUESTS) == 1);
      sendAsync(youngest, bulk(450_000));

      expect(youngest, "-ERR OVERLOADED\r\n");
      expect(oldest, bulk(450_000));
    }
  }

  @Test
  void clientThatDeclaresALengthAndStallsLosesItsMemory() throws IOException {
    try (Socket stalled = connectToSmallPool();
        Socket waiter = connectAgain()) {
      send(stalled, "*2\r\n$4\r\nECHO\r\n$800000\r\n");
      await().until(() -> pool.reservedBytes(MemoryUse.LARGE_REQUESTS) > 0);
      sendAsync(waiter, "*2\r\n$4\r\nECHO\r\n" + bulk(800_000));
      tickUntil(() -> sessions.get(1).seen.get() == 1);

      expect(waiter, bulk(800_000));
      send(stalled, "x".repeat(800_000) + "\r\nECHO a\r\n");
      expect(stalled, "-ERR OVERLOADED\r\n$1\r\na\r\n");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void requestThatGetsNoMemoryInTimeIsDropped(boolean isInline) throws IOException {
    try (Socket client = connectToSmallPool()) {
      pool.open(MemoryUse.APPLYING).add(3 << 20);
      String start = isInline ? "ECHO " : "*2\r\n$4\r\nECHO\r\n$50000\r\n";
      sendAsync(client, start + "*".repeat(50_000) + "\r\nECHO a\r\n");
      tickUntil(() -> only().seen.get() == 1);

      expect(client, "-ERR OVERLOADED\r\n$1\r\na\r\n");
    }
  }

  @Test
  void requestAboveThePoolIsDroppedAndOneBelowItIsServedAlone() throws IOException {
    try (Socket client = connectToSmallPool()) {
      String start = "*2\r\n$4\r\nECHO\r\n";
      sendAsync(client, start + bulk(4 << 20) + start + bulk(2 << 20));

      expect(client, "-ERR OUT_OF_MEMORY\r\n" + bulk(2 << 20));
    }
  }

  @Test
  void clientThatStopsReadingGetsBackpressure() throws Exception {
    String value = "v".repeat(1 << 20);
    try (Socket client = connect(requestMemory())) {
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
    pool.resize(180 << 20);
    replies.addBuffered(59 << 20);
    RequestMemoryLimit memory = requestMemory();
    try (Socket client = connect(memory)) {
      assertThat(writePipeline(client, "")).succeedsWithin(TestTimeouts.WAIT);
      assertThat(memory.readAheadHeldBytes()).isPositive();
      assertThat(pool.isFull(MemoryUse.REQUESTS)).isFalse();

      expectPipeline(client);
      assertThat(memory.readAheadHeldBytes()).isZero();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"BLOCK", "STALL"})
  void pipelineBehindAWaitingCommandCanBeWritten(String command) throws IOException {
    try (Socket client = connect(requestMemory())) {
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
      pool.resize(3 << 20);
    } else {
      replies.addBuffered(pool.limitBytes(MemoryUse.REPLIES));
      sockets.setQueryBufferBytes(1 << 20);
    }
    RequestMemoryLimit memory = requestMemory();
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
    pool.resize(3 << 20);
    RequestMemoryLimit memory = requestMemory();
    try (Socket client = connect(memory)) {
      var unused = writePipeline(client, "STALL a\r\n");
      tickUntil(() -> pool.reservedBytes(MemoryUse.PIPELINES) >= 3 << 16);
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
    pool.resize(300_000);
    RequestMemoryLimit requestMemory = requestMemory();
    String value = "v".repeat(1000);
    try (Socket client = connect(requestMemory)) {
      String requests = "BLOCK a\r\n" + ("ECHO " + value + "\r\n").repeat(1000);
      Thread writer = Thread.ofVirtual().start(() -> send(client, requests));
      await().until(() -> requestMemory.heldBytes() >= 50_000);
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
    tls = new NodeTls(NodeConfig.parse("n1.yaml", yaml), new MemoryPool(1 << 30)).clients();
    SSLSocketFactory sockets = authority.client("node", authority).getSocketFactory();
    try (Socket plain = connect(requestMemory());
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
    try (Socket client = connect(requestMemory())) {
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
    try (Socket client = connect(requestMemory())) {
      send(client, "ECHO a\r\n");
      expect(client, "$1\r\na\r\n");
      NettyConnection connection = (NettyConnection) only().connection;
      await().until(() -> only().ticks.get() > 1);
      assertThat(connection.socket().config().getOption(ChannelOption.SO_KEEPALIVE)).isFalse();
    }
  }

  @Test
  void portInUseIsReported() throws IOException {
    try (Socket client = connect(requestMemory())) {
      assertThat(client.isConnected()).isTrue();
      InetSocketAddress taken = new InetSocketAddress(InetAddress.getLoopbackAddress(), port());
      assertThatThrownBy(
              () -> RespServer.start(options(taken, requestMemory()), transport, Echo::new))
          .isInstanceOf(IOException.class)
          .hasMessageContaining("cannot listen for clients on")
          .hasMessageContaining(String.valueOf(port()));
    }
  }

  private RequestMemoryLimit requestMemory() {
    return RequestMemoryLimit.of(new HeapPlan(1L << 30, pool));
  }

  private Socket connectAgain() throws IOException {
    int count = sessions.size();
    Socket client = new Socket(InetAddress.getLoopbackAddress(), port());
    client.setSoTimeout(TIMEOUT_MILLIS);
    await().until(() -> sessions.size() > count);
    return client;
  }

  /** Connects to a server whose uses each get about 1 MiB. */
  private Socket connectToSmallPool() throws IOException {
    pool.resize(3 << 20);
    Socket client = connect(requestMemory());
    await().until(() -> sessions.size() == 1);
    return client;
  }

  private static String bulk(int length) {
    return "$" + length + "\r\n" + "x".repeat(length) + "\r\n";
  }

  private static void sendAsync(Socket client, String bytes) {
    Thread.ofVirtual().start(() -> send(client, bytes));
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
        address,
        1,
        RequestLimits.DEFAULTS,
        requestMemory,
        replies,
        true,
        sockets,
        tls,
        TestDescriptors.ample().clients());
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
