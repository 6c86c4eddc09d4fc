package io.flotilla.node.resp;

import io.flotilla.statemachine.bytes.PagedBytes;
import io.flotilla.statemachine.reply.Reply;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelOutboundBuffer;
import java.util.ArrayDeque;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * Ordered queue of a connection's unsent replies.
 *
 * <p>A small reply is encoded immediately. A large one is kept as an object and encoded one chunk
 * at a time, each after the socket has accepted the previous one. It is therefore never copied
 * whole, connections can share it, and the loop, which also carries Raft's heartbeats, serves other
 * sockets in between.
 *
 * <p>Confined to the socket's loop, except for the counter getters.
 */
final class PacedOutput {
  /** Replies longer than this are large. */
  private static final int SMALL_BYTES = 16 << 10;

  /** The threshold while buffers are scarce, as in a fan-out to many clients. */
  private static final int SMALL_BYTES_WHEN_SCARCE = 1 << 10;

  /** Memory overhead of a queued buffer, beyond its content. */
  private static final int BUFFER_OVERHEAD_BYTES = 96;

  /** A large reply, or small ones queued behind it. */
  private sealed interface Waiting {}

  private record Encoded(ByteBuf buffer) implements Waiting {
    long bytes() {
      return (long) buffer.readableBytes() + BUFFER_OVERHEAD_BYTES;
    }
  }

  private static final class Large implements Waiting {
    final Reply reply;
    final Protocol protocol;
    final ReplyMemoryLimit.Held held;
    long unsentBytes;
    long shareBytes;

    Large(Reply reply, Protocol protocol, ReplyMemoryLimit.Held held) {
      this.reply = reply;
      this.protocol = protocol;
      this.held = held;
      this.unsentBytes = held.length();
    }
  }

  private final Channel socket;
  private final NettyLoop loop;
  private final ReplyMemoryLimit memory;
  private final Runnable progressed;
  private final ReplyEncoder smallReplies;
  private final ReplyEncoder chunkEncoder;
  private final Queue<Waiting> waiting = new ArrayDeque<>(0);

  /** The position in the first queued reply, once its encoding has begun. */
  private @Nullable ReplyCursor cursor;

  // Totals over the queue.
  private long encodedBytes;
  private long largeUnsentBytes;
  private long largeShareBytes;

  /** This connection's buffered bytes as last reported to {@link ReplyMemoryLimit}. */
  private long reportedBytes;

  private boolean countsOutdated;

  /** Whether {@link #progressed} will run once the socket and the loop are ready. */
  private boolean suspended;

  private long takenAtLastTick;
  private int stalledTicks;
  private volatile long bytesOut;
  private volatile long unsentBytes;
  private volatile long heldBytes;

  /**
   * Creates an empty output.
   *
   * @param progressed runs when the socket has drained a backlog; must call {@link #flush}
   */
  PacedOutput(Channel socket, NettyLoop loop, ReplyMemoryLimit memory, Runnable progressed) {
    this.socket = socket;
    this.loop = loop;
    this.memory = memory;
    this.progressed = progressed;
    this.smallReplies = new ReplyEncoder(loop.buffers(), this::append);
    this.chunkEncoder = new ReplyEncoder(loop.buffers(), new ChunkSink());
  }

  /** Sends each range in one buffer, however many pages it spans. */
  private final class ChunkSink implements ReplyEncoder.Sink {
    @Override
    public void bytes(byte[] array, int offset, int length) {
      send(copy(array, offset, length));
    }

    @Override
    public void pages(PagedBytes pages, int offset, int length) {
      ByteBuf buffer = socket.alloc().directBuffer(length);
      pages.forEachRun(offset, offset + length, buffer::writeBytes);
      send(buffer);
    }
  }

  /** Adds a reply; sending starts with the next {@link #flush}. */
  void write(Reply reply, Protocol protocol) {
    if (isLarge(reply)) {
      smallReplies.finish();
      Large large = new Large(reply, protocol, memory.hold(reply));
      waiting.add(large);
      largeUnsentBytes += large.unsentBytes;
      updateShare(large);
      countsOutdated = true;
    } else {
      smallReplies.write(reply, protocol);
    }
    if (countsOutdated) {
      count();
    }
  }

  /** Adds bytes that need no encoding. */
  void writeRaw(byte[] bytes) {
    smallReplies.raw(bytes, 0, bytes.length);
  }

  private boolean isLarge(Reply reply) {
    if (!ReplyLength.isLongerThan(reply, SMALL_BYTES_WHEN_SCARCE)) {
      return false;
    }
    return loop.buffers().isExhausted()
        || memory.chunkBytes() == ReplyMemoryLimit.MIN_CHUNK_BYTES
        || ReplyLength.isLongerThan(reply, SMALL_BYTES);
  }

  private void append(byte[] array, int offset, int length) {
    ByteBuf buffer = copy(array, offset, length);
    if (waiting.isEmpty()) {
      send(buffer);
    } else {
      Encoded encoded = new Encoded(buffer);
      waiting.add(encoded);
      encodedBytes += encoded.bytes();
    }
    countsOutdated = true;
  }

