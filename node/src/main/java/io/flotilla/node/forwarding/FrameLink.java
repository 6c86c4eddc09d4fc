package io.flotilla.node.forwarding;

import com.google.protobuf.ByteString;
import io.flotilla.node.forwarding.IncomingMessage.LongString;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.peer.FrameKind;
import io.flotilla.node.peer.MalformedFrameException;
import io.flotilla.node.peer.PeerConnection;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.bytes.BlockWriter;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SharingWriter;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A {@link Link} over a connection of the peer mesh.
 *
 * <pre>
 *   FORWARD        := message*                  the small messages of one pass of the loop
 *   FORWARD_PIECE  := remaining:u32 byte*       part of one large message; remaining includes it
 *   FORWARD_SIZE   := bytes:u64 [heap_bytes:u64 decoding_bytes:u64 credit:u64 long_string*]
 *                                               optional, before a first piece; see Footprint
 *   long_string    := offset:u64 length:u64     see IncomingMessage
 *   FORWARD_CREDIT                              see ResultWindow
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

  /** Four pieces with their headers fill a small region of the heap. */
  private static final int PIECE_BYTES = (256 << 10) - 64;

  private static final int INITIAL_BUFFER_BYTES = 16 << 10;

  /** A larger buffer is not kept beyond one pass of the loop. */
  private static final int MAX_IDLE_BUFFER_BYTES = 256 << 10;

  /** Shorter arrays are copied into a large message; longer ones are shared with it. */
  private static final int MIN_SHARED_BYTES = 64 << 10;

  /** The unsent bytes at which large replies wait. */
  private static final long CONGESTED_BYTES = 16 << 20;

  /** The unsent bytes of small messages at which the link is closed, because they cannot wait. */
  private static final long MAX_UNSENT_SMALL_BYTES = 64 << 20;

  /** Above the largest reply that this node accepts. */
  private static final long MAX_MESSAGE_BYTES =
      Math.min(Integer.MAX_VALUE - 8, 3 * HeapPlan.ofProcess().bytes(HeapShare.FORWARDED_REPLY));

  /** A large message, and the credit that it uses at its origin. */
  private record Large(Message message, Footprint size, long creditBytes) {}

  /** A large message's bytes, of which it shares some with the message. */
  private record Encoded(ByteString bytes, long sharedBytes, List<LongString> longStrings) {}

  private final PeerConnection connection;
  private final MemoryPool pool;
  private final ConnectionLoop home;
  private final Executor codec;
  private final BlockWriter smallBlocks = this::writeSmallBlock;
  private Consumer<Message> handler = message -> {};

  private ByteSink small = new ByteSink(INITIAL_BUFFER_BYTES);
  private boolean flushPosted;
  private long unsentSmallBytes;

  /** The large messages that are not completely written. Only the first one is encoded. */
  private final ArrayDeque<Large> large = new ArrayDeque<>();

  private long unsentLargeBytes;

  /** The part of the first large message that its encoding has copied. */
  private long copiedBytes;

  /** The large message being received; null between messages. */
  private @Nullable IncomingMessage incoming;

  /** The size of the next large message, and the credit that it uses. */
  private Footprint announced = Footprint.atMost(0);

  private long announcedCreditBytes;
  private final List<LongString> announcedStrings = new ArrayList<>(0);

  /** Null at an origin. */
  private RunMemory.@Nullable Account runMemory;

  /** Null at a leader. */
  private @Nullable ResultGrants grants;

  private final ResultWindow window = new ResultWindow(this);

  /** The encoded messages that the socket has not taken and, at a leader, all unsent replies. */
  private Reservation unsent;

  private volatile boolean holdsLoggedResult;
  private volatile boolean isSocketBehind;
  private volatile boolean open = true;
  private boolean closing;

  /**
   * Creates the link.
   *
   * @param codec encodes and decodes large messages
   */
  FrameLink(PeerConnection connection, ConnectionLoop home, Executor codec, MemoryPool pool) {
    this.pool = pool;
    this.unsent = pool.open(MemoryUse.RESULTS);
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

  /** Makes this the origin's end, which receives only the results that it has memory for. */
  void limitResults() {
    unsent = pool.open(MemoryUse.FORWARDED);
    grants = new ResultGrants(this, pool, home);
  }

  @Override
  public boolean isOpen() {
    return open;
  }

  /** A link that holds nothing is not congested, so a slow origin does not stop the others. */
  @Override
  public boolean isCongested() {
    long bytes = unsent.bytes();
    return bytes > CONGESTED_BYTES || (bytes > 0 && pool.isFull(MemoryUse.RESULTS));
  }

  /** Writes go on while only the results of reads wait for their origin. */
  @Override
  public boolean hasBacklog() {
    return isSocketBehind || (holdsLoggedResult && isCongested());
  }

  @Override
  public void addBuiltReplies(long deltaBytes) {
    unsent.add(deltaBytes);
  }

  /** Counts the results that wait in the window. */
  void addWaiting(long deltaBytes, boolean anyIsLogged) {
    unsent.add(deltaBytes);
    holdsLoggedResult = anyIsLogged;
  }

  /** Called when the connection has closed. */
  void closed() {
    open = false;
    large.clear();
    window.clear();
    addUnsent(-unsentSmallBytes, -unsentLargeBytes);
    addCopied(-copiedBytes);
    if (grants != null) {
      grants.close();
    }
    if (incoming != null) {
      incoming.release();
      incoming = null;
    }
  }

  // ------------------------------------------------------------------------------ sending

  @Override
  public void send(Message message) {
    var unused = transmit(message, Footprint.of(message), 0);
  }

  @Override
  public void sendInTurn(Message.Result result, boolean isLogged) {
    if (open) {
      window.send(result, isLogged);
    }
  }

  /** Sends a message, and returns whether it travels in pieces. */
  boolean transmit(Message message, Footprint size, long creditBytes) {
    if (!open) {
      return false;
    }
    // Results may share their replies, so a backlog of them stays unencoded.
    if (size.isLarge()
        || (unsentSmallBytes > CONGESTED_BYTES && message instanceof Message.Result)) {
      large.add(new Large(message, size, creditBytes));
      addUnsent(0, size.heapBytes());
      if (large.size() == 1) {
        encodeFirstLarge();
      }
      return true;
    }
    MessageCodec.encode(message, small, smallBlocks);
    if (small.size() >= MAX_SMALL_BYTES) {
      flush();
    }
    if (!flushPosted) {
      flushPosted = true;
      home.execute(() -> {
        flushPosted = false;
        flush();
        if (small.array().length > MAX_IDLE_BUFFER_BYTES) {
          small = new ByteSink(INITIAL_BUFFER_BYTES);
        }
      });
    }
    return false;
  }

  /** Sends a frame of numbers, after the small messages so far. */
  void sendNumbers(FrameKind kind, long... numbers) {
    flush();
    if (open) {
      connection.sendReliably(
          kind,
          Long.BYTES * numbers.length,
          out -> Arrays.stream(numbers).forEach(out::putLong),
          () -> {});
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
          () -> addUnsent(open ? -bytes : 0, 0));
    }
    small.clear();
  }

  private void addUnsent(long smallBytes, long largeBytes) {
    unsentSmallBytes += smallBytes;
    unsentLargeBytes += largeBytes;
    // A run's connection has reserved its arguments.
    unsent.add(smallBytes + (grants == null ? largeBytes : 0));
    boolean now = unsentSmallBytes + unsentLargeBytes > CONGESTED_BYTES;
    if (now != isSocketBehind) {
      isSocketBehind = now;
    }
  }

  private void addCopied(long deltaBytes) {
    copiedBytes += deltaBytes;
    unsent.add(deltaBytes);
  }

  private void encodeFirstLarge() {
    Large first = large.element();
    Footprint size = first.size;
    offLoop(
        () -> {
          Encoded encoded = encodeLarge(first.message);
          LongStream.Builder numbers = LongStream.builder();
          numbers.add(size.bytes()).add(size.heapBytes()).add(size.decodingBytes());
          numbers.add(first.creditBytes);
          encoded.longStrings.forEach(each -> numbers.add(each.offset()).add(each.length()));
          return () -> {
            addCopied(encoded.bytes.size() - encoded.sharedBytes);
            sendNumbers(FrameKind.FORWARD_SIZE, numbers.build().toArray());
            sendPieces(encoded.bytes);
          };
        },
        () -> {});
  }

  /** Its parts alternate between copied bytes and a shared string. */
  private static Encoded encodeLarge(Message message) {
    SharingWriter writer = new SharingWriter(MIN_SHARED_BYTES);
    MessageCodec.encode(message, writer.sink(), writer);
    List<ByteString> parts = writer.finish();
    List<LongString> longStrings = new ArrayList<>(0);
    long sharedBytes = 0;
    for (int i = 1, offset = 0; i < parts.size(); i += 2) {
      offset += parts.get(i - 1).size();
      int length = parts.get(i).size();
      if (length >= LongString.MIN_BYTES) {
        longStrings.add(new LongString(offset, length));
      }
      offset += length;
      sharedBytes += length;
    }
    return new Encoded(ByteString.copyFrom(parts), sharedBytes, longStrings);
  }

  private void sendPieces(ByteString rest) {
    if (!open) {
      return;
    }
    if (rest.isEmpty()) {
      addUnsent(0, -large.remove().size.heapBytes());
      addCopied(-copiedBytes);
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
        () -> home.schedule(() -> sendPieces(rest.substring(bytes)), 1));
  }

  // ------------------------------------------------------------------------------ receiving

  /** Handles a frame of small messages. */
  void onFrame(ByteBuffer body) {
    ByteSource source = new ByteSource(body);
    while (source.remaining() > 0 && open) {
      handler.accept(decode(source));
    }
  }

  /** Handles the size of the next large message. */
  void onSize(ByteBuffer body) {
    if (body.remaining() < Long.BYTES) {
      throw new MalformedFrameException("invalid size of a message");
    }
    long bytes = body.getLong();
    announcedStrings.clear();
    if (body.remaining() < 3 * Long.BYTES) {
      announced = Footprint.atMost(bytes);
    } else {
      announced = new Footprint(bytes, body.getLong(), body.getLong());
      announcedCreditBytes = body.getLong();
      while (body.remaining() >= 2 * Long.BYTES) {
        announcedStrings.add(new LongString((int) body.getLong(), (int) body.getLong()));
      }
    }
  }

  /** Handles a frame of the flow control for results. */
  void onCredit(ByteBuffer body) {
    if (open && grants != null) {
      grants.onRequest(body);
    } else if (open) {
      window.onGrant(body);
    }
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
    Footprint size = announced.bytes() == 0 ? Footprint.atMost(encodedBytes) : announced;
    IncomingMessage message;
    try {
      message =
          new IncomingMessage(
              encodedBytes,
              announcedStrings,
              codec,
              pool.open(runMemory == null ? MemoryUse.REPLIES : MemoryUse.LARGE_FORWARDED));
      if (runMemory != null) {
        message.reserve(runMemory, size, firstPiece);
      }
    } catch (CorruptException e) {
      throw malformed(e);
    }
    if (runMemory == null) {
      message.count(pool.open(MemoryUse.REPLIES), size);
      if (grants != null) {
        grants.release(announcedCreditBytes);
      }
    }
    announced = Footprint.atMost(0);
    announcedCreditBytes = 0;
    announcedStrings.clear();
    return message;
  }

  /** A rejection waits for the last piece, so that the origin never queues a run twice. */
  private void complete(IncomingMessage message) {
    Consumer<Link> rejection = message.rejection();
    if (rejection != null) {
      rejection.accept(this);
      return;
    }
    offLoop(
        () -> {
          Message decoded = decode(message.content());
          return () -> message.deliver(() -> handler.accept(decoded));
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
   * @param onDone runs just after that task, even if the work has failed or the link has closed
   */
  private void offLoop(Supplier<Runnable> work, Runnable onDone) {
    var unused =
        CompletableFuture.supplyAsync(work, codec)
            .whenCompleteAsync(
                (task, failure) -> {
                  try {
                    if (open && failure == null) {
                      task.run();
                    }
                  } finally {
                    onDone.run();
                  }
                },
                home::execute)
            .exceptionally(failure -> {
              home.execute(() -> close(failure.toString()));
              return null;
            });
  }

  /** Acts once, because further sends can fail before {@link #closed} is called. */
  private void close(String cause) {
    if (!closing) {
      closing = true;
      log.warn("closing a forwarding link: peer={} cause={}", connection, cause);
      connection.close();
    }
  }
}
