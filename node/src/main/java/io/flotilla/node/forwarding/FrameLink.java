package io.flotilla.node.forwarding;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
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
 *   FORWARD_SIZE   := heap_bytes:u64            optional, before the first piece of a run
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

  /** Above the largest reply that this node accepts. */
  private static final long MAX_MESSAGE_BYTES =
      Math.min(Integer.MAX_VALUE - 8, 3 * HeapPlan.ofProcess().bytes(HeapShare.FORWARDED_REPLY));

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
  private @Nullable IncomingMessage incoming;

  /** The heap size of the next large run, which for short arguments is many times its length. */
  private long announcedBytes;

  /** Null at an origin. */
  private RunMemory.@Nullable Account runMemory;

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

  /** Makes this the leader's end, which receives only the large runs that it has memory for. */
  void limitRuns(RunMemory.Account memory) {
    runMemory = memory;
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
    addUnsent(0, -unsentLargeBytes);
    if (incoming != null) {
      incoming.release();
      incoming = null;
    }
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
    if (largeBytes != 0 && runMemory != null) {
      runMemory.setUnsentResultBytes(unsentLargeBytes);
    }
    boolean now = unsentSmallBytes + unsentLargeBytes > CONGESTED_BYTES;
    if (now != congested) {
      congested = now;
    }
  }

  private void encodeFirstLarge() {
    Message message = large.element();
    offLoop(
        () -> {
          ByteString encoded = encodeLarge(message);
          long estimate = MessageCodec.estimateBytes(message);
          return () -> {
            if (message instanceof Message.Execute) {
              connection.sendReliably(
                  FrameKind.FORWARD_SIZE, Long.BYTES, out -> out.putLong(estimate), () -> {});
            }
            sendPieces(encoded, estimate);
          };
        },
        () -> {});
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

  /** Handles the size of the next large run. */
  void onSize(ByteBuffer body) {
    if (body.remaining() < Long.BYTES) {
      throw new MalformedFrameException("invalid size of a message");
    }
    announcedBytes = body.getLong();
  }

  /** Handles a piece of a large message. */
  void onPiece(ByteBuffer body) {
    if (!open) {
      return;
    }
    int remaining = body.remaining() > Integer.BYTES ? body.getInt() : -1;
    if (remaining < body.remaining()
        || (runMemory == null && remaining > MAX_MESSAGE_BYTES)
        || (incoming != null && incoming.missingBytes() != remaining)) {
      throw new MalformedFrameException("invalid piece of a message with " + remaining + " bytes");
    }
    IncomingMessage message = incoming == null ? begin(remaining, body) : incoming;
    message.add(body);
    incoming = message.missingBytes() > 0 ? message : null;
    if (incoming == null) {
      complete(message);
    }
  }

  private IncomingMessage begin(int encodedBytes, ByteBuffer firstPiece) {
    IncomingMessage message = new IncomingMessage(encodedBytes);
    if (runMemory != null) {
      try {
        message.reserve(runMemory, Math.max(encodedBytes, announcedBytes), firstPiece);
      } catch (CorruptException e) {
        throw malformed(e);
      }
    }
    announcedBytes = 0;
    return message;
  }

  /** A rejection waits for the last piece, so that the origin never queues a run twice. */
  private void complete(IncomingMessage message) {
    Consumer<Link> rejection = message.rejection();
    if (rejection != null) {
      rejection.accept(this);
      return;
    }
    // The handler reserves the memory again, in the same task of the loop.
    offLoop(
        () -> {
          Message decoded = decode(message.content());
          return () -> handler.accept(decoded);
        },
        message::release);
  }

  private static Message decode(ByteSource source) {
    try {
      return MessageCodec.decode(source);
    } catch (CorruptException e) {
      throw malformed(e);
    }
  }

  private static MalformedFrameException malformed(CorruptException cause) {
    return new MalformedFrameException("invalid forwarded message: " + cause.getMessage());
  }

  /**
   * Runs work on another thread, and the task that it returns on the loop.
   *
   * @param onDone runs just before that task, even if the work has failed or the link has closed
   */
  private void offLoop(Supplier<Runnable> work, Runnable onDone) {
    var unused =
        CompletableFuture.supplyAsync(work, codec)
            .whenCompleteAsync(
                (task, failure) -> {
                  onDone.run();
                  if (open && failure == null) {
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
