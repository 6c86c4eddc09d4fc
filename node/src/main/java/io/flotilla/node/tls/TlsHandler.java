package io.flotilla.node.tls;

import io.flotilla.node.work.WorkQueue;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import java.nio.channels.ClosedChannelException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Netty's TLS handler, with the computations of its handshake in a {@link WorkQueue}. They take
 * milliseconds, and the event loop also carries heartbeats.
 *
 * <p>Invariant: the loop does not call the engine while a step is queued or running, because a step
 * holds the engine's lock. A connection that ends meanwhile bypasses Netty's handler, and its step
 * leaves the queue. Confined to the loop.
 */
final class TlsHandler extends SslHandler {
  /** Netty buffers all input during a step, so the socket is not read beyond this. */
  static final int MAX_BUFFERED_BYTES = 16 << 10;

  private final WorkQueue queue;
  private final Steps steps;
  private @Nullable Future<?> step;
  private boolean hasBegun;
  private boolean isPaused;

  /** Lets the handler pass its own method to the constructor of its superclass. */
  private static final class Steps implements Executor {
    Executor target = Runnable::run;

    @Override
    public void execute(Runnable resume) {
      target.execute(resume);
    }
  }

  TlsHandler(SSLEngine engine, WorkQueue queue) {
    this(engine, queue, new Steps());
  }

  private TlsHandler(SSLEngine engine, WorkQueue queue, Steps steps) {
    super(engine, steps);
    this.queue = queue;
    this.steps = steps;
    hasBegun = engine.getUseClientMode(); // This node's own connections are never rejected.
  }

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) throws Exception {
    steps.target = resume -> start(ctx, resume);
    super.handlerAdded(ctx);
  }

  /**
   * Netty's task continues the handshake, after it has run what the engine still has to compute.
   */
  private void start(ChannelHandlerContext ctx, Runnable resume) {
    if (handshakeFuture().isSuccess()) {
      var unused = ctx.close(); // A renegotiation. Key updates and tickets need no task.
      return;
    }
    Runnable computation = engine().getDelegatedTask();
    Supplier<Boolean> work =
        () -> {
          computation.run();
          return true;
        };
    CompletableFuture<?> started = hasBegun ? queue.submitContinuation(work) : queue.submit(work);
    hasBegun = true;
    step = started;
    var unused =
        started.whenCompleteAsync((done, failure) -> finish(ctx, resume, failure), ctx.executor());
  }

  private void finish(ChannelHandlerContext ctx, Runnable resume, @Nullable Throwable failure) {
    if (!ctx.channel().isActive()) {
      return;
    }
    if (failure != null) {
      fail(
          ctx,
          failure instanceof RejectedExecutionException
              ? new SSLException("too many handshakes are waiting")
              : failure);
      var unused = ctx.close();
      return;
    }
    step = null;
    if (isPaused) {
      isPaused = false;
      ctx.channel().config().setAutoRead(true);
    }
    resume.run();
  }

  private void fail(ChannelHandlerContext ctx, Throwable cause) {
    if (!handshakeFuture().isDone()) {
      ctx.fireUserEventTriggered(new SslHandshakeCompletionEvent(cause));
    }
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) throws Exception {
    super.channelRead(ctx, message);
    if (step != null
        && actualReadableBytes() > MAX_BUFFERED_BYTES
        && ctx.channel().config().isAutoRead()) {
      isPaused = true;
      ctx.channel().config().setAutoRead(false);
    }
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext ctx) throws Exception {
    if (!isPaused) { // During a handshake, Netty would request the next read.
      super.channelReadComplete(ctx);
    }
  }

  @Override
  public void close(ChannelHandlerContext ctx, ChannelPromise promise) throws Exception {
    if (step == null) {
      super.close(ctx, promise);
    } else {
      var unused = ctx.close(promise);
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) throws Exception {
    if (step == null) {
      super.channelInactive(ctx);
    } else {
      var unused = queue.drop(step);
      fail(ctx, new ClosedChannelException());
      ctx.fireChannelInactive();
    }
  }
}
