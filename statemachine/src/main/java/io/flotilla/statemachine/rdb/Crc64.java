package io.flotilla.statemachine.rdb;

/**
 * CRC-64 of RDB payloads and files: Jones polynomial, reflected, initial value 0. Source: D. T.
 * Jones, "An improved 64-bit cyclic redundancy check for protein sequences".
 */
final class Crc64 {
  /** The polynomial 0xad93d23594c935a9, its bits reversed. */
  private static final long POLYNOMIAL = 0x95ac9329ac4bc9b5L;

  /** Slicing-by-8 table: index 256 n + b holds the checksum of byte b followed by n zero bytes. */
  private static final long[] TABLE = table();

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
      int low = (int) next;
      int high = (int) (next >>> Integer.SIZE);
      next =
          TABLE[7 * 256 + ((low ^ bytes[at]) & 0xff)]
              ^ TABLE[6 * 256 + (((low >>> 8) ^ bytes[at + 1]) & 0xff)]
              ^ TABLE[5 * 256 + (((low >>> 16) ^ bytes[at + 2]) & 0xff)]
              ^ TABLE[4 * 256 + (((low >>> 24) ^ bytes[at + 3]) & 0xff)]
              ^ TABLE[3 * 256 + ((high ^ bytes[at + 4]) & 0xff)]
              ^ TABLE[2 * 256 + (((high >>> 8) ^ bytes[at + 5]) & 0xff)]
              ^ TABLE[256 + (((high >>> 16) ^ bytes[at + 6]) & 0xff)]
              ^ TABLE[((high >>> 24) ^ bytes[at + 7]) & 0xff];
    }
    for (; at < from + length; at++) {
      next = update(next, bytes[at]);
    }
    return next;
  }

  /** Updates the checksum with one byte. */
  static long update(long crc, int one) {
    return TABLE[(int) (crc ^ one) & 0xff] ^ (crc >>> Byte.SIZE);
  }
}
