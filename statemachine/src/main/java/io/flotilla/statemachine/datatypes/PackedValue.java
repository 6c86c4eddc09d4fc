package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.SipHash;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A view of a value that is one run of bytes: a string, or a collection in a compact encoding. The
 * keyspace stores those bytes without the value's objects, and recreates the objects on access.
 *
 * <pre>
 *   string       byte*
 *   collection   count:u16 record*       the records of its {@link Leaf}
 * </pre>
 *
 * <p>Bulk loads also write this layout to the log, so golden bytes fix it. The view is valid until
 * the value changes.
 */
public final class PackedValue {
  private static final int COUNT_BYTES = 2;

  /** The type and encoding of the bytes. */
  public enum Format {
    STRING,
    STRING_CHANGED_IN_PLACE,
    HASH,
    LIST,
    SET,
    INTEGER_SET,
    SORTED_SET;

    /** Whether the type is string. */
    public boolean isString() {
      return this == STRING || this == STRING_CHANGED_IN_PLACE;
    }

    /** The type of a value in this format. */
    public DataType<?> type() {
      return switch (this) {
        case STRING, STRING_CHANGED_IN_PLACE -> DataType.STRING;
        case HASH -> DataType.HASH;
        case LIST -> DataType.LIST;
        case SET, INTEGER_SET -> DataType.SET;
        case SORTED_SET -> DataType.SORTED_SET;
      };
    }
  }

  private final Format format;
  private final byte[] array;
  private final int start;
  private final int end;
  private final int count;

  private PackedValue(Format format, byte[] array, int start, int end, int count) {
    this.format = format;
    this.array = array;
    this.start = start;
    this.end = end;
    this.count = count;
  }

  /** Returns a view of the value, or null if it is not one run of bytes. */
  public static @Nullable PackedValue of(Value value) {
    return value instanceof StringValue string ? ofString(string) : ofAny(value);
  }

  /** A pattern switch is slower than the test for a string, which is the most frequent type. */
  private static @Nullable PackedValue ofAny(Value value) {
    return switch (value) {
      case StringValue string -> ofString(string);
      case HashValue hash -> hash.packed();
      case ListValue list -> list.packed();
      case SetValue set -> set.packed();
      case SortedSetValue set -> set.packed();
      case StreamValue stream -> null;
      case ModuleValue module -> null;
    };
  }

  private static @Nullable PackedValue ofString(StringValue string) {
    if (!string.isFlat()) {
      return null;
    }
    Format format = string.isChangedInPlace() ? Format.STRING_CHANGED_IN_PLACE : Format.STRING;
    return new PackedValue(format, string.array(), 0, string.length(), 0);
  }

  static @Nullable PackedValue ofLeaf(Format format, @Nullable Leaf leaf) {
    return leaf == null || leaf.count == 0 || leaf.count > Character.MAX_VALUE
        ? null
        : new PackedValue(format, leaf.array, leaf.start, leaf.end, leaf.count);
  }

  /** The format that {@link #read} needs. */
  public Format format() {
    return format;
  }

  /** The number of bytes that {@link #write} writes. */
  public int length() {
    return end - start + (format.isString() ? 0 : COUNT_BYTES);
  }

  /** Writes the value at this offset. */
  public void write(byte[] target, int at) {
    int next = at;
    if (!format.isString()) {
      target[next++] = (byte) count;
      target[next++] = (byte) (count >>> Byte.SIZE);
    }
    System.arraycopy(array, start, target, next, end - start);
  }

  /** Recreates a written value. It shares nothing with the source. */
  public static Value read(Format format, byte[] source, int from, int to, SipHash hash) {
    return switch (format) {
      case STRING -> StringValue.of(Arrays.copyOfRange(source, from, to));
      case STRING_CHANGED_IN_PLACE ->
          StringValue.changedInPlace(Arrays.copyOfRange(source, from, to));
      case HASH -> HashValue.ofLeaf(hash, leaf(source, from, to));
      case LIST -> ListValue.ofLeaf(leaf(source, from, to));
      case SET -> SetValue.ofLeaf(hash, leaf(source, from, to));
      case INTEGER_SET -> SetValue.ofIntegerLeaf(hash, leaf(source, from, to));
      case SORTED_SET -> SortedSetValue.ofLeaf(hash, leaf(source, from, to));
    };
  }

  /** The number of elements of a written collection. */
  public static int elements(byte[] source, int from) {
    return Byte.toUnsignedInt(source[from]) | Byte.toUnsignedInt(source[from + 1]) << Byte.SIZE;
  }

  private static Leaf leaf(byte[] source, int from, int to) {
    return Leaf.of(Arrays.copyOfRange(source, from + COUNT_BYTES, to), elements(source, from));
  }
}
