package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.PagedBytes;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/**
 * Bit-level access to a byte string.
 *
 * <pre>
 *   bit     0 1 2 3 4 5 6 7   8 9 …
 *   byte   [     0         ] [    1        ] …      the highest bit of a byte comes first
 * </pre>
 *
 * <p>Bits past the end read as 0. Integers of 1 to 64 bits can start at any bit offset, most
 * significant bit first. Counting and searching process eight bytes at a time.
 */
public final class Bits {
  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

  /** A string is scanned one page at a time. */
  private static final int PAGE_BITS = Byte.SIZE * PagedBytes.PAGE_BYTES;

  /** Computes a result for the bits of an array from {@code from} to {@code to}, exclusive. */
  private interface Scan {
    long of(byte[] array, long from, long to);
  }

  private Bits() {}

  /** Returns the bit at the given offset: 0 or 1. */
  public static int get(StringValue string, long bit) {
    long at = bit >>> 3;
    return at < string.length() ? (string.at((int) at) >>> (7 - (bit & 7))) & 1 : 0;
  }

  private static int get(byte[] array, long bit) {
    return (array[(int) (bit >>> 3)] >>> (7 - (bit & 7))) & 1;
  }

  /**
   * Counts the 1 bits from {@code from} to {@code to}, exclusive. Both must be within the string.
   */
  public static long count(StringValue string, long from, long to) {
    long count = 0;
    for (long start = from; start < to; start = endOfPage(start)) {
      count += scanPage(string, start, to, Bits::count);
    }
    return count;
  }

  private static long count(byte[] array, long from, long to) {
    long count = 0;
    long at = from;
    while (at < to && (at & 7) != 0) {
      count += get(array, at++);
    }
    for (; to - at >= Long.SIZE; at += Long.SIZE) {
      count += Long.bitCount((long) LONG.get(array, (int) (at >>> 3)));
    }
    while (at < to) {
      count += get(array, at++);
    }
    return count;
  }

  /**
   * Returns the first offset from {@code from} to {@code to}, exclusive, that holds the given bit,
   * or −1.
   */
  public static long find(StringValue string, int bit, long from, long to) {
    for (long start = from; start < to; start = endOfPage(start)) {
      long found =
          scanPage(string, start, to, (array, first, end) -> find(array, bit, first, end) - first);
      if (found >= 0) {
        return start + found;
      }
    }
    return -1;
  }

  private static long find(byte[] array, int bit, long from, long to) {
    long skipped = bit == 1 ? 0 : -1;
    long at = from;
    while (at < to) {
      if ((at & 7) == 0
          && to - at >= Long.SIZE
          && (long) LONG.get(array, (int) (at >>> 3)) == skipped) {
        at += Long.SIZE;
      } else if (get(array, at) == bit) {
        return at;
      } else {
        at++;
      }
    }
    return -1;
  }

  private static long endOfPage(long bit) {
    return (bit | (PAGE_BITS - 1)) + 1;
  }

  /** Scans up to the end of a page. In every layout, those bytes are one run. */
  private static long scanPage(StringValue string, long from, long to, Scan scan) {
    long end = Math.min(to, endOfPage(from));
    long[] result = {0};
    string.forEachRun(
        (int) (from / Byte.SIZE),
        (int) Math.ceilDiv(end, Byte.SIZE),
        (array, at, length) -> {
          long first = (long) at * Byte.SIZE + from % Byte.SIZE;
          result[0] = scan.of(array, first, first + end - from);
        });
    return result[0];
  }

  /** Reads an unsigned integer of 1 to 64 bits at the given bit offset. */
  public static long unsigned(StringValue string, long bit, int bits) {
    long value = 0;
    for (int i = 0; i < bits; i++) {
      value = value << 1 | get(string, bit + i);
    }
    return value;
  }

  /** Reads a two's complement integer of 1 to 64 bits at the given bit offset. */
  public static long signed(StringValue string, long bit, int bits) {
    int free = Long.SIZE - bits;
    return unsigned(string, bit, bits) << free >> free;
  }

  /** Writes the low bits of a value at the given bit offset, zero-padding the string if needed. */
  public static void write(StringValue string, long bit, int bits, long value) {
    int first = (int) (bit >>> 3);
    int last = (int) ((bit + bits - 1) >>> 3);
    for (int at = first; at <= last; at++) {
      int old = at < string.length() ? string.at(at) : 0;
      int changed = old;
      for (int i = 0; i < Byte.SIZE; i++) {
        long within = at * 8L + i - bit;
        if (within >= 0 && within < bits) {
          int one = 1 << (7 - i);
          changed = ((value >>> (bits - 1 - within)) & 1) == 1 ? changed | one : changed & ~one;
        }
      }
      string.set(at, (byte) changed);
    }
  }
}
