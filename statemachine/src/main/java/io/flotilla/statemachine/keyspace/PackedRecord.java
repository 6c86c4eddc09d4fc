package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.PackedValue;
import io.flotilla.statemachine.datatypes.PackedValue.Format;
import io.flotilla.statemachine.datatypes.Value;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * The layout of a small key and its value in a page.
 *
 * <pre>
 *   record   header:u32 accessBits:u32 version:u64 key value
 *   header   format: 4 bits | counted words: 8 bits | value length: 10 bits | key length: 10 bits
 * </pre>
 */
final class PackedRecord {
  /** The longest record. Every access copies the value, which is cheap at this size. */
  static final int MAX_BYTES = 1024;

  private static final int ACCESS_BITS_AT = 4;
  private static final int VERSION_AT = 8;
  private static final int KEY_AT = 16;

  private static final int LENGTH_BITS = 10;
  private static final int LENGTH_MASK = (1 << LENGTH_BITS) - 1;
  private static final int WORDS_SHIFT = 2 * LENGTH_BITS;
  private static final int MAX_WORDS = 255;
  private static final int FORMAT_SHIFT = WORDS_SHIFT + Byte.SIZE;

  private static final Format[] FORMATS = Format.values();
  private static final VarHandle INT =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.nativeOrder());
  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.nativeOrder());

  private PackedRecord() {}

  /** Whether a record can hold this key, value and counted size. */
  static boolean fits(byte[] key, PackedValue value, int words) {
    return (long) KEY_AT + key.length + value.length() <= MAX_BYTES && words <= MAX_WORDS;
  }

  static int lengthOf(byte[] key, PackedValue value) {
    return KEY_AT + key.length + value.length();
  }

  /** Writes everything except the access bits and the version. */
  @SuppressWarnings("EnumOrdinal") // never leaves this process
  static void write(byte[] page, int at, byte[] key, PackedValue value, int words) {
    int header =
        value.format().ordinal() << FORMAT_SHIFT
            | words << WORDS_SHIFT
            | value.length() << LENGTH_BITS
            | key.length;
    INT.set(page, at, header);
    System.arraycopy(key, 0, page, at + KEY_AT, key.length);
    value.write(page, at + KEY_AT + key.length);
  }

  static int length(byte[] page, int at) {
    return keyEnd(page, at) + valueLength(page, at) - at;
  }

  static byte[] key(byte[] page, int at) {
    return Arrays.copyOfRange(page, at + KEY_AT, keyEnd(page, at));
  }

  static boolean hasKey(byte[] page, int at, byte[] key) {
    int from = at + KEY_AT;
    int end = keyEnd(page, at);
    if (end - from != key.length || key.length < Long.BYTES) {
      return Arrays.equals(page, from, end, key, 0, key.length);
    }
    // For keys of the usual length, this is faster than the JDK's call to a vectorized routine.
    int last = key.length - Long.BYTES;
    long difference = (long) LONG.get(page, from + last) ^ (long) LONG.get(key, last);
    for (int i = 0; i < last; i += Long.BYTES) {
      difference |= (long) LONG.get(page, from + i) ^ (long) LONG.get(key, i);
    }
    return difference == 0;
  }

  /** Returns a copy of the value. */
  static Value value(byte[] page, int at, SipHash hash) {
    int from = keyEnd(page, at);
    return PackedValue.read(format(page, at), page, from, from + valueLength(page, at), hash);
  }

  static int valueLength(byte[] page, int at) {
    return (header(page, at) >>> LENGTH_BITS) & LENGTH_MASK;
  }

  static int sizeClass(byte[] page, int at) {
    Format format = format(page, at);
    return SizeClass.of(
        format,
        format.isString() ? valueLength(page, at) : PackedValue.elements(page, keyEnd(page, at)));
  }

  static Format format(byte[] page, int at) {
    return FORMATS[header(page, at) >>> FORMAT_SHIFT];
  }

  static int words(byte[] page, int at) {
    return (header(page, at) >>> WORDS_SHIFT) & MAX_WORDS;
  }

  static int accessBits(byte[] page, int at) {
    return (int) INT.get(page, at + ACCESS_BITS_AT);
  }

  static void accessBits(byte[] page, int at, int bits) {
    INT.set(page, at + ACCESS_BITS_AT, bits);
  }

  static long version(byte[] page, int at) {
    return (long) LONG.get(page, at + VERSION_AT);
  }

  static void version(byte[] page, int at, long version) {
    LONG.set(page, at + VERSION_AT, version);
  }

  private static int keyEnd(byte[] page, int at) {
    return at + KEY_AT + (header(page, at) & LENGTH_MASK);
  }

  private static int header(byte[] page, int at) {
    return (int) INT.get(page, at);
  }
}