  private ByteBuf copy(byte[] array, int offset, int length) {
    return socket.alloc().directBuffer(length).writeBytes(array, offset, length);
  }

  @SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes
  private void send(ByteBuf buffer) {
    bytesOut += buffer.readableBytes();
    var unused = socket.write(buffer, socket.voidPromise());
  }

  /** Ends a run of replies, and returns how many bytes are unsent. */
  long finish() {
    smallReplies.finish();
    return socketBytes() + encodedBytes + largeUnsentBytes;
  }

  /**
   * Sends as much as the socket accepts now; the rest follows automatically. Call after {@link
   * #finish}.
   */
  void flush() {
    if (!suspended) {
      while (!waiting.isEmpty() && loop.maySend() && socket.isActive()) {
        if (socketBytes() >= ReplyMemoryLimit.MIN_CHUNK_BYTES) {
          socket.flush();
          if (socketBytes() > 0) {
            break;
          }
        }
        sendChunk();
      }
    }
    socket.flush();
    count();
    if (!suspended
        && (!waiting.isEmpty() || unsentBytes >= ReplyMemoryLimit.CONNECTION_BYTES_WHEN_FULL)) {
      suspend();
    }
  }

  private void sendChunk() {
    long size = memory.chunkBytes();
    long remaining = size;
    while (remaining > 0 && !waiting.isEmpty()) {
      switch (waiting.element()) {
        case Encoded encoded -> {
          chunkEncoder.finish();
          waiting.remove();
          encodedBytes -= encoded.bytes();
          remaining -= encoded.bytes();
          send(encoded.buffer());
        }
        case Large large -> remaining -= advance(large, remaining);
      }
    }
    chunkEncoder.finish();
    loop.sent(size - remaining);
  }

  /** Encodes more of the first queued reply, and returns the number of bytes encoded. */
  private long advance(Large large, long remaining) {
    long start = chunkEncoder.position();
    ReplyCursor position = cursor == null ? new ReplyCursor(large.reply, large.protocol) : cursor;
    boolean complete = position.advance(chunkEncoder, remaining);
    cursor = complete ? null : position;
    long length = chunkEncoder.position() - start;
    long counted = complete ? large.unsentBytes : Math.min(length, large.unsentBytes);
    large.unsentBytes -= counted;
    largeUnsentBytes -= counted;
    if (complete) {
      waiting.remove();
      largeShareBytes -= large.shareBytes;
      memory.release(large.held);
    }
    return length;
  }

  /** The empty write completes when the socket has accepted everything before it. */
  private void suspend() {
    suspended = true;
    var unused =
        socket
            .writeAndFlush(Unpooled.EMPTY_BUFFER)
            .addListener(written -> {
              if (written.isSuccess()) {
                loop.sendLater(this::resume);
              } else {
                var ignored = socket.close();
              }
            });
  }

  private void resume() {
    suspended = false;
    progressed.run();
  }

  /** Records whether the client is reading, and updates its share of shared replies. */
  void tick() {
    long pending = socketBytes();
    long taken = bytesOut - pending;
    // Netty adds an overhead to each pending buffer, so further replies lower this.
    stalledTicks = pending > 0 && taken <= takenAtLastTick ? stalledTicks + 1 : 0;
    takenAtLastTick = taken;
    for (Waiting each : waiting) {
      if (each instanceof Large large) {
        updateShare(large);
      }
    }
    count();
  }

  private void updateShare(Large large) {
    long share = memory.shareOf(large.held);
    largeShareBytes += share - large.shareBytes;
    large.shareBytes = share;
  }

  /** Discards the replies that have not reached the socket. */
  void discard() {
    smallReplies.finish();
    for (Waiting each = waiting.poll(); each != null; each = waiting.poll()) {
      switch (each) {
        case Encoded encoded -> encoded.buffer().release();
        case Large large -> memory.release(large.held);
      }
    }
    cursor = null;
    encodedBytes = 0;
    largeUnsentBytes = 0;
    largeShareBytes = 0;
    count();
  }

  private void count() {
    countsOutdated = false;
    long buffered = socketBytes() + encodedBytes;
    if (buffered != reportedBytes) {
      memory.addBuffered(buffered - reportedBytes);
      reportedBytes = buffered;
    }
    if (unsentBytes != buffered + largeUnsentBytes || heldBytes != buffered + largeShareBytes) {
      unsentBytes = buffered + largeUnsentBytes;
      heldBytes = buffered + largeShareBytes;
    }
  }

  private long socketBytes() {
    ChannelOutboundBuffer pending = socket.unsafe().outboundBuffer();
    return pending == null ? 0 : pending.totalPendingWriteBytes();
  }

  /** Whether every reply has been written to the socket. Call after {@link #finish}. */
  boolean isEmpty() {
    return waiting.isEmpty();
  }

  /** Whether the client must read before it gets further replies. */
  boolean isFull() {
    return memory.isOverLimit(unsentBytes);
  }

  int stalledTicks() {
    return stalledTicks;
  }

  long bytesOut() {
    return bytesOut;
  }

  long unsentBytes() {
    return unsentBytes;
  }

  long heldBytes() {
    return heldBytes;
  }
}
