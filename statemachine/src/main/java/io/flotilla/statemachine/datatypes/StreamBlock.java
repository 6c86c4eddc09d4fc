package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSink;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Layout of stream entries in a {@link Leaf}: a header, the field names of the first entry, and the
 * entries in ID order.
 *
 * <pre>
 *   block   id(16) newest(16) weight(4) deleted(4) | pairs field field … | entry entry entry …
 *
 *   entry   bits(varint) [seq(varint)] value value …                          the block's fields
 *           bits(varint) [seq(varint)] pairs(varint) field value field value …  its own fields
 *
 *   bits    milliseconds since the block's ID, above two flags: has own fields; a seq follows
 * </pre>
 *
 * <p><b>Compression.</b> Entries of a stream usually have the same fields, so a block stores the
 * field names of its first entry once, and an entry with the same names in the same order stores
 * only its values. IDs are stored as deltas from the block's ID. An entry in the same millisecond
 * stores its seq delta, a later one stores its seq, and 0 is omitted. The overhead is two or three
 * bytes per entry. Redis's listpack, which the idea comes from, uses about ten plus one per value.
 *
 * <p><b>Deleted entries.</b> Blocks are small, so a deleted entry's bytes are removed immediately.
 * However, block boundaries are observable, because trimming with {@code ~} removes whole blocks.
 * To reply as Redis does, a block fills up like a Redis node, counting deleted entries. It tracks
 * the number of {@code deleted} entries, its size in Redis's format ({@code weight}) and the {@code
 * newest} ID that it ever held.
 *
 * <p>A block can only be read forward; reverse iteration first records the entry offsets. Blocks
 * are written to snapshots verbatim, so the golden snapshot bytes fix this format.
 *
 * <p>Invariant: IDs ascend and are between the block's ID and the newest ID, inclusive. The newest
 * ID is only an upper bound: once that entry is removed, XSETID can lower the stream's last ID, and
 * later blocks can then start below it.
 */
