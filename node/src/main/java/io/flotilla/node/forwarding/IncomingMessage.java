package io.flotilla.node.forwarding;

import io.flotilla.node.heap.Reservation;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A large message whose pieces are arriving. A run reserves its memory with its first piece; if it
 * is rejected, its pieces are discarded.
 *
 * <p>Confined to the home loop, except that one other thread reads the complete message.
 */
final class IncomingMessage {
  private final Queue<byte[]> pieces = new ArrayDeque<>();
  private final int encodedBytes;
  private int missingBytes;
  private @Nullable Consumer<Link> rejection;
  private Runnable release = () -> {};
  private Consumer<Runnable> delivery = Runnable::run;

  IncomingMessage(int encodedBytes) {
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
    if (rejection == null) {
      byte[] copy = new byte[piece.remaining()];
      piece.get(copy);
      pieces.add(copy);
    }
  }

  /** The complete message. Reading frees its pieces, so only one value is on the heap twice. */
  ByteSource content() {
    return new ByteSource(nextPiece(), this::nextPiece).withTotalBytes(encodedBytes);
  }

  private byte[] nextPiece() {
    if (pieces.isEmpty()) {
      throw new CorruptException("unexpected end of input");
    }
    return pieces.remove();
  }
}
