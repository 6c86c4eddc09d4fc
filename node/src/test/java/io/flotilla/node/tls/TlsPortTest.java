package io.flotilla.node.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.config.TlsMode;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.work.WorkQueue;
import io.flotilla.testing.TestTimeouts;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.ssl.SslHandler;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A burst of handshakes costs bounded time and memory, and never blocks the event loop. */
final class TlsPortTest {
  private static final int CAPACITY = 3;

  private final MemoryPool pool = new MemoryPool(16 << 20);
  private final TlsRejections rejections = new TlsRejections();
  private final Queue<Runnable> workers = new ArrayDeque<>();
  private final WorkQueue queue = new WorkQueue(1, CAPACITY, workers::add, () -> 0);
  private final List<Connection> admitted = new ArrayList<>();
  private final AtomicInteger computedHellos = new AtomicInteger();

  /** Runs while the server's engine computes its response to a ClientHello. */
  private Runnable duringHello = () -> {};

  private SSLContext context;
  private TlsPort port;

  /** Both ends of a connection whose client has sent its ClientHello. */
  private final class Connection {
    final EmbeddedChannel server = new EmbeddedChannel();
    final EmbeddedChannel client;
    final SslHandler clientTls;

    Connection(String protocol) {
      SSLEngine engine = context.createSSLEngine();
      engine.setUseClientMode(true);
      engine.setEnabledProtocols(new String[] {protocol});
      var parameters = engine.getSSLParameters();
      parameters.setApplicationProtocols(new String[] {"test"});
      engine.setSSLParameters(parameters);
      clientTls = new SslHandler(engine);
      client = new EmbeddedChannel(clientTls);
      port.accepted(server, () -> admitted.add(this));
      transfer(client, server);
    }

    Connection() {
      this("TLSv1.3");
    }

    void exchange() {
      transfer(server, client);
      transfer(client, server);
    }

    void complete() {
      for (int step = 0; step < 5; step++) {
        compute();
        exchange();
      }
    }
  }

  @BeforeEach
  void createPort(@TempDir Path directory) throws Exception {
    Authority ca = new Authority(directory).issue("node");
    context = ca.client("node", ca);
    port =
        new TlsPort(
            TlsMode.REQUIRED,
            rejections,
            this::newServerEngine,
            queue,
            () -> pool.open(MemoryUse.HANDSHAKES));
  }

  private SSLEngine newServerEngine(boolean clientMode) {
    SSLEngine engine = context.createSSLEngine();
    engine.setUseClientMode(clientMode);
    engine.setNeedClientAuth(true); // Its verification is a second step.
    engine.setHandshakeApplicationProtocolSelector((ignored, offered) -> {
      computedHellos.incrementAndGet();
      duringHello.run();
      return "test";
    });
    return engine;
  }

  private static void transfer(EmbeddedChannel from, EmbeddedChannel to) {
    from.runPendingTasks();
    for (ByteBuf bytes = from.readOutbound(); bytes != null; bytes = from.readOutbound()) {
      if (to.isActive() && bytes.isReadable()) {
        to.pipeline().fireChannelRead(bytes).fireChannelReadComplete();
      } else {
        bytes.release();
      }
    }
    to.runPendingTasks();
  }

  private void compute() {
    while (!workers.isEmpty()) {
      workers.remove().run();
    }
  }

  @Test
  void handshakeOfAClosedConnectionIsNotComputed() {
    Connection gone = new Connection();
    Connection waiting = new Connection();
    var unused = gone.server.close();
    waiting.complete();

    assertThat(admitted).containsExactly(waiting);
    assertThat(computedHellos).hasValue(1);
    assertThat(rejections.count()).isEqualTo(1);
    assertThat(pool.reservedBytes()).isZero();
  }

