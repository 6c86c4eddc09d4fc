package io.flotilla.node.forwarding;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.heap.Reservation;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A large message whose pieces are arriving. A run reserves its memory with its first piece; if it
 * is rejected, its pieces are discarded. A {@link LongString} is received into one array, which the
 * decoded message takes over. Another thread allocates a huge one, because touching that much fresh
 * memory can take longer than an election.
 *
 * <p>Confined to the home loop, except that one other thread reads the complete message.
 */
final class IncomingMessage {
  /** The position of a string of at least {@link #MIN_BYTES} in an encoded message. */
  record LongString(int offset, int length) {
    static final int MIN_BYTES = 1 << 20;

    int end() {
      return offset + length;
    }
  }

  private static final int HUGE_BYTES = 32 << 20;

  private final ArrayDeque<byte[]> pieces = new ArrayDeque<>();

  /** Those that are not complete, in the order of their offsets. */
  private final Queue<LongString> longStrings;

  private final int encodedBytes;
  private final Executor allocator;

  /** The pieces that have arrived during an allocation, and their memory. */
  private final Queue<ByteBuffer> backlog = new ArrayDeque<>();

  private final Reservation backlogMemory;
  private @Nullable FutureTask<byte[]> allocation;
  private int missingBytes;
  private int copiedBytes;
  private @Nullable Consumer<Link> rejection;
  private Runnable release = () -> {};
  private Consumer<Runnable> delivery = Runnable::run;

  /**
   * Starts a message.
   *
   * @throws CorruptException if the strings overlap, or lie outside the message
   */
  IncomingMessage(
      int encodedBytes,
      List<LongString> longStrings,
      Executor allocator,
      Reservation backlogMemory) {
    this.allocator = allocator;
    this.backlogMemory = backlogMemory;
    int end = 0;
    for (LongString each : longStrings) {
      if (each.offset < end || each.length <= 0 || each.length > encodedBytes - each.offset) {
        throw new CorruptException("invalid position of a string: " + each);
      }
      end = each.end();
    }
    this.longStrings = new ArrayDeque<>(longStrings);
    this.encodedBytes = encodedBytes;
    this.missingBytes = encodedBytes;
  }

  /**
   * Reserves the memory of the run that starts with this piece.
   *
   * @throws CorruptException if it is not a run
   */
  void reserve(RunMemory.Account origin, Footprint size, ByteBuffer firstPiece) {
    Message.Header run = MessageCodec.decodeHeader(new ByteSource(firstPiece.duplicate()));
    RunMemory.Claim claim = new RunMemory.Claim(run, size, size.decodingBytes());
    MemoryRejection reason = origin.reserve(claim);
    if (reason == null) {
      release = () -> origin.release(claim);
      delivery = origin::withoutLimit;
    } else {
      rejection = link -> origin.reject(reason, claim, link);
    }
  }

  /** Counts a message to an origin, which has granted the memory or cannot refuse it. */
  void count(Reservation memory, Footprint size) {
    memory.add(size.decodingBytes());
    release = memory::close;
  }

  /** Runs the handler of the decoded message, which takes over its memory. */
  void deliver(Runnable handler) {
    delivery.accept(handler);
  }

  /** Ends the reservation. Called once. */
  void release() {
    backlogMemory.close();
    release.run();
  }

  /** Sends the result for a rejected run; otherwise null. */
  @Nullable Consumer<Link> rejection() {
    return rejection;
  }

  int missingBytes() {
    return missingBytes;
  }

  void add(ByteBuffer piece) {
    missingBytes -= piece.remaining();
    if (rejection == null && !(copyBacklog() && copy(piece))) {
      backlogMemory.add(piece.remaining());
      backlog.add(ByteBuffer.allocate(piece.remaining()).put(piece).flip());
    }
  }

  /** Returns false if the rest must wait for an allocation. */
  private boolean copyBacklog() {
    while (!backlog.isEmpty() && copy(backlog.element())) {
      backlogMemory.add(-backlog.remove().capacity());
    }
    return backlog.isEmpty();
  }

  private boolean copy(ByteBuffer piece) {
    while (piece.hasRemaining() && !awaitsAllocation()) {
      copiedBytes += copyPart(piece, copiedBytes);
    }
    return !piece.hasRemaining();
  }

  private boolean awaitsAllocation() {
    LongString next = longStrings.peek();
    if (allocation == null
        && next != null
        && next.offset == copiedBytes
        && next.length > HUGE_BYTES) {
      allocation = new FutureTask<>(() -> new byte[next.length]);
      allocator.execute(allocation);
    }
    return allocation != null && !allocation.isDone();
  }

  /** Copies bytes up to the next start or end of a long string, and returns their number. */
  private int copyPart(ByteBuffer piece, int offset) {
    LongString next = longStrings.peek();
    if (next == null || offset < next.offset) {
      int bytes = Math.min(piece.remaining(), (next == null ? encodedBytes : next.offset) - offset);
      pieces.add(new byte[bytes]);
      piece.get(pieces.getLast());
      return bytes;
    }
    if (offset == next.offset) {
      pieces.add(allocation == null ? new byte[next.length] : allocation.resultNow());
      allocation = null;
    }
    int bytes = Math.min(piece.remaining(), next.end() - offset);
    piece.get(pieces.getLast(), offset - next.offset, bytes);
    if (offset + bytes == next.end()) {
      longStrings.remove();
    }
    return bytes;
  }

  /** The complete message. Reading frees its pieces, so only one string is on the heap twice. */
  ByteSource content() {
    while (!copyBacklog()) {
      FutureTask<byte[]> awaited = requireNonNull(allocation);
      awaited.run(); // unless the allocator has started it
      try {
        var unused = awaited.get();
      } catch (InterruptedException | ExecutionException e) {
        throw new IllegalStateException("cannot allocate a string of a message", e);
      }
    }
    return new ByteSource(nextPiece(), this::nextPiece)
        .withTotalBytes(encodedBytes)
        .withOwnedChunks();
  }

  private byte[] nextPiece() {
    if (pieces.isEmpty()) {
      throw new CorruptException("unexpected end of input");
    }
    return pieces.remove();
  }
}
