package io.flotilla.node.peer;

import io.flotilla.node.timing.Ticks;
import io.flotilla.node.tls.HandshakeFailures;
import io.flotilla.node.tls.HandshakeTimeout;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import javax.net.ssl.SSLHandshakeException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Frames one TCP connection, in both directions.
 *
 * <pre>
 *   frame := length:u32 kind:u8 body        length counts kind and body
 * </pre>
 *
 * <p>Frames written during one socket read are flushed once, when the read completes. Other frames
 * are flushed after the loop's queued tasks, so the frames of all groups share one write. Outgoing
 * bytes are limited by the channel's high watermark; beyond it frames are dropped, which every user
 * of the mesh must tolerate anyway.
 *
 * <p>Threads: the mesh's event loop only.
 */
abstract class FrameChannel extends ByteToMessageDecoder
    implements FrameHandler.Responder, PeerConnection {
  private static final Logger log = LoggerFactory.getLogger(FrameChannel.class);

  private static final int HEADER_BYTES = Integer.BYTES + 1;

  /** This many bytes gain nothing from sharing a write, and would count against the watermark. */
  static final int MAX_UNFLUSHED_BYTES = 64 << 10;

  private final PeerMesh mesh;
  private final List<Runnable> closeListeners = new ArrayList<>(0);
  private @Nullable Channel channel;
  private boolean reading;
  private boolean flushPosted;
  private long unflushedBytes;
  private long lastReadNanos;
  private long readTimeoutNanos = PeerMesh.READ_TIMEOUT_NANOS;
  private boolean tlsFailed;

  /** The largest frame accepted at this stage of the connection. */
  private int frameBytesMax;

  FrameChannel(PeerMesh mesh) {
    this.mesh = mesh;
    this.frameBytesMax = Handshake.MAX_BYTES;
  }

  /** Called when the connection is established. */
  abstract void opened();

  /** Called for each incoming frame. */
  abstract void received(int kind, ByteBuffer body);

  /** Called when the connection has closed. */
  abstract void closed();

  /** Called periodically while the connection is open. */
  abstract void tick(long nowNanos);

  final PeerMesh mesh() {
    return mesh;
  }

  /** Applies the limits of an established link once the handshake is complete. */
  final void handshakeCompleted() {
    frameBytesMax = mesh.frameBytesMax();
    readTimeoutNanos = PeerMesh.READ_TIMEOUT_NANOS;
  }

  /** Whether a frame is incomplete, and part of it has arrived within the last two ticks. */
  final boolean isReceivingFrame(long nowNanos) {
    return actualReadableBytes() > 0
        && nowNanos - lastReadNanos <= TimeUnit.MILLISECONDS.toNanos(2 * PeerMesh.TICK_MILLIS);
  }

  /** Whether nothing was received for so long that the connection must be closed. */
  final boolean readTimedOut(long nowNanos) {
    return nowNanos - lastReadNanos > readTimeoutNanos;
  }

  // ------------------------------------------------------------------------------ out

  /** Queues a frame; false if it was dropped. */
  final boolean write(FrameKind kind, byte[] body) {
    return write(kind, body.length, out -> out.put(body));
  }

  /**
   * Queues a frame whose body is written directly into the send buffer; false if it was dropped.
   *
   * @param body fills the buffer, which holds exactly {@code bytes} bytes
   */
  final boolean write(FrameKind kind, int bytes, Consumer<ByteBuffer> body) {
    Channel to = channel;
    if (to == null || !to.isWritable()) {
      mesh.counters().dropped();
      return false;
    }
    mesh.counters().sent(kind);
    var unused = to.write(frame(to, kind, bytes, body), to.voidPromise());
    unflushedBytes += HEADER_BYTES + bytes;
    return true;
  }

  @Override
  public final void sendReliably(
      FrameKind kind, int bytes, Consumer<ByteBuffer> body, Runnable onWritten) {
    Channel to = channel;
    if (to != null) {
      mesh.counters().sent(kind);
      var unused =
          to.write(frame(to, kind, bytes, body))
              .addListener(write -> {
                if (write.isSuccess()) {
                  onWritten.run();
                } else {
                  closeChannel();
                }
              });
      unflushedBytes += HEADER_BYTES + bytes;
      flush();
    }
  }

  @Override
  public final PeerConnection connection() {
    return this;
  }

  @Override
  public final void onClose(Runnable listener) {
    closeListeners.add(listener);
  }

  @Override
  public final void close() {
    closeChannel();
  }

  private static ByteBuf frame(Channel to, FrameKind kind, int bytes, Consumer<ByteBuffer> body) {
    ByteBuf out = to.alloc().ioBuffer(HEADER_BYTES + bytes);
    try {
      out.writeInt(1 + bytes).writeByte(kind.number());
      ByteBuffer target = out.nioBuffer(HEADER_BYTES, bytes);
      body.accept(target);
      if (target.hasRemaining()) {
        throw new IllegalStateException(
            "incomplete frame body: size=" + bytes + " missing=" + target.remaining());
      }
    } catch (RuntimeException | Error e) {
      out.release();
      throw e;
    }
    return out.writerIndex(HEADER_BYTES + bytes);
  }

  /** Flushes the queued frames. */
  final void flush() {
    if (unflushedBytes > 0 && channel != null) {
      unflushedBytes = 0;
      mesh.counters().flushed();
      channel.flush();
    }
  }

  /** Flushes the queued frames together with those that the loop's queued tasks will add. */
  final void flushSoon() {
    if (unflushedBytes >= MAX_UNFLUSHED_BYTES) {
      flush();
    } else if (unflushedBytes > 0 && !flushPosted) {
      flushPosted = true;
      mesh.post(() -> {
        flushPosted = false;
        flush();
      });
    }
  }

  @Override
  public final void send(FrameKind kind, byte[] body) {
    mesh.onLoop(() -> {
      write(kind, body);
      if (!reading) {
        flushSoon();
      }
    });
  }

  final void closeChannel() {
    if (channel != null) {
      var unused = channel.close();
    }
  }

  /** Sends the frame, then closes. */
  final void sendAndClose(FrameKind kind, byte[] body) {
    write(kind, body);
    flush();
    closeChannel();
  }

  // ------------------------------------------------------------------------------ in

  @Override
  public final void channelActive(ChannelHandlerContext ctx) {
    channel = ctx.channel();
    lastReadNanos = System.nanoTime();
    if (ctx.pipeline().get(SslHandler.class) != null) {
      // Applies until the first response, because a TLS 1.3 client finishes its handshake before
      // the server has verified the client's certificate.
      readTimeoutNanos = HandshakeTimeout.IDLE.toNanos();
    }
    opened();
    flush();
    scheduleTick(ctx);
  }

  private void scheduleTick(ChannelHandlerContext ctx) {
    var unused =
        ctx.executor()
            .schedule(
                () -> {
                  if (ctx.channel().isActive()) {
                    tick(System.nanoTime());
                    flush();
                    scheduleTick(ctx);
                  }
                },
                Ticks.delayNanos(TimeUnit.MILLISECONDS.toNanos(PeerMesh.TICK_MILLIS)),
                TimeUnit.NANOSECONDS);
  }

  @Override
  protected final void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) {
    reading = true;
    while (in.readableBytes() >= HEADER_BYTES && ctx.channel().isActive()) {
      int length = in.getInt(in.readerIndex());
      if (length < 1 || length > frameBytesMax) {
        throw new MalformedFrameException(
            "invalid frame length: " + length + " bytes (limit " + frameBytesMax + ")");
      }
      int missing = Integer.BYTES + length - in.readableBytes();
      if (missing > 0) {
        in.ensureWritable(missing); // grow once instead of repeatedly doubling and copying
        return;
      }
      in.skipBytes(Integer.BYTES);
      int kind = in.readUnsignedByte();
      ByteBuffer body = in.nioBuffer(in.readerIndex(), length - 1).asReadOnlyBuffer();
      in.skipBytes(length - 1);
      received(kind, body);
    }
  }

  @Override
  public final void channelReadComplete(ChannelHandlerContext ctx) throws Exception {
    reading = false;
    lastReadNanos = System.nanoTime();
    flush();
    super.channelReadComplete(ctx);
  }

  @Override
  public final void channelInactive(ChannelHandlerContext ctx) throws Exception {
    super.channelInactive(ctx);
    channel = null;
    closeListeners.forEach(Runnable::run);
    closed();
  }

  @Override
  public final void userEventTriggered(ChannelHandlerContext ctx, Object event) throws Exception {
    if (event instanceof SslHandshakeCompletionEvent handshake && !handshake.isSuccess()) {
      onTlsError(handshake.cause());
    }
    super.userEventTriggered(ctx, event);
  }

  /** Reports only the first TLS error, because the later ones result from closing the socket. */
  private void onTlsError(Throwable cause) {
    if (!tlsFailed) {
      tlsFailed = true;
      onError(HandshakeFailures.describe(cause));
    }
  }

  @Override
  public final void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    Throwable root = cause.getCause() != null ? cause.getCause() : cause;
    if (tlsFailed || root instanceof SSLHandshakeException) {
      onTlsError(root);
    } else if (root instanceof IOException) {
      onError("connection failed: " + Objects.requireNonNullElse(root.getMessage(), "closed"));
    } else if (root instanceof MalformedFrameException) {
      onError(String.valueOf(root.getMessage()));
    } else {
      log.error(
          "cannot process a message from a peer, closing the connection: peer={}", this, root);
      onError("cannot process frame: " + root.getClass().getName());
    }
    var unused = ctx.close();
  }

  /** Records why the connection is about to close. */
  abstract void onError(String reason);
}
