package io.flotilla.statemachine.datatypes;

import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Point-in-time capture of a string. It shares the content, which the string copies on write. */
final class StringSnapshot implements ElementChunks {
  /** Determines where the fragments of a snapshot end. */
  static final int CHUNK_BYTES = 32 * 1024;

  private final int length;
  private @Nullable StringValue content;
  private LongSupplier copiedBytes;

  /**
   * Creates a capture.
   *
   * @param content never modified
   * @param copiedBytes how much the original has copied since
   */
  StringSnapshot(StringValue content, LongSupplier copiedBytes) {
    this.length = content.length();
    this.content = content;
    this.copiedBytes = copiedBytes;
  }

  @Override
  public long unsharedBytes() {
    return Math.min(length, copiedBytes.getAsLong());
  }

  @Override
  public int count() {
    return Math.ceilDiv(length, CHUNK_BYTES);
  }

  @Override
  public void emit(int chunk, ElementVisitor visitor) {
    if (content == null) {
      throw new IllegalStateException("the capture is closed");
    }
    int from = chunk * CHUNK_BYTES;
    content.forEachRun(from, from + Math.min(CHUNK_BYTES, length - from), visitor::stringChunk);
  }

  @Override
  public void close() {
    content = null;
    copiedBytes = () -> 0;
  }
}
