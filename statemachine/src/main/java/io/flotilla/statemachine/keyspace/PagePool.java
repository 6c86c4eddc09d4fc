package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HeapTally;
import java.util.ArrayDeque;

/**
 * A shard's spare pages and its buffer for compaction. Pages are old when a range releases them, so
 * reusing them keeps garbage out of the old generation.
 */
final class PagePool {
  /** At most 512 KiB, which is what the largest range holds. */
  private static final int MAX_PAGES = 128;

  private final ArrayDeque<byte[]> pages = new ArrayDeque<>();
  private byte[] buffer = {};

  /** Returns a spare full-size page with any content, or else a new page of this length. */
  byte[] take(int length) {
    byte[] page = pages.pollLast();
    return page == null ? new byte[length] : page;
  }

  /** Takes over a full-size page. */
  void release(byte[] page) {
    if (pages.size() < MAX_PAGES) {
      pages.addLast(page);
    }
  }

  /** The most heap that the spare pages and the buffer take, which padding can double. */
  long heapBytes() {
    return pages.size() * HeapTally.arrayBytes(RecordPages.MAX_PAGE_BYTES) + 2L * buffer.length;
  }

  /** Returns an array of at least this length, for use until the next call. */
  byte[] buffer(int length) {
    if (buffer.length < length) {
      buffer = new byte[length + length / 4];
    }
    return buffer;
  }
}
