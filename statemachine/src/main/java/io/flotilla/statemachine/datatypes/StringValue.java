package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.bytes.PagedBuffer;
import io.flotilla.statemachine.bytes.PagedBytes;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A byte string that can grow in place.
 *
 * <p>Most strings are set once and read often, so the keyspace stores them as a bare {@code byte[]}
 * and wraps them on access ({@link #of}). A string modified in place (APPEND, SETRANGE, SETBIT)
 * stays wrapped, with spare capacity to amortize growth. {@code OBJECT ENCODING} reflects this: int
 * and embstr are bare, and raw is either long or modified.
 *
 * <p>A string above {@link PagedBytes#MAX_FLAT_BYTES} is in pages, and a bare one is stored as
 * {@link PagedBytes}. The exception is a caller's array, which {@link #needsPages} until its entry
 * ends. The layout is not replicated: no result, size or budget may depend on it.
 *
 * <p>Replies and captures share the content. The next write copies the array, or the pages that it
 * changes.
 *
 * <p>A {@link #draft} of a long string reads the original's content and writes to {@link
 * CopiedBlocks}. A {@link #checkpoint} does the opposite: it copies blocks before they change.
 *
 * <p>Invariant: bytes from {@link #length} to the end of {@link #array} are zero, so that growing
 * by SETRANGE or SETBIT exposes zeros.
 */
public final class StringValue implements Value {
  /**
   * Maximum length that a string can grow to: Redis's default {@code proto-max-bulk-len}. The
   * entry's budget rejects a string that does not fit in the heap.
   *
   * <p>This is replicated behavior, not a setting: changing it requires a new feature level.
   */
  public static final int MAX_LENGTH = 512 * 1024 * 1024;

  /** The same below feature level 4. */
  public static final int LEVEL_3_MAX_LENGTH = 128 * 1024 * 1024;

  /**
   * Budgets charge a copy of a growing string whenever it doubles, and from this length on for each
   * eighth. This is replicated behavior, unlike the real capacity.
   */
  private static final long DOUBLING_LENGTH = 128 * 1024;

  /** From this length on, replies share the array of a string that is modified in place. */
  private static final int SHARED_LENGTH = 4096;

  /** The longest string that Redis embeds in its object header, encoding {@code embstr}. */
  static final int EMBEDDED_LENGTH = 44;

  /** A draft of a string up to this length is a full copy. */
  private static final int COPIED_DRAFT_LENGTH = 16 * 1024;

  private static final int OBJECT_BYTES = 32;

  private static final byte[] NO_BYTES = {};

  /** The content, unless it is in pages. */
  private byte[] array;

  private @Nullable PagedBuffer paged;
  private int length;
  private boolean changedInPlace;

  /** Whether replies or captures may hold the array, so that the next write must copy it. */
  private boolean shared;

  /** In a draft, the changed blocks. The content is then read-only, and may be shorter. */
  private @Nullable CopiedBlocks drafted;

  private @Nullable SavedBlocks checkpoint;

  private StringValue(byte[] array, int length, boolean changedInPlace) {
    this.array = array;
    this.length = length;
    this.changedInPlace = changedInPlace;
  }

  private StringValue(PagedBytes pages, boolean changedInPlace) {
    this(NO_BYTES, pages.length(), changedInPlace);
    paged = new PagedBuffer(pages);
  }

  /** Wraps the bytes without copying. The caller must not modify them afterward. */
  public static StringValue of(byte[] bytes) {
    return new StringValue(bytes, bytes.length, false);
  }

  /** Wraps the pages of a long string. */
  public static StringValue of(PagedBytes pages) {
    return new StringValue(pages, false);
  }

  /** Creates a string marked as modified in place, to restore {@link #isChangedInPlace}. */
  public static StringValue changedInPlace(byte[] bytes) {
    return bytes.length > PagedBytes.MAX_FLAT_BYTES
        ? new StringValue(PagedBytes.copyOf(bytes, bytes.length), true)
        : new StringValue(bytes, bytes.length, true);
  }

  /** Builds a string in its final layout: a long one page by page, and a short one at once. */
  public static StringValue build(
      int length, boolean changedInPlace, PagedBytes.PageSource source) {
    return length > PagedBytes.MAX_FLAT_BYTES
        ? new StringValue(PagedBytes.build(length, source), changedInPlace)
        : new StringValue(source.page(0, length), length, changedInPlace);
  }

  /** Length in bytes. */
  public int length() {
    return length;
  }

  /** The byte at the given index, 0 to {@link #length} − 1. */
  public byte at(int index) {
    if (drafted != null) {
      return range(index, index + 1)[0];
    }
    return paged == null ? array[index] : paged.at(index);
  }

  /** Whether its bytes are the start of one array, which {@link #array} returns without a copy. */
  boolean isFlat() {
    return paged == null && drafted == null;
  }

  /** Whether it is long, but still wraps its caller's array. */
  public boolean needsPages() {
    return length > PagedBytes.MAX_FLAT_BYTES && isFlat();
  }

  /**
   * The bytes in an array that is valid from 0 to {@link #length}, and that the caller must not
   * modify. Every call copies a long string, so prefer {@link #forEachRun} or {@link #range}.
   */
  public byte[] array() {
    return isFlat() ? array : range(0, length);
  }

  /** Returns the pages of a long string, which never change; null for any other, or for a draft. */
  public @Nullable PagedBytes pages() {
    return paged == null || drafted != null ? null : paged.freeze();
  }

  /**
   * Returns all bytes in an array that never changes and that the caller must not modify. This
   * copies a string that has {@link #pages}. Any other long one drops its spare capacity and is
   * copied on the next write, so all reads until then share one array.
   */
  public byte[] bytes() {
    if (!isFlat() || (changedInPlace && length < SHARED_LENGTH)) {
      return range(0, length);
    }
    if (changedInPlace) {
      if (array.length > length) {
        reallocate(length);
      }
      shared = true;
    }
    return array;
  }

  /** Visits the bytes from {@code from} to {@code to}, exclusive, which a write may change. */
  public void forEachRun(int from, int to, PagedBytes.RunVisitor visitor) {
    if (drafted != null) {
      for (int at = from; at < to; at += PagedBytes.PAGE_BYTES) {
        byte[] part = range(at, at + Math.min(PagedBytes.PAGE_BYTES, to - at));
        visitor.run(part, 0, part.length);
      }
    } else if (paged != null) {
      paged.forEachRun(from, to, visitor);
    } else {
      visitor.run(array, from, to - from);
    }
  }

  /** The bytes from {@code from} to {@code to}, exclusive, copied. */
  public byte[] range(int from, int to) {
    byte[] range = contentRange(from, to);
    if (drafted != null) {
      drafted.applyTo(range, from);
    }
    return range;
  }

  /** Copies this many bytes at an offset to the start of a buffer. */
  public void read(int from, byte[] buffer, int count) {
    ByteBuffer target = ByteBuffer.wrap(buffer);
    forEachRun(from, from + count, target::put);
  }

  /** Whether it has exactly these bytes. */
  public boolean contentEquals(byte[] other) {
    if (other.length != length) {
      return false;
    }
    int[] equalBytes = {0};
    forEachRun(
        0,
        length,
        (run, from, count) -> {
          int at = equalBytes[0];
          equalBytes[0] +=
              Arrays.equals(run, from, from + count, other, at, at + count) ? count : 0;
        });
    return equalBytes[0] == length;
  }

  /** Bytes beyond the content are zero. */
  private byte[] contentRange(int from, int to) {
    if (paged == null) {
      return from < array.length ? Arrays.copyOfRange(array, from, to) : new byte[to - from];
    }
    ByteSink range = new ByteSink(to - from);
    paged.forEachRun(Math.min(from, paged.length()), Math.min(to, paged.length()), range::raw);
    return range.array();
  }

  /** Whether it was ever modified in place, and so reports the encoding {@code raw}. */
  public boolean isChangedInPlace() {
    return changedInPlace;
  }

  /** Adds bytes at the end. */
  public void append(byte[] suffix) {
    write(length, suffix);
  }

  /** Writes bytes at an offset, with zeros between the old end and the offset. */
  public void write(int offset, byte[] bytes) {
    ensureLength(offset + bytes.length);
    if (drafted != null) {
      drafted.write(offset, bytes);
      return;
    }
    beforeOverwriting(offset, offset + bytes.length);
    if (paged == null) {
      System.arraycopy(bytes, 0, array, offset, bytes.length);
    } else {
      paged.write(offset, bytes);
    }
  }

  /** Sets one byte, growing with zeros where needed. */
  public void set(int index, byte value) {
    if (drafted != null) {
      write(index, new byte[] {value});
      return;
    }
    ensureLength(index + 1);
    beforeOverwriting(index, index + 1);
    if (paged == null) {
      array[index] = value;
    } else {
      paged.set(index, value);
    }
  }

  private void beforeOverwriting(int from, int to) {
    if (checkpoint != null) {
      checkpoint.onCopy.accept(checkpoint.blocks.copy(from, Math.min(to, checkpoint.savedLength)));
    }
  }

  /** Grows with zeros to at least this length, and marks the string as changed in place. */
  public void ensureLength(int minLength) {
    int newLength = Math.max(length, minLength);
    if (drafted == null) {
      prepareContent(newLength);
    }
    changedInPlace = true;
    length = newLength;
  }

  private void prepareContent(int newLength) {
    if (paged == null && newLength > PagedBytes.MAX_FLAT_BYTES) {
      paged = new PagedBuffer(PagedBytes.copyOf(array, length));
      array = NO_BYTES;
    }
    if (paged != null) {
      paged.resize(newLength);
    } else if (newLength > array.length) {
      reallocate(PagedBytes.capacityFor(newLength));
    } else if (shared || !changedInPlace) { // a bare array may be in a reply too
      reallocate(array.length);
    }
  }

  private void reallocate(int capacity) {
    array = Arrays.copyOf(array, capacity);
    shared = false;
  }

  /**
   * Whether a write that results in this length is charged for a copy of the string. The result
   * depends only on the lengths, so that replicas agree. A write may also copy an array of up to 64
   * KiB, or the pages that a reply or a snapshot shares, for which the node keeps heap free.
   */
  public boolean reallocatesWhenGrownTo(long newLength) {
    return !changedInPlace || newLength > chargedCapacity(length);
  }

  private static long chargedCapacity(long length) {
    long power = Math.max(1, Long.highestOneBit(length));
    long unit = power < DOUBLING_LENGTH ? power : power / 8;
    return Math.ceilDiv(length, unit) * unit;
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // a write replaces the array
  public ElementChunks capture() {
    if (paged != null && drafted == null) {
      return new StringSnapshot(of(paged.freeze()), paged.trackCopiedBytes());
    }
    byte[] captured = bytes();
    return new StringSnapshot(of(captured), () -> array == captured ? 0 : captured.length);
  }

  @Override
  public void emit(ElementVisitor visitor) {
    if (isFlat()) {
      visitor.element(array, 0, length);
    } else {
      forEachRun(0, length, visitor::stringChunk);
    }
  }

  @Override
  public long footprint() {
    return length;
  }

  /** The keyspace stores a string that was never modified in place without this object. */
  @Override
  public void tallyHeap(HeapTally tally) {
    if (paged == null) {
      tally.addArray(array.length);
    } else {
      paged.tallyContent(tally);
    }
    if (changedInPlace) {
      tally.add(OBJECT_BYTES + (paged == null ? 0 : paged.overheadBytes()));
    }
  }

  @Override
  public long bytesUpTo(long limit) {
    return length;
  }

  @Override
  public DataType<StringValue> type() {
    return DataType.STRING;
  }

  @Override
  public boolean isEmpty() {
    return false;
  }

  @Override
  public StringValue copy() {
    PagedBytes pages = pages();
    if (pages != null) {
      return new StringValue(pages, changedInPlace);
    }
    return changedInPlace ? build(length, true, (at, count) -> range(at, at + count)) : of(array);
  }

  /** Returns the same content, shared, as a string that was never modified in place. */
  public StringValue asBare() {
    PagedBytes pages = pages();
    return pages == null ? of(bytes()) : of(pages);
  }

  @Override
  public StringValue draft() {
    if (!changedInPlace || length <= COPIED_DRAFT_LENGTH || drafted != null) {
      return copy();
    }
    StringValue draft = new StringValue(array, length, true);
    draft.paged = paged;
    draft.drafted = new CopiedBlocks(at -> draft.contentRange(at, at + CopiedBlocks.BLOCK_BYTES));
    return draft;
  }

  @Override
  public long copiedPageBytes() {
    return drafted == null ? 0 : drafted.footprint();
  }

  @Override
  public Checkpoint checkpoint(LongConsumer onCopy) {
    if (!changedInPlace || length <= CopiedBlocks.BLOCK_BYTES || drafted != null) {
      return Value.super.checkpoint(onCopy);
    }
    checkpoint = new SavedBlocks(onCopy);
    return checkpoint;
  }

  private final class SavedBlocks implements Checkpoint {
    final int savedLength = length;
    final CopiedBlocks blocks =
        new CopiedBlocks(at -> range(at, Math.min(at + CopiedBlocks.BLOCK_BYTES, savedLength)));
    final LongConsumer onCopy;

    SavedBlocks(LongConsumer onCopy) {
      this.onCopy = onCopy;
    }

    @Override
    public Value earlier() {
      StringValue view = new StringValue(array, savedLength, true);
      view.paged = paged;
      view.drafted = blocks;
      return view;
    }

    @Override
    public Value rollBack() {
      release();
      if (length > savedLength) {
        truncate(savedLength);
      }
      blocks.forEach((block, offset) -> write(offset, block));
      return StringValue.this;
    }

    @Override
    public void release() {
      checkpoint = null;
    }
  }

  private void truncate(int newLength) {
    if (paged != null && newLength > PagedBytes.MAX_FLAT_BYTES) {
      paged.resize(newLength);
    } else if (paged != null || shared || array.length > PagedBytes.capacityFor(newLength)) {
      array = range(0, newLength);
      paged = null;
      shared = false;
    } else {
      Arrays.fill(array, newLength, length, (byte) 0);
    }
    length = newLength;
  }

  @Override
  public String encoding() {
    if (changedInPlace || length > EMBEDDED_LENGTH) {
      return "raw";
    }
    return Integers.isStrict(array) ? "int" : "embstr";
  }

  @Override
  public long weight() {
    return 1;
  }
}
