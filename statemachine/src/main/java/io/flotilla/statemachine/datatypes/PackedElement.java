package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.Integers;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * Packed encoding of one element: a tag with the type and length, followed by the bytes. Elements
 * can be stored contiguously in one array without per-element pointers or headers.
 *
 * <pre>
 *   0vvvvvvv                        integer 0 to 127
 *   10nnnnnn  bytes                 string of 0 to 63 bytes
 *   110vvvvv vvvvvvvv               integer of 13 bits, signed
 *   1110nnnn nnnnnnnn  bytes        string of up to 4095 bytes
 *   11110000 length(4)  bytes       longer string
 *   11110001 … 11110100             integer of 2, 3, 4 or 8 bytes, signed
 *   11110101 bits(8)                non-integer score (not in Redis's format)
 * </pre>
 *
 * <p>This is the element format of Redis's listpack, per its public specification (multi-byte
 * numbers are little-endian), so compact values take the same space as in Redis. An element that is
 * a strict integer is always stored as one, in the shortest form. Equal elements therefore have
 * equal encodings, and because the tag gives the length, comparing packed bytes compares elements.
 */
public final class PackedElement {
  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
  private static final VarHandle INT =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);

  static final int TINY_STRING = 63;
  static final int TINY_STRING_TAG = 0x80;
  private static final int SHORT_STRING = 4095;
  private static final int LONG_STRING_TAG = 0xf0;
  private static final int INT16_TAG = 0xf1;
  private static final int INT24_TAG = 0xf2;
  private static final int INT32_TAG = 0xf3;
  private static final int INT64_TAG = 0xf4;

  /** Flotilla extension: a score that is not a 53-bit integer, stored as an 8-byte double. */
  private static final int DOUBLE_TAG = 0xf5;

  /** Every integer up to this value is exactly representable as a double. */
  private static final double EXACT_INTEGERS = 0x1p53;

  /** By tag: the packed length if the tag determines it, and otherwise 0. */
  private static final byte[] FIXED_LENGTHS = fixedLengths();

  private PackedElement() {}

  private static byte[] fixedLengths() {
    byte[] lengths = new byte[256];
    for (int tag = 0; tag < 0xe0; tag++) {
      lengths[tag] = (byte) (tag < 0x80 ? 1 : tag < 0xc0 ? 1 + (tag & 0x3f) : 2);
    }
    lengths[INT16_TAG] = 3;
    lengths[INT24_TAG] = 4;
    lengths[INT32_TAG] = 5;
    lengths[INT64_TAG] = 9;
    return lengths;
  }

  /**
   * The packed length of a listpack element that starts with this byte; 0 if unknown or invalid.
   */
  static int fixedLength(byte tag) {
    return FIXED_LENGTHS[tag & 0xff];
  }

  /** Packs the bytes into a new array. */
  public static byte[] of(byte[] bytes) {
    if (Integers.isStrict(bytes)) {
      return ofInteger(Integers.parseStrict(bytes));
    }
    int length = bytes.length;
    byte[] packed;
    int head;
    if (length <= TINY_STRING) {
      head = 1;
      packed = new byte[head + length];
      packed[0] = (byte) (TINY_STRING_TAG | length);
    } else if (length <= SHORT_STRING) {
      head = 2;
      packed = new byte[head + length];
      packed[0] = (byte) (0xe0 | length >>> 8);
      packed[1] = (byte) length;
    } else {
      head = 5;
      packed = new byte[head + length];
      packed[0] = (byte) LONG_STRING_TAG;
      INT.set(packed, 1, length);
    }
    System.arraycopy(bytes, 0, packed, head, length);
    return packed;
  }

  /** Packs an integer into a new array. */
  public static byte[] ofInteger(long value) {
    if (value >= 0 && value <= 127) {
      return new byte[] {(byte) value};
    }
    if (value >= -4096 && value <= 4095) {
      return new byte[] {(byte) (0xc0 | (value >>> 8 & 0x1f)), (byte) value};
    }
    if (value == (short) value) {
      return tagged(INT16_TAG, value, 2);
    }
    if (value == value << 40 >> 40) {
      return tagged(INT24_TAG, value, 3);
    }
    if (value == (int) value) {
      return tagged(INT32_TAG, value, 4);
    }
    return tagged(INT64_TAG, value, 8);
  }

  /** Packs a score, using the shorter integer form if possible. */
  public static byte[] ofScore(double score) {
    if (score == Math.rint(score)
        && Math.abs(score) <= EXACT_INTEGERS
        && Double.doubleToRawLongBits(score) != Double.doubleToRawLongBits(-0.0)) {
      return ofInteger((long) score);
    }
    byte[] packed = new byte[9];
    packed[0] = (byte) DOUBLE_TAG;
    LONG.set(packed, 1, Double.doubleToRawLongBits(score));
    return packed;
  }

  /** Reads the score at the given offset. */
  public static double score(byte[] array, int at) {
    int tag = array[at] & 0xff;
    if (tag == DOUBLE_TAG) {
      return Double.longBitsToDouble((long) LONG.get(array, at + 1));
    }
    return tag < 0x80 ? tag : integer(array, at, tag);
  }

  /** Compares the element at the given offset with other bytes, as byte strings. */
  static int compare(byte[] array, int at, byte[] other) {
    int tag = array[at] & 0xff;
    if (tag >= 0x80 && tag < 0xc0) {
      return Arrays.compareUnsigned(array, at + 1, at + 1 + (tag & 0x3f), other, 0, other.length);
    }
    if (tag >= 0xe0 && tag <= LONG_STRING_TAG) {
      int end = at + length(array, at);
      return Arrays.compareUnsigned(
          array, end - unpackedLength(array, at), end, other, 0, other.length);
    }
    return Arrays.compareUnsigned(bytes(array, at), other);
  }

  private static byte[] tagged(int tag, long value, int bytes) {
    byte[] packed = new byte[1 + bytes];
    packed[0] = (byte) tag;
    for (int i = 0; i < bytes; i++) {
      packed[1 + i] = (byte) (value >>> (8 * i));
    }
    return packed;
  }

  /** The packed length of the element at the given offset, including the tag. */
  public static int length(byte[] array, int at) {
    int tag = array[at] & 0xff;
    if (tag < 0x80) {
      return 1;
    }
    if (tag < 0xc0) {
      return 1 + (tag & 0x3f);
    }
    if (tag < 0xe0) {
      return 2;
    }
    if (tag < LONG_STRING_TAG) {
      return 2 + shortStringLength(array, at, tag);
    }
    return switch (tag) {
      case LONG_STRING_TAG -> 5 + (int) INT.get(array, at + 1);
      case INT16_TAG -> 3;
      case INT24_TAG -> 4;
      case INT32_TAG -> 5;
      case INT64_TAG, DOUBLE_TAG -> 9;
      default -> throw new AssertionError("invalid element tag " + tag);
    };
  }

  /** Unpacks the element at the given offset into a new array. */
  public static byte[] bytes(byte[] array, int at) {
    int tag = array[at] & 0xff;
    if (tag < 0x80) {
      return Integers.format(tag);
    }
    if (tag < 0xc0) {
      return Arrays.copyOfRange(array, at + 1, at + 1 + (tag & 0x3f));
    }
    if (tag < 0xe0 || tag > LONG_STRING_TAG) {
      return Integers.format(integer(array, at, tag));
    }
    if (tag == LONG_STRING_TAG) {
      return Arrays.copyOfRange(array, at + 5, at + 5 + (int) INT.get(array, at + 1));
    }
    return Arrays.copyOfRange(array, at + 2, at + 2 + shortStringLength(array, at, tag));
  }

  /** Emits the element at the given offset, without copying unless it is an integer. */
  static void emit(byte[] array, int at, ElementVisitor visitor) {
    int tag = array[at] & 0xff;
    if (tag >= 0x80 && tag < 0xc0) {
      visitor.element(array, at + 1, tag & 0x3f);
    } else if (tag >= 0xe0 && tag < LONG_STRING_TAG) {
      visitor.element(array, at + 2, shortStringLength(array, at, tag));
    } else if (tag == LONG_STRING_TAG) {
      visitor.element(array, at + 5, (int) INT.get(array, at + 1));
    } else {
      byte[] digits = bytes(array, at);
      visitor.element(digits, 0, digits.length);
    }
  }

  /** The unpacked length of the element at the given offset. */
  public static int unpackedLength(byte[] array, int at) {
    int tag = array[at] & 0xff;
    if (tag >= 0x80 && tag < 0xc0) {
      return tag & 0x3f;
    }
    if (tag == LONG_STRING_TAG) {
      return (int) INT.get(array, at + 1);
    }
    if (tag >= 0xe0 && tag < LONG_STRING_TAG) {
      return shortStringLength(array, at, tag);
    }
    return Integers.length(integer(array, at));
  }

  /** Whether the element at the given offset is stored as an integer. */
  static boolean isInteger(byte[] array, int at) {
    int tag = array[at] & 0xff;
    return tag < 0x80 || (tag >= 0xc0 && tag < 0xe0) || tag > LONG_STRING_TAG;
  }

  /** Reads an element that {@link #isInteger is an integer}. */
  static long integer(byte[] array, int at) {
    int tag = array[at] & 0xff;
    return tag < 0x80 ? tag : integer(array, at, tag);
  }

  /**
   * Whether a listpack element of this packed length is certainly what {@link #of} makes of its
   * bytes. Another writer may use a longer form, or store an integer as text.
   */
  static boolean isCanonical(byte[] array, int at, int length) {
    int tag = array[at] & 0xff;
    if (tag < 0x80) {
      return true;
    }
    if (tag < 0xc0) {
      return length == 1
          || length > 1 + Integers.MAX_LENGTH
          || (array[at + 1] != '-' && (array[at + 1] < '0' || array[at + 1] > '9'));
    }
    if (tag >= 0xe0 && tag <= LONG_STRING_TAG) {
      return length > (tag == LONG_STRING_TAG ? 5 + SHORT_STRING : 2 + TINY_STRING);
    }
    long value = integer(array, at, tag);
    return switch (tag) {
      case INT16_TAG -> value < -4096 || value > 4095;
      case INT24_TAG -> value != (short) value;
      case INT32_TAG -> value != value << 40 >> 40;
      case INT64_TAG -> value != (int) value;
      default -> value < 0 || value > 127;
    };
  }

  /** Whether the element at the given offset equals this packed element. */
  static boolean is(byte[] array, int at, byte[] packed) {
    return array[at] == packed[0]
        && packed.length <= array.length - at
        && array[at + packed.length - 1] == packed[packed.length - 1]
        && Arrays.equals(array, at, at + packed.length, packed, 0, packed.length);
  }

  private static long integer(byte[] array, int at, int tag) {
    return switch (tag) {
      case INT16_TAG -> (short) ((array[at + 1] & 0xff) | array[at + 2] << 8);
      case INT24_TAG -> (array[at + 1] & 0xff) | (array[at + 2] & 0xff) << 8 | array[at + 3] << 16;
      case INT32_TAG -> (int) INT.get(array, at + 1);
      case INT64_TAG -> (long) LONG.get(array, at + 1);
      default -> ((tag & 0x1f) << 8 | (array[at + 1] & 0xff)) << 19 >> 19;
    };
  }

  private static int shortStringLength(byte[] array, int at, int tag) {
    return (tag & 0x0f) << 8 | (array[at + 1] & 0xff);
  }
}
