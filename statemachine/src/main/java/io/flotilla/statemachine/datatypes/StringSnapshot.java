package io.flotilla.statemachine.datatypes;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Point-in-time capture of a string, emitted in chunks while the string is modified in place.
 *
 * <pre>
 *   array   [ done  | done  | 2     | 3     | 4     | 5 … ]      shared with the string
 *   saved   [                       | old 3 |             ]      copied before SETRANGE, SETBIT
 * </pre>
 *
 * <p>The array is shared. The string calls {@link #beforeOverwriting} before each write, and the
 * affected chunks that have not been emitted are copied first. APPEND writes past the captured
 * length and needs no copy. A string that outgrows its array leaves the old one to its captures.
 * Capturing even 512 MB therefore takes constant time, and the extra memory is the chunks
 * overwritten in the meantime.
 */
final class StringSnapshot implements ElementChunks {
  /** Small enough to be copied within a few µs before a SETBIT. */
  static final int CHUNK_BYTES = 32 * 1024;

  private byte[] array;
  private final int length;
  private byte @Nullable [] @Nullable [] saved;
  private int emitted;
  private int unsharedBytes;
  private @Nullable StringSnapshot next;

  StringSnapshot(byte[] array, int length, @Nullable StringSnapshot next) {
    this.array = array;
    this.length = length;
    this.next = next;
  }

  /** The next older capture of the same string. */
  @Nullable StringSnapshot next() {
    return next;
  }

  /** Unlinks finished captures from this chain and returns its new head. */
  @Nullable StringSnapshot pruneFinished() {
    StringSnapshot open = next == null ? null : next.pruneFinished();
    next = open;
    return emitted < count() ? this : open;
  }

  /**
   * Saves the unemitted chunks that overlap the bytes from {@code from} to {@code to}, exclusive.
   */
  void beforeOverwriting(int from, int to) {
    int end = Math.min(to, length);
    for (int chunk = Math.max(from / CHUNK_BYTES, emitted);
        chunk * (long) CHUNK_BYTES < end;
        chunk++) {
      if (saved == null) {
        saved = new byte[count()][];
      }
      if (saved[chunk] == null) {
        int start = chunk * CHUNK_BYTES;
        saved[chunk] = Arrays.copyOfRange(array, start, start + lengthOf(chunk));
        unsharedBytes += lengthOf(chunk);
      }
    }
  }

  /** Called when the string moves to another array. */
  void detach() {
    unsharedBytes = length;
  }

  @Override
  public long unsharedBytes() {
    return unsharedBytes;
  }

  private int lengthOf(int chunk) {
    return Math.min(CHUNK_BYTES, length - chunk * CHUNK_BYTES);
  }

  @Override
  public int count() {
    return (int) ((length + CHUNK_BYTES - 1L) / CHUNK_BYTES);
  }

  @Override
  public void emit(int chunk, ElementVisitor visitor) {
    byte[] copy = saved == null ? null : saved[chunk];
    if (copy != null) {
      visitor.stringChunk(copy, 0, copy.length);
    } else {
      visitor.stringChunk(array, chunk * CHUNK_BYTES, lengthOf(chunk));
    }
    emitted = chunk + 1;
    if (saved != null) {
      saved[chunk] = null;
    }
  }

  @Override
  public void close() {
    emitted = count();
    saved = null;
    array = new byte[0];
  }
}
