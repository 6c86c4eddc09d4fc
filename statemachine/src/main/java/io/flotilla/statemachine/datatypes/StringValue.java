package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.Integers;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A byte string that can grow in place.
 *
 * <p>Most strings are set once and read often, so the keyspace stores them as a bare {@code byte[]}
 * and wraps them on access ({@link #of}). A string modified in place (APPEND, SETRANGE, SETBIT)
 * stays wrapped, with spare capacity to amortize growth. {@code OBJECT ENCODING} reflects this: int
 * and embstr are bare, and raw is either long or modified.
 *
 * <p>The capture of a bare string is the array itself. A string modified in place is captured by a
 * {@link StringSnapshot}, which is notified before bytes are overwritten.
 *
 * <p>A {@link #draft} of a long string reads the original's array and writes to {@link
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
   * Below this length a growing string doubles; from here on it grows by an eighth. G1 rounds large
   * arrays up to whole regions, so a doubled one could take four times the bytes that are counted.
   */
  private static final long DOUBLING_LENGTH = 128 * 1024;

  /** From this length on, replies share the array of a string that is modified in place. */
  private static final int SHARED_LENGTH = 4096;

  /** The longest string that Redis embeds in its object header, encoding {@code embstr}. */
  static final int EMBEDDED_LENGTH = 44;

  /** A draft of a string up to this length is a full copy. */
  private static final int COPIED_DRAFT_LENGTH = 16 * 1024;

  private byte[] array;
  private int length;
  private boolean changedInPlace;

  /** Whether replies may hold the array, so that the next write must copy it. Not replicated. */
  private boolean shared;

  /** Open captures that must be notified of overwrites, newest first. */
  private @Nullable StringSnapshot captures;

  /** In a draft, the changed blocks. The array is then read-only, and may end before the string. */
  private @Nullable CopiedBlocks drafted;

  private @Nullable SavedBlocks checkpoint;

  private StringValue(byte[] array, int length, boolean changedInPlace) {
    this.array = array;
    this.length = length;
    this.changedInPlace = changedInPlace;
  }

  /** Wraps the bytes without copying. The caller must not modify them afterward. */
  public static StringValue of(byte[] bytes) {
    return new StringValue(bytes, bytes.length, false);
  }

  /** Creates a string marked as modified in place, to restore {@link #isChangedInPlace}. */
  public static StringValue changedInPlace(byte[] bytes) {
    return new StringValue(bytes, bytes.length, true);
  }

  /** Length in bytes. */
  public int length() {
    return length;
  }

  /** The byte at the given index, 0 to {@link #length} − 1. */
  public byte at(int index) {
    return drafted == null ? array[index] : range(index, index + 1)[0];
  }

  /**
   * The backing array, valid from 0 to {@link #length}. The caller must not modify it. A draft
   * builds it on every call, so use {@link #at} or {@link #range} to read a part.
   */
  public byte[] array() {
    return drafted == null ? array : range(0, length);
  }

  /** Whether it is a draft without an array of its own. */
  boolean isDraft() {
    return drafted != null;
  }

  /**
   * Returns all bytes in an array that never changes and that the caller must not modify. A reply
   * may hold it while the next command runs: a long string drops its spare capacity and is copied
   * on the next write, so all reads until then share one array.
   */
  public byte[] bytes() {
    if (!changedInPlace) {
      return array;
    }
    if (length < SHARED_LENGTH || drafted != null) {
      return range(0, length);
    }
    if (array.length > length) {
      reallocate(length);
    }
    shared = true;
    return array;
  }

  /** The bytes from {@code from} to {@code to}, exclusive, copied. */
  public byte[] range(int from, int to) {
    byte[] range = arrayRange(from, to);
    if (drafted != null) {
      drafted.applyTo(range, from);
    }
    return range;
  }

  /** Copies this many bytes at an offset to the start of a buffer. */
  public void read(int from, byte[] buffer, int count) {
    if (drafted == null) {
      System.arraycopy(array, from, buffer, 0, count);
    } else {
      System.arraycopy(range(from, from + count), 0, buffer, 0, count);
    }
  }

  /** Bytes beyond the array are zero. */
  private byte[] arrayRange(int from, int to) {
    return from < array.length ? Arrays.copyOfRange(array, from, to) : new byte[to - from];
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
    System.arraycopy(bytes, 0, array, offset, bytes.length);
  }

  /** Sets one byte, growing with zeros where needed. */
  public void set(int index, byte value) {
    if (drafted != null) {
      write(index, new byte[] {value});
      return;
    }
    ensureLength(index + 1);
    beforeOverwriting(index, index + 1);
    array[index] = value;
  }

  private void beforeOverwriting(int from, int to) {
    if (checkpoint != null) {
      checkpoint.blocks.copy(from, Math.min(to, checkpoint.savedLength));
    }
    if (captures != null) {
      captures = captures.pruneFinished();
      for (StringSnapshot capture = captures; capture != null; capture = capture.next()) {
        capture.beforeOverwriting(from, to);
      }
    }
  }

  /** Grows with zeros to at least this length, and marks the string as changed in place. */
  public void ensureLength(int minLength) {
    if (minLength > array.length && drafted == null) {
      reallocate((int) Math.min(capacityFor(minLength), Integer.MAX_VALUE - 8));
    } else if (shared || !changedInPlace) { // a bare array may be in a reply too
      reallocate(array.length);
    }
    changedInPlace = true;
    length = Math.max(length, minLength);
  }

  private void reallocate(int capacity) {
    for (StringSnapshot capture = captures; capture != null; capture = capture.next()) {
      capture.detach();
    }
    captures = null; // they keep the old array, which is never modified again
    array = Arrays.copyOf(array, capacity);
    shared = false;
  }

  /**
   * Whether a write that results in this length copies the string to a new array. The result
   * depends only on the lengths, so that replicas agree. After a restore or a read of the whole
   * string, there is one more copy than this method predicts, for which the node keeps heap free.
   */
  public boolean reallocatesWhenGrownTo(long newLength) {
    return !changedInPlace || newLength > capacityFor(length);
  }

  /** The size of the array for a string that has grown to this length. */
  private static long capacityFor(long length) {
    long power = Math.max(1, Long.highestOneBit(length));
    long unit = power < DOUBLING_LENGTH ? power : power / 8;
    return Math.ceilDiv(length, unit) * unit;
  }

  @Override
  public ElementChunks capture() {
    if (captures != null) {
      captures = captures.pruneFinished();
    }
    StringSnapshot capture = new StringSnapshot(array(), length, changedInPlace ? captures : null);
    if (changedInPlace) {
      captures = capture;
    }
    return capture;
  }

  @Override
  public void emit(ElementVisitor visitor) {
    visitor.element(array(), 0, length);
  }

  @Override
  public long footprint() {
    return length;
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
    return changedInPlace ? changedInPlace(range(0, length)) : of(array);
  }

  @Override
  public StringValue draft() {
    if (!changedInPlace || length <= COPIED_DRAFT_LENGTH || drafted != null) {
      return copy();
    }
    StringValue draft = new StringValue(array, length, true);
    draft.drafted = new CopiedBlocks(at -> draft.arrayRange(at, at + CopiedBlocks.BLOCK_BYTES));
    return draft;
  }

  @Override
  public long copiedPageBytes() {
    return drafted == null ? 0 : drafted.footprint();
  }

  @Override
  public Checkpoint checkpoint() {
    if (!changedInPlace || length <= CopiedBlocks.BLOCK_BYTES || drafted != null) {
      return Value.super.checkpoint();
    }
    checkpoint = new SavedBlocks();
    return checkpoint;
  }

  private final class SavedBlocks implements Checkpoint {
    final int savedLength = length;
    final CopiedBlocks blocks =
        new CopiedBlocks(at -> range(at, Math.min(at + CopiedBlocks.BLOCK_BYTES, savedLength)));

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
    if (shared || array.length > capacityFor(newLength)) {
      reallocate((int) capacityFor(newLength));
    }
    int end = Math.min(length, array.length);
    beforeOverwriting(newLength, end);
    Arrays.fill(array, newLength, end, (byte) 0);
    length = newLength;
  }

  @Override
  public String encoding() {
    if (changedInPlace) {
      return "raw";
    }
    if (Integers.isStrict(bytes())) {
      return "int";
    }
    return length <= EMBEDDED_LENGTH ? "embstr" : "raw";
  }

  @Override
  public long weight() {
    return 1;
  }
}
