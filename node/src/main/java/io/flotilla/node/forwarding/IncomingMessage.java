package io.flotilla.node.forwarding;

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

  IncomingMessage(int encodedBytes) {
    this.encodedBytes = encodedBytes;
    this.missingBytes = encodedBytes;
  }

  /**
   * Reserves the memory of the run that starts with this piece.
   *
   * @throws CorruptException if it is not a run
   */
  void reserve(RunMemory.Account origin, long bytes, ByteBuffer firstPiece) {
    Message.Header run = MessageCodec.decodeHeader(new ByteSource(firstPiece.duplicate()));
    RunMemory.Account memory = origin.of(run.isUrgent());
    MemoryRejection reason = memory.reserveInTurn(bytes, run.client());
    if (reason == null) {
      release = () -> memory.release(bytes);
    } else {
      rejection = link -> memory.reject(reason, run, bytes, link);
    }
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
