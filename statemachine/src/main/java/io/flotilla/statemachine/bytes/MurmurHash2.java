package io.flotilla.statemachine.bytes;

/**
 * Austin Appleby's MurmurHash2, with little-endian input. HyperLogLogs and the probabilistic types
 * need exactly these hashes to be interchangeable with those of Redis.
 */
public final class MurmurHash2 {
  private static final long MULTIPLIER_64 = 0xc6a4a7935bd1e995L;
  private static final int SHIFT_64 = 47;
  private static final int MULTIPLIER_32 = 0x5bd1e995;

  private MurmurHash2() {}

  /** The 64-bit variant, MurmurHash64A. */
  public static long hash64(byte[] bytes, long seed) {
    int whole = bytes.length & ~7;
    long h = seed ^ (bytes.length * MULTIPLIER_64);
    for (int at = 0; at < whole; at += 8) {
      long k = littleEndian(bytes, at, 8) * MULTIPLIER_64;
      k ^= k >>> SHIFT_64;
      h = (h ^ (k * MULTIPLIER_64)) * MULTIPLIER_64;
    }
    if (whole < bytes.length) {
      h = (h ^ littleEndian(bytes, whole, bytes.length - whole)) * MULTIPLIER_64;
    }
    h = (h ^ (h >>> SHIFT_64)) * MULTIPLIER_64;
    return h ^ (h >>> SHIFT_64);
  }

  /** The 32-bit variant. */
  public static int hash32(byte[] bytes, int seed) {
    int whole = bytes.length & ~3;
    int h = seed ^ bytes.length;
    for (int at = 0; at < whole; at += 4) {
      int k = (int) littleEndian(bytes, at, 4) * MULTIPLIER_32;
      k ^= k >>> 24;
      h = (h * MULTIPLIER_32) ^ (k * MULTIPLIER_32);
    }
    if (whole < bytes.length) {
      h = (h ^ (int) littleEndian(bytes, whole, bytes.length - whole)) * MULTIPLIER_32;
    }
    h = (h ^ (h >>> 13)) * MULTIPLIER_32;
    return h ^ (h >>> 15);
  }

  /** Reads an unsigned little-endian number of up to eight bytes. */
  public static long littleEndian(byte[] array, int at, int count) {
    long value = 0;
    for (int i = count - 1; i >= 0; i--) {
      value = (value << 8) | (array[at + i] & 0xff);
    }
    return value;
  }
}
