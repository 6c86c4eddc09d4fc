package io.flotilla.node.peer;

import static org.assertj.core.api.Assertions.assertThat;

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

/** The short read timeout of a link must not interrupt a TLS handshake on a slow host. */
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

  @Test
  void shortReadTimeoutStartsAfterTheHandshake() throws Exception {
    try (EventLoops loops = new EventLoops(1);
        PeerMesh mesh =
            PeerMesh.start(
                () -> "cluster",
                new NodeId("1".repeat(40)),
                1,
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                loops,
                PeerMesh.FRAME_BYTES_MAX,
                0,
                PortTls.PLAIN,
                ClusterSecret.NONE,
                HistoryCheck.NONE)) {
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
}
