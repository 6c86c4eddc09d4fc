package io.flotilla.statemachine.rdb;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/**
 * CRC-64 of RDB payloads and files: Jones polynomial, reflected, initial value 0. Source: D. T.
 * Jones, "An improved 64-bit cyclic redundancy check for protein sequences".
 */
final class Crc64 {
  /** The polynomial 0xad93d23594c935a9, its bits reversed. */
  private static final long POLYNOMIAL = 0x95ac9329ac4bc9b5L;

  /** Slicing-by-8 table: index 256 n + b holds the checksum of byte b followed by n zero bytes. */
  private static final long[] TABLE = table();

  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  private Crc64() {}

  private static long[] table() {
    long[] table = new long[Long.BYTES * 256];
    for (int i = 0; i < 256; i++) {
      long crc = i;
      for (int bit = 0; bit < Byte.SIZE; bit++) {
        crc = (crc & 1) != 0 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
      }
      table[i] = crc;
    }
    for (int i = 256; i < table.length; i++) {
      long before = table[i - 256];
      table[i] = table[(int) before & 0xff] ^ (before >>> Byte.SIZE);
    }
    return table;
  }

  /** Updates the checksum with a range of bytes. */
  static long update(long crc, byte[] bytes, int from, int length) {
    long next = crc;
    int at = from;
    for (; from + length - at >= Long.BYTES; at += Long.BYTES) {
      long word = next ^ (long) LONG.get(bytes, at);
      next =
          ((slice(word, 0) ^ slice(word, 1)) ^ (slice(word, 2) ^ slice(word, 3)))
              ^ ((slice(word, 4) ^ slice(word, 5)) ^ (slice(word, 6) ^ slice(word, 7)));
    }
    for (; at < from + length; at++) {
      next = update(next, bytes[at]);
    }
    return next;
  }

  private static long slice(long word, int index) {
    return TABLE[(7 - index) * 256 + ((int) (word >>> (index * Byte.SIZE)) & 0xff)];
  }

  /** Updates the checksum with one byte. */
  static long update(long crc, int one) {
    return TABLE[(int) (crc ^ one) & 0xff] ^ (crc >>> Byte.SIZE);
  }
}
