package io.flotilla.statemachine.archive;

import java.util.Arrays;

/**
 * The entries of one log that need more of another log than any earlier entry. Only those can be
 * the first entry that a cut must exclude.
 *
 * <p>Both indexes rise, so each pair is stored as two differences, usually of one byte each. They
 * are read backward: seven bits per byte, with the high bit set if the preceding byte belongs to
 * the same number.
 */
final class RisingDependencies {
  private static final int MAX_PAIR_BYTES = 20;

  private byte[] bytes = new byte[2 * MAX_PAIR_BYTES];
  private int size;
  private long lastIndex = -1;
  private long lastNeeded = -1;

  /** Records that the entry at this index needs the other log up to that index. */
  void add(long index, long needed) {
    if (index < lastIndex) {
      throw new IllegalArgumentException("entry " + index + " was added after entry " + lastIndex);
    }
    if (needed > lastNeeded) {
      if (bytes.length - size < MAX_PAIR_BYTES) {
        bytes = Arrays.copyOf(bytes, Math.addExact(bytes.length, bytes.length / 2));
      }
      write(index - lastIndex);
      write(needed - lastNeeded);
      lastIndex = index;
      lastNeeded = needed;
    }
  }

  private void write(long difference) {
    bytes[size++] = (byte) (difference & 0x7f);
    for (long rest = difference >>> 7; rest != 0; rest >>>= 7) {
      bytes[size++] = (byte) (rest | 0x80);
    }
  }

  /** Moves from the last entry toward the first as the other log is shortened. */
  final class Cursor {
    private int position = size;
    private long index = lastIndex;
    private long needed = lastNeeded;
    private long limit = Long.MAX_VALUE;

    /**
     * Returns the index before the first entry that needs more than is available, or {@link
     * Long#MAX_VALUE}. The argument must not increase between calls.
     */
    long lastIndexWithin(long available) {
      while (position > 0 && needed > available) {
        limit = index - 1;
        needed -= read();
        index -= read();
      }
      return limit;
    }

    private long read() {
      long difference = 0;
      byte next;
      do {
        next = bytes[--position];
        difference = difference << 7 | (next & 0x7f);
      } while (next < 0);
      return difference;
    }
  }
}
