package io.flotilla.node.tls;

import io.flotilla.node.config.TlsMode;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;

/**
 * A port that speaks TLS, and perhaps plain TCP beside it.
 *
 * <pre>
 *   first byte ─ 22 ───▶ handshake ─ done ───▶ admitted
 *       │                    └────── failed ─▶ closed
 *       └─ another, or none in time ─────────▶ admitted; closed where TLS is required
 * </pre>
 *
 * <p>No request of RESP, no greeting of a peer and no preface of HTTP/2 begins with that byte.
 */
record EncryptedPort(TlsMode mode, Rejections rejections, Engines engines) implements PortTls {
  /** Begins a handshake (RFC 8446, 5.1). */
  private static final int HANDSHAKE = 22;

  /**
   * A client of TLS speaks at once; a plain one may lie in a pool, and must be counted some time.
   */
  private static final long FIRST_BYTE_SECONDS = 10;

  /** Makes one end of a connection, by the newest certificates. */
  interface Engines {
    SSLEngine make(boolean connects);
  }

  @Override
  public void accepted(Channel socket, Runnable admitted) {
    socket.pipeline().addFirst(new Entrance(admitted));
  }

  @Override
  public void connecting(Channel socket) {
    if (mode != TlsMode.ACCEPTED) {
      socket.pipeline().addFirst(handler(true));
    }
  }

  /**
   * Signatures take milliseconds: they are made beside the loop, on which heartbeats travel too.
   */
  private SslHandler handler(boolean connects) {
    return new SslHandler(engines.make(connects), Thread::startVirtualThread);
  }

  /** Stands in a socket's pipeline until it is admitted. */
  private final class Entrance extends ChannelInboundHandlerAdapter {
    private final Runnable admitted;
    private @Nullable Future<?> silence;
    private boolean encrypted;

    Entrance(Runnable admitted) {
      this.admitted = admitted;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext here) {
      silence = here.executor().schedule(() -> plain(here), FIRST_BYTE_SECONDS, TimeUnit.SECONDS);
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext here) {
      endSilence();
    }

    private void endSilence() {
      if (silence != null) {
        silence.cancel(false);
      }
    }

    @Override
    public void channelRead(ChannelHandlerContext here, Object message) {
      ByteBuf bytes = (ByteBuf) message;
      endSilence();
      if (!encrypted && bytes.getByte(bytes.readerIndex()) == HANDSHAKE) {
        encrypted = true;
        here.pipeline().addFirst(handler(false)).fireChannelRead(bytes);
      } else if (!encrypted && plain(here)) {
        here.pipeline().fireChannelRead(bytes);
      } else {
        bytes.release();
      }
    }

    /** Whether it was admitted. */
    private boolean plain(ChannelHandlerContext here) {
      if (mode == TlsMode.REQUIRED) {
        rejections.reject(here.channel(), "it does not speak TLS");
        return false;
      }
      admit(here);
      return true;
    }

    private void admit(ChannelHandlerContext here) {
      admitted.run();
      here.fireChannelActive();
      here.pipeline().remove(this);
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext here, Object event) {
      if (event instanceof SslHandshakeCompletionEvent handshake) {
        if (handshake.isSuccess()) {
          admit(here);
        } else {
          rejections.reject(
              here.channel(), "its handshake failed: " + handshake.cause().getMessage());
        }
      } else if (event instanceof ChannelInputShutdownEvent) {
        var unused = here.close();
      }
    }

    /** A failed handshake is told by its event; the rest are sockets that broke. */
    @Override
    public void exceptionCaught(ChannelHandlerContext here, Throwable cause) {
      var unused = here.close();
    }
  }
}
