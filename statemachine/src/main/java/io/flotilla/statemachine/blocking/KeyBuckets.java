package io.flotilla.statemachine.blocking;

import java.util.Arrays;

/** Maps key names to a fixed number of buckets, for filters that may have false positives. */
public final class KeyBuckets {
  private static final int BITS = 12;
  public static final int COUNT = 1 << BITS;

  /** The multiplier of Fibonacci hashing. */
  private static final int MULTIPLIER = 0x9E3779B9;

  private KeyBuckets() {}

  public static int of(byte[] key) {
    return (Arrays.hashCode(key) * MULTIPLIER) >>> (Integer.SIZE - BITS);
  }
}
