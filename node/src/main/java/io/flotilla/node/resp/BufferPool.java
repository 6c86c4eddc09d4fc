package io.flotilla.node.resp;

import java.util.ArrayDeque;

/**
 * An event loop's pool of {@link ReplyEncoder#BUFFER_BYTES} arrays, which a connection borrows from
 * its first reply until it flushes.
 *
 * <p>Single-threaded. A connection usually flushes before another one runs, so a few arrays
 * suffice. A message to many subscribers needs one per subscriber, and the excess get short arrays.
 */
final class BufferPool {
  /** Placeholder for a borrower that holds no array. */
  static final byte[] NONE = new byte[0];

  private static final int MAX_ARRAYS = 32;
  private static final int SHORT_BYTES = 1 << 10;

  private final ArrayDeque<byte[]> free = new ArrayDeque<>(MAX_ARRAYS);
  private int lent;

  /**
   * Returns an array of at least this length, which must be less than {@link
   * ReplyEncoder#BUFFER_BYTES}.
   */
  byte[] take(int minBytes) {
    if (isExhausted()) {
      return new byte[Math.max(minBytes, SHORT_BYTES)];
    }
    lent++;
    byte[] array = free.pollLast();
    return array == null ? new byte[ReplyEncoder.BUFFER_BYTES] : array;
  }

  void put(byte[] array) {
    if (array.length == ReplyEncoder.BUFFER_BYTES) {
      lent--;
      free.addLast(array);
    }
  }

  boolean isExhausted() {
    return lent >= MAX_ARRAYS;
  }
}
