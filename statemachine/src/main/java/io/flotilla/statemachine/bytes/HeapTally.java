package io.flotilla.statemachine.bytes;

/**
 * A sum of the heap that objects and arrays take, with their spare capacity and {@linkplain
 * RegionPadding padding}. Sizes are those of a JVM with compact object headers and references of
 * four bytes.
 *
 * <p>A tally depends on the layout of values, which differs between replicas. It limits what a
 * leader admits, and no result of a command may depend on it.
 */
public final class HeapTally {
  /** The size of a reference. */
  public static final int REFERENCE_BYTES = 4;

  /** The most that a short array takes beyond its elements. */
  public static final int MAX_ARRAY_OVERHEAD_BYTES = 19;

  private static final int ARRAY_HEADER_BYTES = 12;

  private long bytes;
  private RegionPadding padding = RegionPadding.NONE;

  /** The size of an array whose elements take this many bytes, without padding. */
  public static long arrayBytes(long length) {
    return (ARRAY_HEADER_BYTES + length + Long.BYTES - 1) & -Long.BYTES;
  }

  /** Adds objects of this total size; a negative size removes them. */
  public void add(long moreBytes) {
    bytes += moreBytes;
  }

  /** Adds objects and the padding of the arrays among them. */
  public void add(long moreBytes, RegionPadding morePadding) {
    add(moreBytes, morePadding, 1);
  }

  /** Adds them (sign 1), or removes them (sign -1). */
  public void add(long moreBytes, RegionPadding morePadding, int sign) {
    bytes += sign * moreBytes;
    if (!morePadding.isNone()) {
      padding = padding.plus(morePadding, sign);
    }
    assert bytes >= 0 : bytes;
  }

  /** Adds an array whose elements take this many bytes. */
  public void addArray(long length) {
    add(arrayBytes(length), RegionPadding.ofArray(length));
  }

  /** The sum without padding. */
  public long bytes() {
    return bytes;
  }

  public RegionPadding padding() {
    return padding;
  }
}
