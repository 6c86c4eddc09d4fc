package io.flotilla.node.peer;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.flotilla.node.descriptors.TestDescriptors;
import io.flotilla.node.resp.EventLoops;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.HandshakeTimeout;
import io.flotilla.node.tls.PortTls;
import io.flotilla.statemachine.ids.NodeId;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.ssl.SslHandler;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

final class FrameChannelTest {
  private static final class Link extends FrameChannel {
    final List<String> errors = new ArrayList<>();

    Link(PeerMesh mesh) {
      super(mesh);
    }

    @Override
    void opened() {}

    @Override
    void received(int kind, ByteBuffer body) {}

    @Override
    void closed() {}

    @Override
    void tick(long nowNanos) {}

    @Override
    void onError(String reason) {
      errors.add(reason);
    }
  }

  /** It must not interrupt a TLS handshake on a slow host. */
  @Test
  void shortReadTimeoutStartsAfterTheHandshake() throws Exception {
    try (EventLoops loops = new EventLoops(1);
        PeerMesh mesh = startMesh(loops)) {
      SSLEngine engine = SSLContext.getDefault().createSSLEngine();
      engine.setUseClientMode(true);
      Link link = new Link(mesh);
      long beforeOpen = System.nanoTime();
      EmbeddedChannel channel = new EmbeddedChannel(new SslHandler(engine), link);
      long afterOpen = System.nanoTime();

      assertThat(link.readTimedOut(beforeOpen + HandshakeTimeout.IDLE.toNanos())).isFalse();
      assertThat(link.readTimedOut(afterOpen + HandshakeTimeout.IDLE.toNanos() + 1)).isTrue();
      link.handshakeCompleted();
      assertThat(link.readTimedOut(afterOpen + PeerMesh.READ_TIMEOUT_NANOS + 1)).isTrue();

      channel.pipeline().fireChannelInactive();
      assertThat(link.errors)
          .containsExactly("TLS handshake failed: the connection was closed before it completed");
      channel.releaseOutbound();
    }
  }

  @Test
  void failedWritesOfAnInboundConnectionAreLoggedOnce() throws Exception {
    ListAppender<ILoggingEvent> logged = new ListAppender<>();
    Logger logger = (Logger) LoggerFactory.getLogger(InboundPeer.class);
    Level level = logger.getLevel();
    logger.setLevel(Level.INFO);
    logged.start();
    logger.addAppender(logged);
    try (EventLoops loops = new EventLoops(1);
        PeerMesh mesh = startMesh(loops)) {
      InboundPeer peer = new InboundPeer(mesh, InetSocketAddress.createUnresolved("failing", 1));
      EmbeddedChannel channel = new EmbeddedChannel(peer);
      for (int i = 0; i < 10; i++) {
        peer.write(FrameKind.PONG, new byte[0]);
      }
      channel.unsafe().close(channel.newPromise());

      assertThat(logged.list)
          .filteredOn(event -> event.getFormattedMessage().contains("failing"))
          .hasSize(1);
    } finally {
      logger.detachAppender(logged);
      logger.setLevel(level);
    }
  }

  private static PeerMesh startMesh(EventLoops loops) throws Exception {
    return PeerMesh.start(
        () -> "cluster",
        new NodeId("1".repeat(40)),
        1,
        new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
        loops,
        PeerMesh.FRAME_BYTES_MAX,
        0,
        PortTls.PLAIN,
        ClusterSecret.NONE,
        HistoryCheck.NONE,
        TestDescriptors.ample().peer());
  }
}
