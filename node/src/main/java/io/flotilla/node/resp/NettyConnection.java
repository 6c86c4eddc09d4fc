package io.flotilla.node.resp;

import io.flotilla.node.proposal.ConnectionLoop;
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
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One client's socket: bytes in, requests to the handler, replies out, and the taps in between.
 *
 * <pre>
 *   socket ─ read ─▶ decoder ─▶ handler ─▶ … the node …
 *   socket ◀─ flush ─ output ◀─ reply ─ handler
 * </pre>
 *
 * <p>Requests are decoded only while {@link #mayDecode}: the session does not stall, the socket
 * takes replies, and neither this connection nor the node holds too many bytes of requests. While
 * they are not decoded the socket is not read either, so that TCP tells the client to wait. The
 * exception is a stalled session: see {@link #mayReadAhead}. Everything that could open a tap ends
 * in {@link #pump}.
 */
final class NettyConnection extends ChannelInboundHandlerAdapter implements Connection {
  private static final Logger log = LoggerFactory.getLogger(NettyConnection.class);

  /**
   * How long a closed connection waits for the client to close too, so that no reset overtakes the
   * last reply.
   */
  private static final long LINGER_MILLIS = 1000;

  /**
   * How long a client that has closed its sending side waits for the next reply: longer than any
   * request may be under way. Whether it is still there nobody can tell before something is sent.
   */
  private static final int PATIENCE_TICKS = 60;

  /** How a connection ends: by one of these, and never back. */
  private enum State {
    /** Requests are decoded and answered. */
    OPEN,
    /**
     * No further request; the last replies leave, then the sending side closes, and what still
     * arrives is dropped.
     */
    CLOSING,
    /** The socket is gone and the handler knows. */
    CLOSED
  }

  private final NettyLoop loop;
  private final Intake intake;
  private final RequestDecoder decoder;
  private final ReplyMemory replies;
  private @Nullable ConnectionHandler handler;
  private @Nullable Channel channel;
  private @Nullable PacedOutput output;

  private State state = State.OPEN;
  private boolean stalled;
  private boolean blocked;

  /** Whether the client has closed its sending side. */
  private boolean inputEnded;

  /** How often some time has passed since the last reply. */
  private int quietTicks;

  private boolean pumping;

  /** Whether the sending side closes once the output has handed everything to the socket. */
  private boolean closeWhenSent;

  /** Whether another thread is making room for a huge argument. */
  private boolean growing;

  /** What the requests cost that were handed on and are not settled. */
  private long inFlight;

  /** What the session keeps of requests that are settled. */
  private long retained;

  /** What {@link Intake} was told last. */
  private long reported;

  private long reads;
  private volatile long bytesIn;
  private volatile long inputBytes;

  NettyConnection(NettyLoop loop, RespServer.Options options) {
    this.loop = loop;
    this.intake = options.intake();
    this.replies = options.replies();
    this.decoder = new RequestDecoder(options.limits(), options.authenticated());
  }

  /** Binds the connection to its socket and to what its requests mean. */
  void open(Channel socket, RespServer.Sessions sessions) {
    channel = socket;
    output = new PacedOutput(socket, loop, replies, this::progressed);
    handler = sessions.open(this);
    loop.add(this);
    flush();
  }

  // What comes from the socket.

  @Override
  @SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf bytes = (ByteBuf) message;
    try {
      if (state != State.OPEN) {
        return;
      }
      bytesIn += bytes.readableBytes();
      reads++;
      byte[] scratch = loop.scratch();
      while (bytes.isReadable() && state == State.OPEN) {
        int length = Math.min(scratch.length, bytes.readableBytes());
        bytes.readBytes(scratch, 0, length);
        decoder.append(scratch, 0, length);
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
   * Nothing more will come. As in Redis the replies must fit the socket's buffers from now on:
   * Netty 4.2.18 forgets to watch a socket again that has nothing to read, so a client that does
   * not take them is cut off.
   */
  private void endInput() {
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

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    end();
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (cause instanceof IOException
        || cause instanceof UncheckedIOException
        || cause.getCause() instanceof SSLException) {
      log.debug("client {}: {}", remote(), cause.toString());
    } else {
      log.error("client {}: the session failed, and its connection is closed", remote(), cause);
    }
    var unused = ctx.close();
  }

  /** Some time has passed. */
  void tick() {
    if (state == State.CLOSED) {
      return;
    }
    output().tick();
    if (inputEnded
        && state == State.OPEN
        && output().isEmpty()
        && !output().isFull()
        && ++quietTicks > PATIENCE_TICKS) {
      abort();
    }
    if (state == State.OPEN) {
      handler().tick();
      pump();
      flush();
    } else if (output().unsentBytes() > 0) {
      handler().tick(); // the limits on unread replies still apply
    }
  }

  private void end() {
    if (state == State.CLOSED) {
      return;
    }
    state = State.CLOSED;
    loop.remove(this);
    output().discard();
    inFlight = 0;
    intake.add(-reported);
    reported = 0;
    handler().closed();
  }

  // The taps.

  /**
   * Decodes what may be decoded, and opens or closes the socket's tap accordingly. Not reentrant:
   * the outer call goes on.
   */
  @SuppressWarnings("ReferenceEquality") // DROPPED is a mark
  private void pump() {
    if (pumping || state == State.CLOSED) {
      return;
    }
    pumping = true;
    try {
      while (mayDecode()) {
        byte[][] request = decoder.next();
        if (request == null) {
          break;
        }
        if (request == RequestDecoder.DROPPED) {
          handler().dropped(decoder.dropReason());
        } else {
          inFlight += withOverhead(decoder.cost());
          handler().request(request, decoder.cost());
        }
      }
    } catch (ProtocolException e) {
      state = State.CLOSING;
      handler().malformed(e);
    } finally {
      pumping = false;
    }
    if (state == State.OPEN
        && intake.isFull()
        && decoder.gathered() > Intake.ALWAYS_WELCOME_BYTES) {
      decoder.drop(ConnectionHandler.Drop.OVERLOADED);
    }
    decoder.settle();
    report();
    maybeGrow();
    if (!inputEnded) {
      tap();
    } else if (inFlight == 0 && mayDecode()) { // so there is no whole request left
      closeAfterReplies();
    }
  }

  /** What was dropped or malformed has no cost, and is not in flight. */
  private static long withOverhead(long cost) {
    return cost == 0 ? 0 : cost + Intake.REQUEST_OVERHEAD_BYTES;
  }

  /** To touch hundreds of megabytes of fresh memory can take longer than an election. */
  private void maybeGrow() {
    Supplier<byte[]> growth = decoder.growth();
    if (growth == null || growing) {
      return;
    }
    if (intake.isFull()) {
      decoder.drop(ConnectionHandler.Drop.OVERLOADED);
      loop.execute(this::pumpAndFlush);
      return;
    }
    growing = true;
    Thread.ofPlatform()
        .daemon()
        .name("flotilla-huge-argument")
        .start(() -> {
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
        && inFlight < intake.maxPerConnectionBytes()
        && (inFlight == 0 || !intake.isFull());
  }

  /**
   * A stalled connection keeps reading into a bounded buffer to see the client's close. NIO does
   * not report it on a socket that is not read, and epoll only if all earlier bytes have arrived.
   */
  private boolean mayReadAhead() {
    return stalled
        && decoder.unread() < (blocked ? intake.readAheadBytes() : Intake.ALWAYS_WELCOME_BYTES);
  }

  private void report() {
    inputBytes = decoder.unread() + decoder.gathered();
    long held = inFlight + retained + inputBytes;
    if (held != reported) {
      intake.add(held - reported);
      reported = held;
    }
  }

  private void tap() {
    boolean read = state != State.OPEN || mayDecode() || mayReadAhead();
    if (socket().config().isAutoRead() != read) {
      socket().config().setAutoRead(read);
    }
  }

  // What the session asks for.

  @Override
  public void reply(Reply reply, Protocol protocol) {
    if (state != State.CLOSED) {
      output().write(reply, protocol);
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
  public void settled(long cost) {
    inFlight -= withOverhead(cost);
    quietTicks = 0;
    if (!pumping && state == State.OPEN && (!socket().config().isAutoRead() || inFlight == 0)) {
      report();
      if ((inputEnded || !socket().config().isAutoRead()) && mayDecode()) {
        loop.execute(this::pumpAndFlush);
      }
    }
  }

  @Override
  public void retain(long deltaBytes) {
    retained += deltaBytes;
    if (!pumping && state == State.OPEN) {
      report();
    }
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
      tap();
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
    closeWhenSent = !output().isEmpty();
    if (closeWhenSent) {
      return;
    }
    Channel socket = socket();
    if (!inputEnded) { // what still arrives is dropped, so that closing does not reset it
      socket.config().setAutoRead(true);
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
                  .addListener(said -> {
                    var ignored = duplex.shutdownOutput();
                  });
      loop.schedule(() -> shutDown(socket, false), TimeUnit.MILLISECONDS.toNanos(LINGER_MILLIS));
    } else {
      closeSoon(socket);
    }
  }

  /** Closes in a task of its own: Netty goes on with the socket behind what it calls us from. */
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
    return output().stalledTicks();
  }

  @Override
  public long inputBytes() {
    return inputBytes;
  }

  @Override
  public long requestBytes() {
    return inFlight + retained + decoder.unread() + decoder.gathered();
  }

  @Override
  public long bytesIn() {
    return bytesIn;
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
