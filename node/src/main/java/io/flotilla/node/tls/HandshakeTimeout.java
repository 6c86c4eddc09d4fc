package io.flotilla.node.tls;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.handler.ssl.SslHandshakeTimeoutException;
import io.netty.handler.timeout.IdleStateEvent;
import io.netty.handler.timeout.IdleStateHandler;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Fails a TLS handshake that has stopped making progress.
 *
 * <p>On an overloaded host a handshake can take many seconds. A short, fixed timeout would discard
 * that work, and the retries would add to the load. Every read and write therefore restarts the
 * timeout.
 */
public final class HandshakeTimeout extends IdleStateHandler {
  /** Enough for a JVM that has just started to compute one step with 2% of a core. */
  public static final Duration IDLE = Duration.ofSeconds(30);

  /** Keeps a remote side that sends one byte at a time from holding a socket forever. */
  static final Duration TOTAL = Duration.ofMinutes(2);

  private HandshakeTimeout() {
    super(0, 0, IDLE.toNanos(), TimeUnit.NANOSECONDS);
  }

  /** Adds the TLS handler next to the socket, with a timeout that is removed on success. */
  static void install(ChannelPipeline pipeline, SslHandler tls) {
    HandshakeTimeout timeout = new HandshakeTimeout();
    tls.setHandshakeTimeoutMillis(TOTAL.toMillis());
    pipeline.addFirst(timeout, tls);
    var unused =
        tls.handshakeFuture()
            .addListener(handshake -> {
              if (handshake.isSuccess() && pipeline.context(timeout) != null) {
                pipeline.remove(timeout);
              }
            });
  }

  @Override
  protected void channelIdle(ChannelHandlerContext ctx, IdleStateEvent event) {
    ctx.fireUserEventTriggered(
        new SslHandshakeCompletionEvent(
            new SslHandshakeTimeoutException("no progress for " + IDLE.toSeconds() + " s")));
    var unused = ctx.close();
  }
}
