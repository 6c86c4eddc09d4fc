package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSink;
import java.util.Arrays;
import java.util.function.Consumer;

/** Divides a large collection into {@link PackedParts}. */
public final class PackedPartWriter {
  /** The longest element, pair or leaf that suits a part. */
  public static final int MAX_RECORD_BYTES = 128 * 1024;

  /** A part fills about one log entry. */
  private static final int PART_BYTES = 448 * 1024;

  /** The members that one part adds or sorts: about ten milliseconds of work. */
  private static final int PART_MEMBERS = 65_536;

  /**
   * One part sorts the members of at most this many others, which limits the bytes that it moves.
   */
  private static final int PARTS_PER_SORT = 4;

  // These limit the pause of a shard if a snapshot or a client reads the unfinished value.
  private static final int MAX_UNSORTED_MEMBERS = 1 << 22;
  private static final int MAX_UNSORTED_PARTS = 256;

  private final DataType<?> type;
  private final Consumer<byte[]> parts;
  private final ByteSink content = new ByteSink(PART_BYTES + PART_BYTES / 16);
  private int elements;
  private int unsortedMembers;
  private int unsortedParts;

  public PackedPartWriter(DataType<?> type, Consumer<byte[]> parts) {
    this.type = type;
    this.parts = parts;
  }

  /** Whether {@link #write} takes this value: a large encoding with elements of moderate length. */
  public static boolean supports(Value value) {
    return switch (value) {
      case ListValue list -> list.isLarge() && fits(list.large().all());
      case StreamValue stream -> fits(stream.blocks.all());
      case SetValue set -> set.form() == SetValue.Form.LARGE && fits(set.large().leaves());
      case HashValue hash -> hash.isLarge() && fits(hash.large().leaves());
      case SortedSetValue set -> set.isLarge() && fits(set.scores().leaves());
      case StringValue string -> false;
      case ModuleValue module -> false;
    };
  }

  /** An upper bound on the packed size of any element, pair or stream entry. Decodes none. */
  public static long maxRecordBytes(Value value) {
    long bytes = value.bytesUpTo(Integer.MAX_VALUE);
    return bytes > MAX_RECORD_BYTES && supports(value) ? MAX_RECORD_BYTES : bytes;
  }

  private static boolean fits(Leaf[] leaves) {
    return leaves.length > 0
        && Arrays.stream(leaves).allMatch(leaf -> leaf.length() <= MAX_RECORD_BYTES);
  }

  /** Writes a value's elements, without field TTLs and without the metadata of a stream. */
  public static void write(Value value, Consumer<byte[]> parts) {
    PackedPartWriter writer = new PackedPartWriter(value.type(), parts);
    switch (value) {
      case ListValue list -> writer.addLeaves(list.large());
      case StreamValue stream -> writer.addLeaves(stream.blocks);
      case SetValue set -> set.forEach(member -> writer.add(member, new byte[0]));
      case HashValue hash ->
          hash.forEach((field, content) -> writer.add(field, PackedElement.of(content)));
      case SortedSetValue set ->
          set.forEach((member, score) -> writer.add(member, PackedElement.ofScore(score)));
      default -> throw new IllegalArgumentException("a " + value.type() + " has no parts");
    }
    writer.finish();
  }

  private void addLeaves(LeafSequence leaves) {
    for (Leaf leaf : leaves.all()) {
      content.varint(leaf.count).block(leaf.array, leaf.start, leaf.length());
      elements += leaf.count;
      if (content.size() >= PART_BYTES) {
        endPart();
      }
    }
  }

  /** Packs a member, and adds it like {@link #add(byte[], int, int)}. */
  public void add(byte[] member, byte[] packedPayload) {
    byte[] packed = PackedElement.of(member);
    content.raw(packed, 0, packed.length);
    add(packedPayload, 0, packedPayload.length);
  }

  /**
   * Adds a packed member with its value or score. It must differ from all earlier members, and in a
   * sorted set follow them.
   */
  public void add(byte[] array, int from, int to) {
    content.shortRaw(array, from, to - from);
    unsortedMembers++;
    if (++elements == PART_MEMBERS || content.size() >= PART_BYTES) {
      endPart();
      if (++unsortedParts == MAX_UNSORTED_PARTS || unsortedMembers >= MAX_UNSORTED_MEMBERS) {
        finish();
      }
    }
  }

  /** Writes the remaining elements, and the parts that sort the members. */
  public void finish() {
    endPart();
    int step =
        Math.min(PART_MEMBERS, Math.ceilDiv(unsortedMembers, 1 + unsortedParts / PARTS_PER_SORT));
    for (int sorted = 0; sorted < unsortedMembers; sorted += step) {
      elements = step;
      endPart();
    }
    unsortedMembers = 0;
    unsortedParts = 0;
  }

  private void endPart() {
    if (elements > 0) {
      ByteSink part = new ByteSink(1 + ByteSink.varintBytes(elements) + content.size());
      part.u8(PackedParts.TYPES.indexOf(type))
          .varint(elements)
          .raw(content.array(), 0, content.size());
      content.clear();
      elements = 0;
      parts.accept(part.array());
    }
  }
}
