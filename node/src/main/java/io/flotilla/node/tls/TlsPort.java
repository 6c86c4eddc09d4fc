package io.flotilla.node.tls;

import io.flotilla.node.config.TlsMode;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;

/**
 * A port that uses TLS and may also accept plaintext.
 *
 * <pre>
 *   first byte ─ 22 ───▶ handshake ─ done ───▶ admitted
 *       │                    └────── failed ─▶ closed
 *       └─ other byte, or timeout ───────────▶ admitted; closed if TLS is required
 * </pre>
 *
 * <p>No RESP request, peer handshake or HTTP/2 preface starts with that byte.
 */
record TlsPort(TlsMode mode, TlsRejections rejections, EngineFactory engines) implements PortTls {
  /** First byte of a TLS handshake record (RFC 8446, 5.1). */
  private static final int HANDSHAKE = 22;

  /** Creates the engine for one side of a connection, using the latest certificates. */
  interface EngineFactory {
    SSLEngine create(boolean clientMode);
  }

  @Override
  public void accepted(Channel socket, Runnable admitted) {
    socket.pipeline().addFirst(new TlsDetector(admitted));
  }

  @Override
  public void connecting(Channel socket) {
    if (mode != TlsMode.ACCEPTED) {
      startHandshake(socket.pipeline(), true);
    }
  }

  /**
   * Signatures take milliseconds, so they run off the event loop, which also carries heartbeats.
   */
  private void startHandshake(ChannelPipeline pipeline, boolean clientMode) {
    HandshakeTimeout.install(
        pipeline, new SslHandler(engines.create(clientMode), Thread::startVirtualThread));
  }

  /** Stays in a socket's pipeline until the connection is admitted. */
  private final class TlsDetector extends ChannelInboundHandlerAdapter {
    private final Runnable admitted;
    private @Nullable Future<?> firstByteTimeout;
    private boolean encrypted;
    private boolean failed;

    TlsDetector(Runnable admitted) {
      this.admitted = admitted;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
      // A plaintext client may idle in a pool, and must be counted eventually.
      firstByteTimeout =
          ctx.executor()
              .schedule(
                  () -> handlePlaintext(ctx, "the remote side sent nothing"),
                  HandshakeTimeout.IDLE.toNanos(),
                  TimeUnit.NANOSECONDS);
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
      cancelTimeout();
    }

    private void cancelTimeout() {
      if (firstByteTimeout != null) {
        firstByteTimeout.cancel(false);
      }
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
      ByteBuf bytes = (ByteBuf) message;
      cancelTimeout();
      if (!encrypted && bytes.getByte(bytes.readerIndex()) == HANDSHAKE) {
        encrypted = true;
        startHandshake(ctx.pipeline(), false);
        ctx.pipeline().fireChannelRead(bytes);
      } else if (!encrypted && handlePlaintext(ctx, "the remote side sent plaintext")) {
        ctx.pipeline().fireChannelRead(bytes);
      } else {
        bytes.release();
      }
    }

    /** Handles a plaintext connection; returns whether it was admitted. */
    private boolean handlePlaintext(ChannelHandlerContext ctx, String observed) {
      if (mode == TlsMode.REQUIRED) {
        rejections.reject(ctx.channel(), "TLS is required, but " + observed);
        return false;
      }
      admit(ctx);
      return true;
    }

    private void admit(ChannelHandlerContext ctx) {
      admitted.run();
      ctx.fireChannelActive();
      ctx.pipeline().remove(this);
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
      if (event instanceof SslHandshakeCompletionEvent handshake) {
        if (handshake.isSuccess()) {
          admit(ctx);
        } else if (!failed) {
          failed = true;
          rejections.reject(ctx.channel(), HandshakeFailures.describe(handshake.cause()));
        }
      } else if (event instanceof ChannelInputShutdownEvent) {
        var unused = ctx.close();
      }
    }

    /** Handshake failures are reported through their event; other exceptions are broken sockets. */
    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      var unused = ctx.close();
    }
  }
}