  @Test
  void fullQueueClosesItsOldestConnection() {
    List<Connection> all = Stream.generate(Connection::new).limit(CAPACITY + 1).toList();
    all.forEach(Connection::complete);

    assertThat(all.getFirst().server.isActive()).isFalse();
    assertThat(admitted).isEqualTo(all.subList(1, all.size()));
    assertThat(computedHellos).hasValue(CAPACITY);
    assertThat(rejections.count()).isEqualTo(1);
  }

  @Test
  void begunHandshakeSurvivesABurst() {
    Connection begun = new Connection();
    compute();
    begun.exchange();
    Stream.generate(Connection::new).limit(2 * CAPACITY).forEach(Connection::exchange);
    begun.complete();

    assertThat(admitted).containsExactly(begun);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void loopDoesNotWaitForARunningStep(boolean isClosedByNode) throws Exception {
    Semaphore proceed = new Semaphore(0);
    duringHello = proceed::acquireUninterruptibly;
    EmbeddedChannel server = new Connection().server;
    Thread worker = Thread.ofPlatform().start(workers.remove());
    try {
      await().until(proceed::hasQueuedThreads);
      Assertions.assertTimeoutPreemptively(
          TestTimeouts.WAIT,
          () -> {
            if (isClosedByNode) {
              var unused = server.close();
            } else {
              server.unsafe().close(server.voidPromise());
            }
            server.runPendingTasks();
          });
    } finally {
      proceed.release();
      worker.join();
    }
    server.runPendingTasks();

    assertThat(admitted).isEmpty();
    assertThat(pool.reservedBytes()).isZero();
  }

  @Test
  void connectionWithoutMemoryIsRejected() {
    Connection first = new Connection();
    assertThat(pool.reservedBytes()).isEqualTo(TlsPort.SOCKET_BYTES + TlsPort.HANDSHAKE_BYTES);
    try (var others = pool.open(MemoryUse.HANDSHAKES)) {
      others.add(pool.remainingBytes(MemoryUse.HANDSHAKES) - TlsPort.SOCKET_BYTES - 100);
      assertThat(new Connection().server.isActive()).as("at its first byte").isFalse();
      others.add(TlsPort.SOCKET_BYTES);
      assertThat(new Connection().server.isActive()).as("when it is accepted").isFalse();
    }
    first.complete();

    assertThat(admitted).containsExactly(first);
    assertThat(rejections.count()).isEqualTo(2);
    assertThat(pool.reservedBytes()).isZero();
  }

  @Test
  void inputBehindAQueuedStepStaysInTheSocket() {
    Connection connection = new Connection();
    compute();
    int bytes = 2 * TlsHandler.MAX_BUFFERED_BYTES;
    var unused = connection.client.writeAndFlush(Unpooled.wrappedBuffer(new byte[bytes]));
    connection.exchange();
    assertThat(connection.server.config().isAutoRead()).isFalse();

    connection.complete();
    assertThat(connection.server.config().isAutoRead()).isTrue();
    assertThat(receivedBytes(connection)).isEqualTo(bytes);
  }

  @Test
  void keyUpdateDoesNotQueue() throws Exception {
    Connection connection = new Connection();
    connection.complete();
    connection.clientTls.engine().beginHandshake();
    var unused = connection.client.writeAndFlush(Unpooled.wrappedBuffer(new byte[7]));
    connection.exchange();

    assertThat(workers).isEmpty();
    assertThat(receivedBytes(connection)).isEqualTo(7);
  }

  @Test
  void renegotiationClosesTheConnection() {
    Connection connection = new Connection("TLSv1.2");
    connection.complete();
    assertThat(admitted).containsExactly(connection);
    var unused = connection.clientTls.renegotiate();
    connection.complete();

    assertThat(connection.server.isActive()).isFalse();
    assertThat(computedHellos).hasValue(1);
  }

  private static int receivedBytes(Connection connection) {
    int total = 0;
    for (Object each : connection.server.inboundMessages()) {
      total += ((ByteBuf) each).readableBytes();
    }
    connection.server.releaseInbound();
    return total;
  }
}
