package io.flotilla.node.forwarding;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.node.peer.FrameKind;
import io.flotilla.node.peer.MalformedFrameException;
import io.flotilla.node.peer.PeerConnection;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A {@link Link} over a connection of the peer mesh.
 *
 * <pre>
 *   FORWARD        := message*                  the small messages of one pass of the loop
 *   FORWARD_PIECE  := remaining:u32 byte*       part of one large message; remaining includes it
 * </pre>
 *
 * <p>A large message is encoded and decoded on another thread, because the home loop also carries
 * Raft's heartbeats. Its pieces are written one at a time, so small messages pass between them.
 *
 * <p>Confined to the home loop, except where {@link Link} states otherwise.
 */
final class FrameLink implements Link {
  private static final Logger log = LoggerFactory.getLogger(FrameLink.class);

  /** Larger messages are sent in pieces. A full run of ordinary commands is smaller. */
  static final int MAX_SMALL_BYTES = 512 << 10;

  private static final int PIECE_BYTES = 256 << 10;
  private static final int INITIAL_BUFFER_BYTES = 16 << 10;

  /** Shorter arrays are copied into a large message; longer ones are shared with it. */
  private static final int MIN_SHARED_BYTES = 64 << 10;

  /** The unsent bytes at which large replies wait. */
  private static final long CONGESTED_BYTES = 16 << 20;

  /** The unsent bytes of small messages at which the link is closed, because they cannot wait. */
  private static final long MAX_UNSENT_SMALL_BYTES = 64 << 20;

  /** Above the largest command and the largest reply that nodes with equal heaps send. */
  private static final long MAX_MESSAGE_BYTES =
      Math.min(Integer.MAX_VALUE - 8, 3 * Forwarder.MAX_REPLY_BYTES);

  private final PeerConnection connection;
  private final ConnectionLoop home;
  private final Executor codec;
  private final Consumer<byte[]> smallBlocks = this::writeSmallBlock;
  private Consumer<Message> handler = message -> {};

  private final ByteSink small = new ByteSink(INITIAL_BUFFER_BYTES);
  private boolean flushPosted;
  private long unsentSmallBytes;

  /** The large messages that are not completely written. Only the first one is encoded. */
  private final ArrayDeque<Message> large = new ArrayDeque<>();

  private long unsentLargeBytes;

  /** The large message being received; null between messages. */
  private @Nullable ByteBuffer incoming;

  private volatile boolean congested;
  private volatile boolean open = true;

  /**
   * Creates the link.
   *
   * @param codec encodes and decodes large messages
   */
  FrameLink(PeerConnection connection, ConnectionLoop home, Executor codec) {
    this.connection = connection;
    this.home = home;
    this.codec = codec;
  }

  /** Sets the handler of incoming messages. */
  void onMessage(Consumer<Message> newHandler) {
    handler = newHandler;
  }

  @Override
  public boolean isOpen() {
    return open;
  }

  @Override
  public boolean isCongested() {
    return congested;
  }

  @Override
  public boolean hasBacklog() {
    return congested;
  }

  /** Called when the connection has closed. */
  void closed() {
    open = false;
    large.clear();
    incoming = null;
  }

  // ------------------------------------------------------------------------------ sending

  @Override
  public void send(Message message) {
    if (!open) {
      return;
    }
    long bytes = MessageCodec.estimateBytes(message);
    // Results may share their replies, so a backlog of them stays unencoded.
    if (bytes > MAX_SMALL_BYTES
        || (unsentSmallBytes > CONGESTED_BYTES && message instanceof Message.Result)) {
      large.add(message);
      addUnsent(0, bytes);
      if (large.size() == 1) {
        encodeFirstLarge();
      }
      return;
    }
    MessageCodec.encode(message, small, smallBlocks);
    if (small.size() >= MAX_SMALL_BYTES) {
      flush();
    } else if (!flushPosted) {
      flushPosted = true;
      home.execute(() -> {
        flushPosted = false;
        flush();
      });
    }
  }

  private void writeSmallBlock(byte[] bytes) {
    small.block(bytes);
  }