final class StreamBlock {
  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
  private static final VarHandle INT =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);

  private static final int NEWEST_AT = 16;
  private static final int WEIGHT_AT = 32;
  private static final int DELETED_AT = 36;
  static final int HEADER_BYTES = 40;

  static final int OWN_FIELDS = 1;
  static final int HAS_SEQ = 2;
  static final int FLAG_BITS = 2;

  /** Size of a listpack's header and end marker. */
  private static final int LISTPACK_FRAME = 7;

  /**
   * Maximum bytes of a block regardless of the settings, unless it has a single entry. Limits what
   * a search scans and what a snapshot writes at once.
   */
  private static final int MAX_BYTES = 64 * 1024;

  private StreamBlock() {}

  // ---------------------------------------------------------------- header

  /** The block's id: that of the first entry it ever held. */
  static StreamId id(Leaf block) {
    return idAt(block, 0);
  }

  /** The ID at this offset, such as the start of a block. */
  static StreamId id(byte[] array, int at) {
    return new StreamId((long) LONG.get(array, at), (long) LONG.get(array, at + 8));
  }

  /** The id of the last entry that it ever held. */
  static StreamId newest(Leaf block) {
    return idAt(block, NEWEST_AT);
  }

  /** The number of entries that were deleted from it. */
  static int deletedCount(Leaf block) {
    return (int) INT.get(block.array, block.start + DELETED_AT);
  }

  private static StreamId idAt(Leaf block, int at) {
    return id(block.array, block.start + at);
  }

  private static void idAt(Leaf block, int at, StreamId id) {
    LONG.set(block.array, block.start + at, id.ms());
    LONG.set(block.array, block.start + at + 8, id.seq());
  }

  private static int weight(Leaf block) {
    return (int) INT.get(block.array, block.start + WEIGHT_AT);
  }

  /** Fills in the header of a block without deleted entries. */
  static void setHeader(Leaf block, StreamId id, StreamId newest, int weight) {
    idAt(block, 0, id);
    idAt(block, NEWEST_AT, newest);
    INT.set(block.array, block.start + WEIGHT_AT, weight);
  }

  // ---------------------------------------------------------------- adding

  /** Packs the fields and values. */
  static byte[][] pack(byte[][] fieldsAndValues) {
    byte[][] packed = new byte[fieldsAndValues.length][];
    for (int i = 0; i < packed.length; i++) {
      packed[i] = PackedElement.of(fieldsAndValues[i]);
    }
    return packed;
  }

  /** Creates a block with one entry, given its packed fields and values. */
  static Leaf create(StreamId id, byte[][] packed) {
    ByteSink sink = new ByteSink(HEADER_BYTES + 8 + length(packed, 0, 2));
    sink.u64(0).u64(0).u64(0).u64(0).u32(0).u32(0).varint(packed.length / 2);
    int weight = headerWeight(packed.length / 2);
    for (int i = 0; i < packed.length; i += 2) {
      sink.raw(packed[i], 0, packed[i].length);
      weight += weight(packed[i].length);
    }
    Leaf block = Leaf.of(sink.toByteArray());
    block.count = 0;
    setHeader(block, id, id, weight);
    append(block, id, packed);
    return block;
  }

  /** Appends an entry, given its packed fields and values. */
  static void append(Leaf block, StreamId id, byte[][] packed) {
    StreamId first = id(block);
    boolean same = hasFields(block, packed);
    ByteSink entry = new ByteSink(32);
    int weight = writeEntryHead(entry, first, id.ms(), id.seq(), packed.length / 2, same);
    int at = block.gap(block.end, 0, entry.size() + length(packed, same ? 1 : 0, same ? 2 : 1));
    System.arraycopy(entry.array(), 0, block.array, at, entry.size());
    at += entry.size();
    for (int i = same ? 1 : 0; i < packed.length; i += same ? 2 : 1) {
      System.arraycopy(packed[i], 0, block.array, at, packed[i].length);
      at += packed[i].length;
      weight += weight(packed[i].length);
    }
    block.count++;
    INT.set(block.array, block.start + WEIGHT_AT, weight(block) + weight);
    idAt(block, NEWEST_AT, id);
  }

  /**
   * Writes what precedes an entry's elements, and returns its weight.
   *
   * @param first the block's ID
   * @param same whether the entry has the block's fields
   */
  static int writeEntryHead(
      ByteSink sink, StreamId first, long ms, long seq, int pairs, boolean same) {
    long msDelta = ms - first.ms();
    writeEntryId(sink, first, ms, seq, same);
    if (!same) {
      sink.varint(pairs);
    }
    // flags, milliseconds, seq, and how many elements the entry takes
    int weight = 2 + integerWeight(msDelta) + integerWeight(seq - first.seq());
    weight += integerWeight(pairs + 3L + (same ? 0 : pairs + 1));
    return weight + (same ? 0 : integerWeight(pairs));
  }

  static void writeEntryId(ByteSink sink, StreamId first, long ms, long seq, boolean same) {
    long msDelta = ms - first.ms();
    long storedSeq = msDelta == 0 ? seq - first.seq() : seq;
    // the delta has only 62 bits: an ID that is farther ahead starts a new block (isFull)
    sink.varint(msDelta << FLAG_BITS | (same ? 0 : OWN_FIELDS) | (storedSeq == 0 ? 0 : HAS_SEQ));
    if (storedSeq != 0) {
      sink.varint(storedSeq);
    }
  }

  private static int length(byte[][] packed, int from, int step) {
    int length = 0;
    for (int i = from; i < packed.length; i += step) {
      length += packed[i].length;
    }
    return length;
  }

  /** Whether the entry has the block's fields in the same order. */
  private static boolean hasFields(Leaf block, byte[][] packed) {
    Cursor cursor = new Cursor(block);
    if (cursor.blockPairs != packed.length / 2) {
      return false;
    }
    int at = cursor.fieldsAt;
    for (int i = 0; i < packed.length; i += 2) {
      if (!PackedElement.is(block.array, at, packed[i])) {
        return false;
      }
      at += packed[i].length;
    }
    return true;
  }

  /**
   * Whether an entry with this ID and unpacked size must start a new block: because a Redis node
   * would be full, the ID delta is too large, or Flotilla's own size limit is reached.
   */
  static boolean isFull(Leaf block, StreamId id, long bytes, EncodingLimits limits) {
    long msDelta = id.ms() - id(block).ms();
    return isFull(weight(block), block.count, deletedCount(block), msDelta, bytes, limits);
  }

  /** The same for a block that is described by its weight and its numbers of entries. */
  static boolean isFull(
      int weight, int count, int deletedCount, long msDelta, long bytes, EncodingLimits limits) {
    int settingBytes = limits.streamNodeMaxBytes();
    int settingEntries = limits.streamNodeMaxEntries();
    int maxBytes = settingBytes <= 0 || settingBytes > MAX_BYTES ? MAX_BYTES : settingBytes;
    return (long) weight + integerWeight(count) + integerWeight(deletedCount) + bytes >= maxBytes
        || (settingEntries > 0 && count + deletedCount >= settingEntries)
        || msDelta >>> (Long.SIZE - FLAG_BITS) != 0;
  }

  /** The weight of an empty block with this many fields, without their names. */
  static int headerWeight(int pairs) {
    return LISTPACK_FRAME + integerWeight(pairs) + integerWeight(0);
  }

  /** Size of an element of this packed length in a listpack, including its trailing length. */
  static int weight(int packedLength) {
    return packedLength
        + (packedLength <= 127 ? 1 : packedLength < 16383 ? 2 : packedLength < 2097151 ? 3 : 4);
  }

  private static int integerWeight(long value) {
    return value >= 0 && value <= 127
        ? 2
        : value >= -4096 && value <= 4095
            ? 3
            : value == (short) value
                ? 4
                : value == value << 40 >> 40 ? 5 : value == (int) value ? 6 : 10;
  }

  // ---------------------------------------------------------------- removing

  /** Removes the {@code count} entries in the given byte range, relative to the block's start. */
  static void remove(Leaf block, int offset, int length, int count) {
    block.gap(block.start + offset, length, 0);
    block.count -= count;
    INT.set(block.array, block.start + DELETED_AT, deletedCount(block) + count);
  }

  // ---------------------------------------------------------------- reading

  /**
   * Iterates over the entries of a block; valid until the block changes. An entry's elements are
   * not scanned until its end is needed, because the last entry of a block may have millions.
   */
  static final class Cursor implements StreamEntry {
    private static final int UNKNOWN = -1;

    final byte[] array;

    /** Offset of the first entry. */
    final int entriesAt;

    private final Leaf block;
    private final long blockMs;
    private final long blockSeq;
    private final int blockPairs;
    private final int fieldsAt;
    private int position;

    /** Offset of the current entry. */
    int at;

    /** End offset of the current entry, or {@link #UNKNOWN}. */
    private int end;

    long ms;
    long seq;
    private boolean ownFields;
    private int pairs;
    private int elementsAt;

    /** Creates a cursor positioned before the first entry. */
    Cursor(Leaf block) {
      this.block = block;
      this.array = block.array;
      this.blockMs = (long) LONG.get(array, block.start);
      this.blockSeq = (long) LONG.get(array, block.start + 8);
      this.position = block.start + HEADER_BYTES;
      this.blockPairs = (int) varint();
      this.fieldsAt = position;
      this.entriesAt = skip(position, blockPairs);
      this.end = entriesAt;
    }

    private int skip(int from, int elements) {
      int next = from;
      for (int i = 0; i < elements; i++) {
        next += PackedElement.length(array, next);
      }
      return next;
    }

    private long varint() {
      long value = 0;
      for (int shift = 0; ; shift += 7) {
        byte next = array[position++];
        value |= (next & 0x7fL) << shift;
        if (next >= 0) {
          return value;
        }
      }
    }

    /** Advances to the next entry. Returns false if there is none. */
    boolean next() {
      return end() < block.end && seek(end);
    }

    /** Moves to the entry at the given offset. */
    boolean seek(int entryAt) {
      at = entryAt;
      position = entryAt;
      long bits = varint();
      long msDelta = bits >>> FLAG_BITS;
      ownFields = (bits & OWN_FIELDS) != 0;
      ms = blockMs + msDelta;
      seq = ((bits & HAS_SEQ) != 0 ? varint() : 0) + (msDelta == 0 ? blockSeq : 0);
      pairs = ownFields ? (int) varint() : blockPairs;
      elementsAt = position;
      end = UNKNOWN;
      return true;
    }

    /** Returns the end offset of the current entry. */
    int end() {
      if (end == UNKNOWN) {
        end = skip(elementsAt, ownFields ? 2 * pairs : pairs);
      }
      return end;
    }

    /** Compares the current entry's ID with another. */
    int compareTo(StreamId other) {
      return StreamId.compare(ms, seq, other.ms(), other.seq());
    }

    @Override
    public StreamId id() {
      return new StreamId(ms, seq);
    }

    @Override
    public boolean startsBlock() {
      return at == entriesAt;
    }

    @Override
    public boolean hasBlockFields() {
      return !ownFields;
    }

    @Override
    public int elements() {
      return 2 * pairs;
    }

    @Override
    public long bytes() {
      return (long) end() - elementsAt + (ownFields ? 0 : entriesAt - fieldsAt);
    }

    @Override
    public byte[][] fieldsAndValues() {
      byte[][] all = new byte[2 * pairs][];
      int fieldAt = fieldsAt;
      int elementAt = elementsAt;
      for (int i = 0; i < all.length; i += 2) {
        if (ownFields) {
          all[i] = PackedElement.bytes(array, elementAt);
          elementAt += PackedElement.length(array, elementAt);
        } else {
          all[i] = PackedElement.bytes(array, fieldAt);
          fieldAt += PackedElement.length(array, fieldAt);
        }
        all[i + 1] = PackedElement.bytes(array, elementAt);
        elementAt += PackedElement.length(array, elementAt);
      }
      return all;
    }

    @Override
    public void forEachPacked(PackedVisitor visitor) {
      int fieldAt = fieldsAt;
      int elementAt = elementsAt;
      for (int i = 0; i < pairs; i++) {
        if (ownFields) {
          elementAt = visit(elementAt, visitor);
        } else {
          fieldAt = visit(fieldAt, visitor);
        }
        elementAt = visit(elementAt, visitor);
      }
      end = elementAt;
    }

    /** Visits the element at this offset and returns the offset of the next. */
    private int visit(int elementAt, PackedVisitor visitor) {
      int length = PackedElement.length(array, elementAt);
      visitor.packed(array, elementAt, length);
      return elementAt + length;
    }

    /** Returns the offsets of all entries in order. */
    static int[] offsets(Leaf block) {
      int[] offsets = new int[block.count];
      Cursor cursor = new Cursor(block);
      for (int i = 0; i < offsets.length && cursor.next(); i++) {
        offsets[i] = cursor.at;
      }
      return offsets;
    }
  }

  // ---------------------------------------------------------------- snapshots

  /** Parses a block from snapshot bytes. Returns null if they are invalid. */
  static @Nullable Leaf read(byte[] bytes) {
    Leaf block = Leaf.of(bytes);
    try {
      block.count = 0;
      Cursor cursor = new Cursor(block);
      StreamId last = id(block);
      while (cursor.next()) {
        int order = cursor.compareTo(last);
        if (order < 0 || (order == 0 && block.count > 0)) {
          return null;
        }
        last = cursor.id();
        block.count++;
      }
      return cursor.end() == block.end && block.count > 0 && !last.isAfter(newest(block))
          ? block
          : null;
    } catch (IndexOutOfBoundsException | NegativeArraySizeException truncated) {
      return null;
    }
  }

  /** Checks the invariants; for tests. */
  static void validate(Leaf block) {
    Leaf reparsed = read(Arrays.copyOfRange(block.array, block.start, block.end));
    LeafSequence.check(reparsed != null && reparsed.count == block.count, "malformed block");
  }
}
