package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HeapTally;
import java.util.Arrays;

/**
 * The space for one range's {@link PackedRecord}s: a list of pages that is filled from the front.
 *
 * <pre>
 *   [ record  dead  record  · ] [ record  record  dead · ] [ record | free ]
 *                                                            tail    end
 * </pre>
 *
 * <p>An address is a page number and an offset. A freed record remains as dead bytes until the
 * range compacts itself. Growth adds a page and copies nothing, except that a small range has a
 * short last page, so that its free space stays proportional to its records.
 *
 * <p>Invariant: only the last page may be shorter than {@link #FULL_BYTES}.
 */
final class RecordPages {
  static final int ADDRESS_BITS = 23;

  /** An address that no record has. */
  static final int NO_ADDRESS = (1 << ADDRESS_BITS) - 1;

  private static final int OFFSET_BITS = 12;
  static final int MAX_PAGE_BYTES = 1 << OFFSET_BITS;

  /** A page of at least this length is full-size: it does not grow, and it is reused. */
  private static final int FULL_BYTES = MAX_PAGE_BYTES - PackedRecord.MAX_BYTES;

  /** Compaction starts above this fraction of dead bytes, and so moves this many bytes for each. */
  private static final int DEAD_FRACTION = 8;

  /** Dead or free bytes that are never worth reclaiming. */
  private static final int TOLERATED_BYTES = 64;

  private static final int OBJECT_BYTES = 40;

  private static final byte[] NO_PAGE = {};

  private byte[][] pages = {NO_PAGE};

  /** The same as the first of the pages. A small range has no other, so this saves a cache miss. */
  private byte[] firstPage = NO_PAGE;

  private int count = 1;
  private int tail;
  private int end;
  private int liveBytes;
  private int deadBytes;
  private int pageHeapBytes;

  byte[] page(int address) {
    return address < MAX_PAGE_BYTES ? firstPage : pages[address >>> OFFSET_BITS];
  }

  static int offset(int address) {
    return address & (MAX_PAGE_BYTES - 1);
  }

  /** Loads what {@link #page} needs into the CPU cache, and returns a number from it. */
  int prefetch() {
    return count == 1 ? firstPage.length : pages.length;
  }

  /** The same for the place of the next record. */
  int prefetchEnd() {
    byte[] page = pages[tail];
    return end < page.length ? page[end] : 0;
  }

  /** The heap that it takes, with its dead and free bytes. */
  int heapBytes() {
    return OBJECT_BYTES
        + (int) HeapTally.arrayBytes((long) HeapTally.REFERENCE_BYTES * pages.length)
        + pageHeapBytes;
  }

  private static int heapBytesOf(byte[] page) {
    return page.length == 0 ? 0 : (int) HeapTally.arrayBytes(page.length);
  }

  int liveBytes() {
    return liveBytes;
  }

  /**
   * Returns the address for a new record. This may replace the array of the last page.
   *
   * @param upcomingBytes the length of the records that are known to follow
   */
  int allocate(int length, int upcomingBytes, PagePool pool) {
    if (end + length > pages[tail].length) {
      makeRoom(length, Math.max(length + upcomingBytes, liveBytes / 4), pool);
    }
    int address = tail << OFFSET_BITS | end;
    end += length;
    liveBytes += length;
    return address;
  }

  private void makeRoom(int length, int wantedBytes, PagePool pool) {
    if (pages[tail].length >= FULL_BYTES) {
      nextPage();
      if (length <= pages[tail].length) {
        return;
      }
    }
    // Records of equal length, which are common, fill the page exactly.
    int capacity = end + Math.min(wantedBytes, MAX_PAGE_BYTES - end) / length * length;
    replace(
        tail,
        end == 0 && capacity >= FULL_BYTES
            ? pool.take(capacity)
            : Arrays.copyOf(pages[tail], capacity),
        pool);
  }

  private void nextPage() {
    end = 0;
    if (++tail == count) {
      if (count == NO_ADDRESS >>> OFFSET_BITS) {
        throw new AssertionError("range has " + count + " pages, although it splits far earlier");
      }
      if (count == pages.length) {
        pages = Arrays.copyOf(pages, 2 * count);
      }
      pages[count++] = NO_PAGE;
    }
  }

  /** Frees a record, or the end of one. */
  void free(int address, int length) {
    liveBytes -= length;
    if (address >>> OFFSET_BITS == tail && offset(address) + length == end) {
      end -= length;
    } else {
      deadBytes += length;
    }
  }

  /** Whether too much space would be unused even after adding a record of this length. */
  boolean needsCompaction(int upcomingBytes) {
    return deadBytes > liveBytes / DEAD_FRACTION + TOLERATED_BYTES
        || isLastPageTooLong(upcomingBytes);
  }

  private boolean isLastPageTooLong(int upcomingBytes) {
    int freeBytes = pages[tail].length - end - upcomingBytes;
    return freeBytes > (liveBytes + upcomingBytes) / 2 + TOLERATED_BYTES;
  }

  /** Frees all records but keeps the pages. Call {@link #trim} after filling them again. */
  void rewind() {
    tail = 0;
    end = 0;
    liveBytes = 0;
    deadBytes = 0;
  }

  /** Releases the space after the last record, except for one more of this length. */
  void trim(int upcomingBytes, PagePool pool) {
    while (count > tail + 1) {
      replace(--count, NO_PAGE, pool);
    }
    if (isLastPageTooLong(upcomingBytes)) {
      replace(tail, Arrays.copyOf(pages[tail], end + upcomingBytes + liveBytes / 8), pool);
    }
  }

  private void replace(int number, byte[] page, PagePool pool) {
    if (pages[number].length >= FULL_BYTES) {
      pool.release(pages[number]);
    }
    pageHeapBytes += heapBytesOf(page) - heapBytesOf(pages[number]);
    pages[number] = page;
    firstPage = pages[0];
  }
}
