package io.flotilla.node.resp;

import io.flotilla.node.metrics.Sensitive;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.tls.PeerName;
import io.flotilla.node.work.WorkQueue;
import io.flotilla.statemachine.reply.Reply;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.DuplexChannel;
import io.netty.handler.ssl.SslHandler;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One client's socket: decodes requests for the handler, writes replies, and applies backpressure.
 *
 * <pre>
 *   socket ─ read ─▶ decoder ─▶ handler ─▶ … the node …
 *   socket ◀─ flush ─ output ◀─ reply ─ handler
 * </pre>
 *
 * <p>Requests are decoded only while {@link #mayDecode} holds: the session is not stalled, the
 * socket accepts replies, and the next request has passed {@link RequestAdmission}. While decoding
 * is paused the socket is not read either, so TCP flow control makes the client wait. The
 * exceptions are {@link #mayBufferInDecoder} and {@link ReadAhead}. Every event that could release
 * backpressure leads to {@link #pump}.
 */
final class NettyConnection extends ChannelInboundHandlerAdapter implements Connection {
  private static final Logger log = LoggerFactory.getLogger(NettyConnection.class);

  /**
   * How long a closed connection waits for the client to close too, so that no reset overtakes the
   * last reply.
   */
  private static final long LINGER_MILLIS = 1000;

  /** A connection has at most one task here, for which the request's memory is reserved. */
  private static final Executor HUGE_ALLOCATIONS =
      new WorkQueue("huge-argument", WorkQueue.halfOfCores(), 0).continuations();

  /**
   * How long a half-closed connection waits for its next reply: longer than any request can be in
   * flight. Whether the client is still there cannot be detected until something is sent.
   */
  private static final int HALF_CLOSE_TIMEOUT_TICKS = 60;

  /**
   * This much of a closed client's input waits for no other client, because its first replies make
   * the socket fail. Redis runs about as much.
   */
  private static final int LAST_INPUT_BYTES = 32 << 10;

  /** How much buffered input is decoded before the loop serves its other sockets. */
  private static final int CHUNKS_PER_PASS = (256 << 10) / ReadAhead.CHUNK_BYTES;

  /** Replies of up to this size may wait for a later one, to save a write call. */
  private static final int MAX_WAITING_BYTES = 4 << 10;

  /** Connection states. Transitions only go forward. */
  private enum State {
    /** Requests are decoded and replied to. */
    OPEN,
    /**
     * No more requests are decoded. The last replies are sent, the output is closed, and further
     * input is discarded.
     */
    CLOSING,
    /** The socket is closed and the handler has been notified. */
    CLOSED
  }

  private final NettyLoop loop;
  private final RequestMemoryLimit requestMemory;
  private final RequestAdmission admission;
  private final RequestDecoder decoder;
  private final ReplyMemoryLimit replies;
  private final ReadAhead readAhead;
  private @Nullable ConnectionHandler handler;
  private @Nullable Channel channel;
  private @Nullable PacedOutput output;

  private State state = State.OPEN;
  private boolean stalled;
  private boolean blocked;

  /** Whether the client has closed its sending side. */
  private boolean inputEnded;

  /** Ticks since the last input or reply. */
  private int quietTicks;

  private boolean pumping;
  private boolean decodingScheduled;
  private boolean pumpPosted;
  private boolean awaitsTurn;

  /** Whether to shut down the output once everything has been written to the socket. */
  private boolean closeWhenSent;

  /** Whether another thread is allocating the buffer for a huge argument. */
  private boolean growing;

  private long reads;
  private volatile long bytesIn;
  private volatile long inputBytes;

  NettyConnection(NettyLoop loop, RespServer.Options options) {
    this.loop = loop;
    this.requestMemory = options.requestMemory();
    this.replies = options.replies();
    this.readAhead = new ReadAhead(requestMemory, options.sockets());
    this.admission = new RequestAdmission(requestMemory, loop, this::onMemoryWaitEnded);
    this.decoder =
        new RequestDecoder(
            options.limits(), options.sockets(), admission::admits, options.authenticated());
  }

  /** Binds the connection to its socket and opens its session. */
  void open(Channel socket, RespServer.Sessions sessions) {
    channel = socket;
    admission.open(isEncrypted());
    output = new PacedOutput(socket, loop, replies, this::progressed);
    handler = sessions.open(this);
    loop.add(this);
    flush();
  }

  // Socket events.

  @Override
  @SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf bytes = (ByteBuf) message;
    try {
      if (state != State.OPEN) {
        return;
      }
      // Netty reads to the end of a half-closed socket, even if reading is turned off.
      if (!socket().config().isAutoRead()
          && !readAhead.isEmpty()
          && requestMemory.isInputOverdrawn()) {
        requestMemory.disconnections().increment();
        abort();
        return;
      }
      bytesIn += bytes.readableBytes();
      reads++;
      quietTicks = 0;
      byte[] scratch = loop.scratch();
      while (bytes.isReadable() && state == State.OPEN) {
        if (readAhead.isEmpty() && (mayDecode() || mayBufferInDecoder())) {
          int length = Math.min(scratch.length, bytes.readableBytes());
          bytes.readBytes(scratch, 0, length);
          decoder.append(scratch, 0, length);
        } else {
          readAhead.add(bytes);
        }
        pump();
      }
    } finally {
      bytes.release();
    }
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext ctx) {
    if (state == State.OPEN) {
      handler().readComplete();

      if (handler().repliesMayWait() && output().finish() <= MAX_WAITING_BYTES) {
        handler().flushed();
        return;
      }
    }
    flush();
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event instanceof ChannelInputShutdownEvent) {
      endInput();
    }
    ctx.fireUserEventTriggered(event);
  }

  /**
   * Handles the end of input. As in Redis, replies must fit in the socket's buffers from now on:
   * Netty 4.2.18 fails to re-register a socket that has nothing to read, so a client that does not
   * read them is disconnected.
   */
  private void endInput() {
    checkGaveUp();
    inputEnded = true;
    quietTicks = 0;
    if (state == State.OPEN) {
      handler().inputEnded();
      pump();
      flush();
    } else if (socket() instanceof DuplexChannel duplex && duplex.isOutputShutdown()) {
      closeSoon(duplex);
    }
  }

  private void checkGaveUp() {
    if (state == State.OPEN
        && !inputEnded
        && quietTicks >= PipelineWindow.GIVE_UP_TICKS
        && admission.hasRequestsInFlight()
        && undecodedBytes() == 0
        && socket().config().isAutoRead()) {
      handler().gaveUp();
    }
  }

  private long undecodedBytes() {
    return decoder.unread() + readAhead.bytes();
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    end();
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (cause instanceof IOException
        || cause instanceof UncheckedIOException
        || cause.getCause() instanceof SSLException) {
      log.debug("client connection error: client={} cause={}", remote(), new Sensitive(cause));
    } else {
      log.error(
          "unexpected error on a client connection, closing it; commands in flight may or"
              + " may not take effect: client={}",
          remote(),
          cause);
    }
    var unused = ctx.close();
  }

  /** Called periodically to enforce timeouts and limits. */
  void tick() {
    if (state == State.CLOSED) {
      return;
    }
    output().tick();
    if (state == State.OPEN) {
      admission.tick();
      if (admission.checkSlowRequest(decoder.heapBytes() > 0 && mayDecode(), bytesIn)) {
        decoder.drop(ConnectionHandler.Drop.OVERLOADED);
      }
      if (admission.checkIdleTransaction(mayDecode(), reads)) {
        handler().releaseMemory();
      }
      checkProgress();
    }
    if (state == State.OPEN
        && !admission.isWaitingForPool()
        && output().isEmpty()
        && !output().isFull()) {
      quietTicks = Math.min(quietTicks, HALF_CLOSE_TIMEOUT_TICKS) + 1;
      if (inputEnded && quietTicks > HALF_CLOSE_TIMEOUT_TICKS) {
        abort();
      }
    }
    if (state == State.OPEN) {
      handler().tick();
      pump();
      flush();
    } else if (output().unsentBytes() > 0) {
      handler().tick(); // the limits on unread replies still apply
    }
  }

  private void checkProgress() {
    readAhead.tick(
        decoder.position(),
        !mayDecode(),
        blocked || output().stalledTicks() > 0,
        inputEnded || socket().config().isAutoRead());
    if (readAhead.isDeadlocked()) {
      requestMemory.disconnections().increment();
      log.warn(
          "disconnecting a client whose pipeline exceeds {}: client={} bufferedBytes={}"
              + " unreadReplyBytes={} blocked={}. Split the pipeline or raise the limit",
          readAhead.reachedLimit(),
          remote(),
          inputBytes,
          outputBytes(),
          blocked);
      abort();
    }
  }

  private void end() {
    if (state == State.CLOSED) {
      return;
    }
    checkGaveUp();
    state = State.CLOSED;
    loop.remove(this);
    readAhead.discard();
    output().discard();
    admission.close();
    handler().closed();
    if (!pumping) {
      decoder.discard(); // A command in progress may refer to this connection for seconds.
    }
  }

  // Backpressure.

  /**
   * Decodes as many requests as allowed, and enables or disables socket reads accordingly. A
   * reentrant call returns immediately and the outer call continues.
   */
  @SuppressWarnings("ReferenceEquality") // DROPPED is a sentinel
  private void pump() {
    if (pumping || state == State.CLOSED) {
      return;
    }
    pumping = true;
    try {
      for (int count = 1; mayDecode(); count++) {
        byte[][] request = decoder.next();
        if (request == null) {
          break;
        }
        if (request == RequestDecoder.DROPPED) {
          handler().dropped(decoder.dropReason());
        } else {
          admission.started(decoder.cost());
          handler().request(request, decoder.cost());
        }
        if (count % DecodingTurns.TURN_REQUESTS == 0
            && !awaitsTurn
            && !loop.turns().mayContinue()) {
          awaitsTurn = true;
          loop.turns().await(this::onTurn);
        }
      }
    } catch (ProtocolException e) {
      state = State.CLOSING;
      if (e.isOverQueryBuffer()) {
        requestMemory.disconnections().increment();
      }
      handler().malformed(e);
    } finally {
      pumping = false;
    }
    if (state == State.CLOSED) {
      decoder.discard();
      return;
    }
    decoder.releaseInput();
    report();
    if (state == State.OPEN && !admission.awaitMemory()) {
      decoder.drop(ConnectionHandler.Drop.OUT_OF_MEMORY);
      loop.execute(this::pumpAndFlush);
    }
    maybeGrow();
    if (!readAhead.isEmpty() && !decodingScheduled && mayDecode()) {
      decodingScheduled = true;
      loop.schedule(this::decodeReadAhead, 1);
    }
    if (!inputEnded) {
      updateAutoRead();
    } else if (!admission.hasRequestsInFlight() && mayDecode() && readAhead.isEmpty()) {
      closeAfterReplies(); // no request is left
    }
  }

  private void onTurn() {
    awaitsTurn = false;
    pumpAndFlush();
  }

  private void onMemoryWaitEnded(boolean isReserved) {
    if (!isReserved) {
      decoder.drop(ConnectionHandler.Drop.OVERLOADED);
    }
    pumpAndFlush();
  }

  /** The most that one socket read may return, because the rest of it would have to be kept. */
  int maxReadBytes() {
    return requestMemory.isInputFull() && state == State.OPEN
        ? Math.max(ConnectionMemory.OWN_BYTES, decoder.missingBytes())
        : Integer.MAX_VALUE;
  }

  private void decodeReadAhead() {
    pump();
    for (int i = 0; i < CHUNKS_PER_PASS && !readAhead.isEmpty() && mayDecode(); i++) {
      decoder.append(loop.scratch(), 0, readAhead.take(loop.scratch()));
      pump();
    }
    decodingScheduled = false;
    pumpAndFlush();
  }

  /**
   * Allocates on another thread: touching hundreds of megabytes of fresh memory can take longer
   * than an election.
   */
  private void maybeGrow() {
    Supplier<byte[]> growth = decoder.growth();
    if (growth == null || growing) {
      return;
    }
    growing = true;
    HUGE_ALLOCATIONS.execute(() -> {
      byte[] grown = growth.get();
      loop.execute(() -> {
        growing = false;
        decoder.grown(grown);
        pumpAndFlush();
      });
    });
  }

  private boolean mayDecode() {
    return state == State.OPEN
        && !stalled
        && !growing
        && !output().isFull()
        && admission.acceptsRequests()
        && ((!awaitsTurn && admission.hasRoomInWindow())
            || (inputEnded && undecodedBytes() <= LAST_INPUT_BYTES));
  }

  /**
   * A stalled connection keeps reading into a bounded buffer to see the client's close. NIO does
   * not report it on a socket that is not read, and epoll only if all earlier bytes have arrived.
   */
  private boolean mayBufferInDecoder() {
    return (stalled || readAhead.isNeededAt(decoder.position()))
        && undecodedBytes() < admission.maxBufferedBytes(blocked);
  }

  private boolean mayReadAhead() {
    return readAhead.isNeededAt(decoder.position())
        && readAhead.hasCapacity()
        && decoder.isAuthenticated();
  }

  private void report() {
    inputBytes = decoder.unread() + decoder.bufferedBytes() + readAhead.bytes();
    admission.report(decoder);
  }

  private void updateAutoRead() {
    boolean read =
        state != State.OPEN
            || (mayDecode() ? readAhead.isEmpty() : mayBufferInDecoder() || mayReadAhead());
    if (socket().config().isAutoRead() != read) {
      socket().config().setAutoRead(read);
    }
  }

  // Calls from the session.

  @Override
  public void reply(Reply reply, Protocol protocol) {
    if (state != State.CLOSED) {
      output().write(reply, protocol);
    }
  }

  @Override
  public void sendRaw(byte[] bytes) {
    if (state != State.CLOSED) {
      quietTicks = 0;
      output().writeRaw(bytes);
    }
  }

  @Override
  public void flush() {
    if (state == State.CLOSED) {
      return;
    }
    long unsent = output().finish();
    if (state == State.OPEN && handler != null && !handler.maySend(unsent)) {
      return;
    }

    boolean wasFull = output().isFull();
    output().flush();
    if (wasFull && !output().isFull()) {
      loop.execute(this::pumpAndFlush);
    }
    if (state == State.OPEN && handler != null) {
      handler.flushed();
    }
  }

  @Override
  public void releaseRequest(long cost) {
    admission.released(cost);
    quietTicks = 0;
    if (!pumping && state == State.OPEN && (isPaused() || !admission.hasRequestsInFlight())) {
      report();
      if (!pumpPosted && (inputEnded || isPaused()) && mayDecode()) {
        pumpPosted = true;
        loop.execute(() -> {
          pumpPosted = false;
          pumpAndFlush();
        });
      }
    }
  }

  /** Whether input may be waiting that no socket event will report. */
  private boolean isPaused() {
    return !socket().config().isAutoRead()
        || !readAhead.isEmpty()
        || readAhead.isNeededAt(decoder.position());
  }

  @Override
  public void retain(long deltaBytes) {
    admission.retain(deltaBytes);
    if (!pumping && state == State.OPEN) {
      report();
    }
  }

  @Override
  public void addHeap(long deltaBytes) {
    admission.addHeap(deltaBytes);
  }

  @Override
  public boolean tryReserve(long moreBytes) {
    return state != State.OPEN || admission.tryReserve(moreBytes, decoder.heapBytes());
  }

  private void pumpAndFlush() {
    pump();
    if (state == State.OPEN) {
      handler().readComplete();
    }
    flush();
  }

  @Override
  public void stall() {
    stalled = true;
  }

  @Override
  public void resume() {
    if (stalled) {
      stalled = false;
      if (!pumping) {
        loop.execute(this::pumpAndFlush);
      }
    }
  }

  @Override
  public void blocked(boolean value) {
    blocked = value;
    if (value && !pumping && !inputEnded && state == State.OPEN) {
      updateAutoRead();
    }
  }

  @Override
  public void authenticated(boolean value) {
    decoder.authenticated(value);
  }

  @Override
  public void closeAfterReplies() {
    if (state == State.CLOSED) {
      return;
    }
    state = State.CLOSING;
    output().finish();
    output().flush();
    readAhead.discard();
    Channel socket = socket();
    // Further input is discarded, so that the client can finish writing and closing sends no reset.
    if (!inputEnded) {
      socket.config().setAutoRead(true);
    }
    closeWhenSent = !output().isEmpty();
    if (closeWhenSent) {
      return;
    }
    var unused =
        socket
            .writeAndFlush(Unpooled.EMPTY_BUFFER)
            .addListener(written -> shutDown(socket, written.isSuccess()));
  }

  private void shutDown(Channel socket, boolean written) {
    if (written && !inputEnded && socket instanceof DuplexChannel duplex) {
      SslHandler tls = socket.pipeline().get(SslHandler.class);
      var unused =
          tls == null
              ? duplex.shutdownOutput()
              : tls.closeOutbound()
                  .addListener(closeNotify -> {
                    var ignored = duplex.shutdownOutput();
                  });
      loop.schedule(() -> shutDown(socket, false), TimeUnit.MILLISECONDS.toNanos(LINGER_MILLIS));
    } else {
      closeSoon(socket);
    }
  }

  /** Closes in a separate task, because Netty keeps using the socket after the current callback. */
  private void closeSoon(Channel socket) {
    loop.execute(() -> {
      var unused = socket.close();
    });
  }

  @Override
  public void abort() {
    if (state != State.CLOSED) {
      state = State.CLOSING;
      var unused = socket().close();
      readAhead.discard();
      output().discard();
    }
  }

  @Override
  public ConnectionLoop loop() {
    return loop;
  }

  @Override
  public long outputBytes() {
    return output().unsentBytes();
  }

  @Override
  public long heldOutputBytes() {
    return output().heldBytes();
  }

  @Override
  public int stalledTicks() {
    return Math.min(output().stalledTicks(), readAhead.ticksSinceWriting());
  }

  @Override
  public long inputBytes() {
    return inputBytes;
  }

  @Override
  public long requestBytes() {
    return admission.heldBytes() + decoder.unread() + decoder.bufferedBytes() + readAhead.bytes();
  }

  @Override
  public long bytesIn() {
    return bytesIn;
  }

  @Override
  public long decodedBytes() {
    return decoder.position();
  }

  @Override
  public long reads() {
    return reads;
  }

  @Override
  public long bytesOut() {
    return output().bytesOut();
  }

  @Override
  public @Nullable String certificateName() {
    SslHandler tls = socket().pipeline().get(SslHandler.class);
    return tls == null ? null : PeerName.of(tls.engine().getSession());
  }

  @Override
  public boolean isEncrypted() {
    return socket().pipeline().get(SslHandler.class) != null;
  }

  @Override
  public String remote() {
    return text(socket().remoteAddress());
  }

  @Override
  public String local() {
    return text(socket().localAddress());
  }

  @Override
  public int fileDescriptor() {
    return channel instanceof EpollSocketChannel epoll ? epoll.fd().intValue() : -1;
  }

  private void progressed() {
    if (closeWhenSent) {
      closeAfterReplies();
    } else {
      pumpAndFlush();
    }
  }

  private PacedOutput output() {
    return Objects.requireNonNull(output);
  }

  Channel socket() {
    Channel open = channel;
    if (open == null) {
      throw new IllegalStateException("the connection has no socket yet");
    }
    return open;
  }

  private ConnectionHandler handler() {
    ConnectionHandler open = handler;
    if (open == null) {
      throw new IllegalStateException("the connection has no session yet");
    }
    return open;
  }

  private static String text(@Nullable SocketAddress address) {
    if (!(address instanceof InetSocketAddress inet) || inet.getAddress() == null) {
      return "?:0";
    }
    String host = inet.getAddress().getHostAddress();
    return (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + inet.getPort();
  }
}
