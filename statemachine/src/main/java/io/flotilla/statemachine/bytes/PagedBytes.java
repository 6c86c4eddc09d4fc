package io.flotilla.statemachine.bytes;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/**
 * A long, immutable byte string in small arrays. G1 gives an array above half a region whole
 * regions, which can double its size; pages waste about 2%. Keys, replies and snapshots share an
 * instance, and the versions of a {@link PagedBuffer} share their unchanged pages.
 *
 * <p>Compared by identity. Thread-safe.
 */
public final class PagedBytes {
  /** Strings up to this length are one array. */
  public static final int MAX_FLAT_BYTES = 64 << 10;

  /** Small enough to be copied in about a microsecond before a write. */
  public static final int PAGE_BYTES = 16 << 10;

  /** No budget charges spare capacity, and one script can append to every string. */
  private static final int SPARE_FRACTION = 16;

  private static final int OBJECT_BYTES = 16;

  /** Receives consecutive runs of bytes, which it must not modify. */
  @FunctionalInterface
  public interface RunVisitor {
    void run(byte[] array, int from, int length);
  }

  /** Provides the content of a new string. */
  @FunctionalInterface
  public interface PageSource {
    /**
     * Returns exactly these bytes in an array that never changes. Called in the order of the
     * offsets.
     */
    byte[] page(int offset, int length);
  }

  /** Every page but the last is full. The table and the last page may be longer than needed. */
  final byte[][] pages;

  private final int length;

  PagedBytes(byte[][] pages, int length) {
    this.pages = pages;
    this.length = length;
  }

  /** Builds a string page by page, so that it never exists twice. */
  public static PagedBytes build(int length, PageSource source) {
    byte[][] pages = new byte[pageCount(length)][];
    for (int i = 0; i < pages.length; i++) {
      int offset = i * PAGE_BYTES;
      int count = Math.min(PAGE_BYTES, length - offset);
      pages[i] = source.page(offset, count);
      if (pages[i].length != count) {
        throw new IllegalStateException(
            "page " + i + " has " + pages[i].length + " bytes instead of " + count);
      }
    }
    return new PagedBytes(pages, length);
  }

  /** Copies the start of an array. */
  public static PagedBytes copyOf(byte[] array, int length) {
    return build(length, (offset, count) -> Arrays.copyOfRange(array, offset, offset + count));
  }

  /** The space for a string that has grown to this length: at most a sixteenth more. */
  public static int capacityFor(int length) {
    int step = Math.max(Long.BYTES, Integer.highestOneBit(length) / SPARE_FRACTION);
    return Math.ceilDiv(length, step) * step;
  }

  static int pageCount(int length) {
    return Math.ceilDiv(length, PAGE_BYTES);
  }

  public int length() {
    return length;
  }

  static void tallyHeap(byte[][] pages, int length, HeapTally tally) {
    int count = pageCount(length);
    tally.addArray((long) HeapTally.REFERENCE_BYTES * pages.length);
    tally.add(OBJECT_BYTES);
    if (count > 0) {
      tally.add((count - 1) * HeapTally.arrayBytes(PAGE_BYTES));
      tally.addArray(pages[count - 1].length);
    }
  }

  /** Visits the bytes from {@code from} to {@code to}, exclusive. */
  public void forEachRun(int from, int to, RunVisitor visitor) {
    Objects.checkFromToIndex(from, to, length);
    forEachRun(pages, from, to, visitor);
  }

  static void forEachRun(byte[][] pages, int from, int to, RunVisitor visitor) {
    for (int at = from; at < to; ) {
      int inPage = at % PAGE_BYTES;
      int count = Math.min(to - at, PAGE_BYTES - inPage);
      visitor.run(pages[at / PAGE_BYTES], inPage, count);
      at += count;
    }
  }

  /** Copies all bytes to one array. */
  public byte[] toArray() {
    ByteSink sink = new ByteSink(length);
    forEachRun(0, length, sink::raw);
    return sink.array();
  }

  /** Returns a view that shares the pages. */
  public ByteString toByteString() {
    List<ByteString> parts = new ArrayList<>(pageCount(length));
    forEachRun(
        0,
        length,
        (page, from, count) -> parts.add(UnsafeByteOperations.unsafeWrap(page, from, count)));
    return ByteString.copyFrom(parts);
  }
}
