package io.flotilla.node.tls;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A slow handshake continues, and one that fails is reported with its reason. */
final class HandshakeTimeoutTest {
  private static final Duration ALMOST_IDLE = HandshakeTimeout.IDLE.minusSeconds(1);

  @TempDir Path directory;
  private Authority ca;
  private SSLContext context;

  /** One side of a connection, on a fake clock. */
  private static final class Side extends ChannelInboundHandlerAdapter {
    final EmbeddedChannel channel = new EmbeddedChannel();
    final List<String> outcomes = new ArrayList<>();

    Side(SSLContext context, boolean client) {
      SSLEngine engine = context.createSSLEngine();
      engine.setUseClientMode(client);
      channel.freezeTime();
      channel.pipeline().addLast(this);
      HandshakeTimeout.install(channel.pipeline(), new SslHandler(engine));
    }

    void advance(Duration time) {
      channel.advanceTimeBy(time.toNanos(), TimeUnit.NANOSECONDS);
      channel.runPendingTasks();
    }

    void sendTo(Side other) {
      for (Object bytes = channel.readOutbound(); bytes != null; bytes = channel.readOutbound()) {
        other.channel.pipeline().fireChannelRead(bytes).fireChannelReadComplete();
      }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
      if (event instanceof SslHandshakeCompletionEvent done) {
        outcomes.add(done.isSuccess() ? "ok" : HandshakeFailures.describe(done.cause()));
      }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable alsoReportedAsEvent) {}
  }

  @BeforeEach
  void issue() throws Exception {
    ca = new Authority(directory.resolve("ca")).issue("node");
    context = ca.client("node", ca);
  }

  @Test
  void slowHandshakeCompletesAndTheConnectionMayThenIdle() {
    Side client = new Side(context, true);
    Side server = new Side(context, false);
    for (int round = 0; round < 3; round++) {
      client.advance(ALMOST_IDLE);
      server.advance(ALMOST_IDLE);
      client.sendTo(server);
      server.sendTo(client);
    }
    client.advance(Duration.ofHours(1));
    server.advance(Duration.ofHours(1));

    assertThat(List.of(client, server))
        .allSatisfy(side -> assertThat(side.outcomes).containsExactly("ok"))
        .allMatch(side -> side.channel.isActive());
  }

  @Test
  void stalledHandshakeFails() {
    Side client = new Side(context, true);
    client.advance(HandshakeTimeout.IDLE);

    assertThat(client.outcomes).startsWith("TLS handshake failed: no progress for 30 s");
    assertThat(client.channel.isActive()).isFalse();
  }

  @Test
  void endlessHandshakeFails() {
    Side server = new Side(context, false);
    server.channel.writeInbound(Unpooled.wrappedBuffer(new byte[] {22, 3, 3, 1, 0}));
    for (int i = 0; i < HandshakeTimeout.TOTAL.dividedBy(ALMOST_IDLE); i++) {
      server.advance(ALMOST_IDLE);
      server.channel.writeInbound(Unpooled.wrappedBuffer(new byte[1]));
    }
    assertThat(server.outcomes).isEmpty();
    server.advance(ALMOST_IDLE);

    assertThat(server.outcomes.getFirst()).contains("timed out");
  }

  @Test
  void closedConnectionIsNamed() {
    Side server = new Side(context, false);
    server.channel.pipeline().fireChannelInactive();

    assertThat(server.outcomes)
        .containsExactly("TLS handshake failed: the connection was closed before it completed");
  }

  @Test
  void untrustedCertificateIsNamed() throws Exception {
    Side client = new Side(ca.client("node", new Authority(directory.resolve("other"))), true);
    Side server = new Side(context, false);
    client.sendTo(server);
    server.sendTo(client);
    client.sendTo(server);

    assertThat(client.outcomes.getFirst()).endsWith("is not signed by a trusted CA");
    assertThat(server.outcomes.getFirst()).contains("rejected this node's certificate");
  }
}
