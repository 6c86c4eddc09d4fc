package io.flotilla.node.tls;

import io.flotilla.node.config.TlsMode;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.work.WorkQueue;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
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
 *
 * @param reservations opens the memory of a socket that is not admitted yet
 */
record TlsPort(
    TlsMode mode,
    TlsRejections rejections,
    EngineFactory engines,
    WorkQueue handshakes,
    Supplier<Reservation> reservations)
    implements PortTls {
  /** The state of a socket and of its protocol's handlers. */
  static final long SOCKET_BYTES = 5 << 10;

  /** What a handshake adds: the engine, its keys and the transcript. */
  static final long HANDSHAKE_BYTES = 24 << 10;

  /** First byte of a TLS handshake record (RFC 8446, 5.1). */
  private static final int HANDSHAKE = 22;

  /** Creates the engine for one side of a connection, using the latest certificates. */
  interface EngineFactory {
    SSLEngine create(boolean clientMode);
  }

  @Override
  public void accepted(Channel socket, Runnable admitted) {
    Reservation memory = reservations.get();
    if (reserve(socket, memory, SOCKET_BYTES)) {
      socket.pipeline().addFirst(new TlsDetector(admitted, memory));
    }
  }

  /** Rejects the connection if there is no memory. */
  private boolean reserve(Channel socket, Reservation memory, long bytes) {
    boolean isReserved = memory.tryAdd(bytes);
    if (!isReserved) {
      rejections.reject(socket, "there is no memory for more handshakes");
    }
    return isReserved;
  }

  @Override
  public void connecting(Channel socket) {
    if (mode != TlsMode.ACCEPTED) {
      startHandshake(socket.pipeline(), true);
    }
  }

  private void startHandshake(ChannelPipeline pipeline, boolean clientMode) {
    HandshakeTimeout.install(pipeline, new TlsHandler(engines.create(clientMode), handshakes));
  }

  /** Stays in a socket's pipeline until the connection is admitted. */
  private final class TlsDetector extends ChannelInboundHandlerAdapter {
    private final Runnable admitted;
    private final Reservation memory;
    private @Nullable Future<?> firstByteTimeout;
    private boolean encrypted;
    private boolean failed;

    TlsDetector(Runnable admitted, Reservation memory) {
      this.admitted = admitted;
      this.memory = memory;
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
      memory.close();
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
        if (reserve(ctx.channel(), memory, HANDSHAKE_BYTES)) {
          startHandshake(ctx.pipeline(), false);
          ctx.pipeline().fireChannelRead(bytes);
        } else {
          bytes.release();
        }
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
