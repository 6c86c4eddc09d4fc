package io.flotilla.node.resp;

import java.util.ArrayDeque;

/**
 * An event loop's arrays of {@link ReplyEncoder#BUFFER_BYTES}: lent to a connection between its
 * first reply and its flush.
 *
 * <p>One thread. A connection usually flushes before another one gets the thread, so a few arrays
 * are enough. A message to many subscribers needs one for each, and those get short ones.
 */
final class BufferPool {
  /** The array of a borrower that has borrowed nothing. */
  static final byte[] NONE = new byte[0];

  private static final int MAX_ARRAYS = 32;
  private static final int SHORT_BYTES = 1 << 10;

  private final ArrayDeque<byte[]> free = new ArrayDeque<>(MAX_ARRAYS);
  private int lent;

  /** An array of at least this length, which is less than {@link ReplyEncoder#BUFFER_BYTES}. */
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
