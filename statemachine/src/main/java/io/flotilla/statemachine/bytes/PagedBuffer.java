package io.flotilla.statemachine.bytes;

import static io.flotilla.statemachine.bytes.PagedBytes.PAGE_BYTES;

import java.util.Arrays;
import java.util.BitSet;
import java.util.Objects;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A long byte string that changes in place, and copies a page before it first writes to a shared
 * one. Growing it moves at most the last page.
 *
 * <pre>
 *   frozen   [ 0 | 1  | 2 ]          held by a reply, a snapshot or another key
 *   buffer   [ 0 | 1' | 2' | 3 ]     after a write to page 1 and an append
 * </pre>
 *
 * <p>Invariant: the bytes of the last page beyond the length are zero.
 */
public final class PagedBuffer {
  /** This object, its counter and an empty set of owned pages. */
  private static final int OBJECT_BYTES = 104;

  private byte[][] pages;
  private int length;

  /** The content, if it has not changed since it was frozen. It then shares the table too. */
  private @Nullable PagedBytes frozen;

  /** The pages that were allocated since the last freeze; null while it is frozen. */
  private @Nullable BitSet owned;

  /** An array, so that {@link #trackCopiedBytes} does not retain the pages. */
  private final long[] copiedBytes = {0};

  /** Starts with this content, without copying it. */
  public PagedBuffer(PagedBytes content) {
    pages = content.pages;
    length = content.length();
    frozen = content;
  }

  /** Returns the current content. Every call until the next change returns the same object. */
  public PagedBytes freeze() {
    if (frozen == null) {
      frozen = new PagedBytes(pages, length);
      owned = null;
    }
    return frozen;
  }

  /** Counts the bytes of the shared pages that are replaced from here on. */
  public LongSupplier trackCopiedBytes() {
    long[] counter = copiedBytes;
    long start = counter[0];
    return () -> counter[0] - start;
  }

  public int length() {
    return length;
  }

  /** Adds the heap that its content takes once it is frozen. */
  public void tallyContent(HeapTally tally) {
    PagedBytes.tallyHeap(pages, length, tally);
  }

  /** The most heap that the buffer takes beyond its content. */
  public long overheadBytes() {
    return OBJECT_BYTES + 2L * pages.length / Byte.SIZE;
  }

  public byte at(int index) {
    return pages[index / PAGE_BYTES][index % PAGE_BYTES];
  }

  /** Visits the bytes from {@code from} to {@code to}, exclusive, which a write may change. */
  public void forEachRun(int from, int to, PagedBytes.RunVisitor visitor) {
    Objects.checkFromToIndex(from, to, length);
    PagedBytes.forEachRun(pages, from, to, visitor);
  }

  /** Overwrites one existing byte. */
  public void set(int index, byte value) {
    writable(Objects.checkIndex(index, length) / PAGE_BYTES)[index % PAGE_BYTES] = value;
  }

  /** Overwrites existing bytes. */
  public void write(int offset, byte[] bytes) {
    Objects.checkFromIndexSize(offset, bytes.length, length);
    for (int done = 0; done < bytes.length; ) {
      int inPage = (offset + done) % PAGE_BYTES;
      int count = Math.min(bytes.length - done, PAGE_BYTES - inPage);
      System.arraycopy(bytes, done, writable((offset + done) / PAGE_BYTES), inPage, count);
      done += count;
    }
  }

  /** Grows with zeros, or drops the end. */
  public void resize(int newLength) {
    if (newLength == length) {
      return;
    }
    BitSet own = thaw();
    int count = PagedBytes.pageCount(length);
    int newCount = PagedBytes.pageCount(newLength);
    if (newCount > pages.length) {
      pages = Arrays.copyOf(pages, Math.max(newCount, count + count / 2));
    } else if (newCount < count) {
      pages = Arrays.copyOf(pages, newCount);
    }
    int capacity = PagedBytes.capacityFor(newLength);
    for (int page = Math.min(length, newLength) / PAGE_BYTES; page < newCount; page++) {
      int usedBytes = Math.min(PAGE_BYTES, newLength - page * PAGE_BYTES);
      int pageBytes = Math.min(PAGE_BYTES, capacity - page * PAGE_BYTES);
      if (page >= count) {
        pages[page] = new byte[pageBytes];
        own.set(page);
      } else if (newLength < length) {
        Arrays.fill(reallocate(page, pageBytes), usedBytes, pageBytes, (byte) 0);
      } else if (pages[page].length < usedBytes) {
        reallocate(page, pageBytes);
      }
    }
    length = newLength;
  }

  private byte[] writable(int page) {
    return thaw().get(page) ? pages[page] : reallocate(page, pages[page].length);
  }

  private byte[] reallocate(int page, int pageBytes) {
    BitSet own = thaw();
    copiedBytes[0] += own.get(page) ? 0 : pages[page].length;
    pages[page] = Arrays.copyOf(pages[page], pageBytes);
    own.set(page);
    return pages[page];
  }

  private BitSet thaw() {
    if (owned == null) {
      pages = pages.clone();
      frozen = null;
      owned = new BitSet();
    }
    return owned;
  }
}