  private void flush() {
    int bytes = small.size();
    if (bytes == 0 || !open) {
      return;
    }
    if (unsentSmallBytes > MAX_UNSENT_SMALL_BYTES) {
      close("more than " + MAX_UNSENT_SMALL_BYTES + " bytes are unsent");
    } else {
      addUnsent(bytes, 0);
      connection.sendReliably(
          FrameKind.FORWARD,
          bytes,
          out -> out.put(small.array(), 0, bytes),
          () -> addUnsent(-bytes, 0));
    }
    small.clear();
  }

  private void addUnsent(long smallBytes, long largeBytes) {
    unsentSmallBytes += smallBytes;
    unsentLargeBytes += largeBytes;
    boolean now = unsentSmallBytes + unsentLargeBytes > CONGESTED_BYTES;
    if (now != congested) {
      congested = now;
    }
  }

  private void encodeFirstLarge() {
    Message message = large.element();
    offLoop(() -> {
      ByteString encoded = encodeLarge(message);
      long estimate = MessageCodec.estimateBytes(message);
      return () -> sendPieces(encoded, estimate);
    });
  }

  private static ByteString encodeLarge(Message message) {
    List<ByteString> parts = new ArrayList<>();
    ByteSink sink = new ByteSink(2 * MIN_SHARED_BYTES);
    MessageCodec.encode(
        message,
        sink,
        bytes -> {
          sink.varint(bytes.length);
          if (sink.size() + bytes.length < MIN_SHARED_BYTES) {
            sink.raw(bytes, 0, bytes.length);
          } else {
            parts.add(UnsafeByteOperations.unsafeWrap(sink.toByteArray()));
            parts.add(UnsafeByteOperations.unsafeWrap(bytes));
            sink.clear();
          }
        });
    parts.add(UnsafeByteOperations.unsafeWrap(sink.toByteArray()));
    return ByteString.copyFrom(parts);
  }

  private void sendPieces(ByteString rest, long estimateBytes) {
    if (!open) {
      return;
    }
    if (rest.isEmpty()) {
      large.remove();
      addUnsent(0, -estimateBytes);
      if (!large.isEmpty()) {
        encodeFirstLarge();
      }
      return;
    }
    int bytes = Math.min(rest.size(), PIECE_BYTES);
    connection.sendReliably(
        FrameKind.FORWARD_PIECE,
        Integer.BYTES + bytes,
        out -> rest.substring(0, bytes).copyTo(out.putInt(rest.size())),
        // A timer rather than a task, so that the loop reads its sockets between two pieces.
        () -> home.schedule(() -> sendPieces(rest.substring(bytes), estimateBytes), 1));
  }

  // ------------------------------------------------------------------------------ receiving

  /** Handles a frame of small messages. */
  void onFrame(ByteBuffer body) {
    ByteSource source = new ByteSource(body);
    while (source.remaining() > 0 && open) {
      handler.accept(decode(source));
    }
  }

  /** Handles a piece of a large message. */
  void onPiece(ByteBuffer body) {
    int remaining = body.remaining() > Integer.BYTES ? body.getInt() : -1;
    if (remaining < body.remaining()
        || remaining > MAX_MESSAGE_BYTES
        || (incoming != null && incoming.remaining() != remaining)) {
      throw new MalformedFrameException("invalid piece of a message with " + remaining + " bytes");
    }
    ByteBuffer message = incoming == null ? ByteBuffer.allocate(remaining) : incoming;
    message.put(body);
    incoming = message.hasRemaining() ? message : null;
    if (incoming == null) {
      offLoop(() -> {
        Message decoded = decode(new ByteSource(message.array()));
        return () -> handler.accept(decoded);
      });
    }
  }

  private static Message decode(ByteSource source) {
    try {
      return MessageCodec.decode(source);
    } catch (CorruptException e) {
      throw new MalformedFrameException("invalid forwarded message: " + e.getMessage());
    }
  }

  /** Runs work on another thread, and the task that it returns on the loop. */
  private void offLoop(Supplier<Runnable> work) {
    var unused =
        CompletableFuture.supplyAsync(work, codec)
            .thenAcceptAsync(
                task -> {
                  if (open) {
                    task.run();
                  }
                },
                home::execute)
            .exceptionally(failure -> {
              home.execute(() -> close(failure.toString()));
              return null;
            });
  }

  private void close(String cause) {
    log.warn("closing a forwarding link: peer={} cause={}", connection, cause);
    connection.close();
  }
}
