package io.flotilla.statemachine.bytes;

import java.util.Arrays;

/**
 * The heap that G1 cannot use because of some long arrays, for each possible size of its regions.
 * No object crosses a region's end, and one above half a region shares none of its regions, so an
 * array can take twice its length.
 *
 * <p>The size of a region depends on the heap. With all sizes at hand, a leader can tell what its
 * data takes on a follower with another heap. No result of a command depends on this. Immutable.
 */
public final class RegionPadding {
  /** G1's regions are a power of two from this size on. */
  public static final long MIN_REGION_BYTES = 1 << 20;

  /** The sizes from 1 MiB to 512 MiB. */
  private static final int REGION_SIZES = 10;

  /** Arrays below this fraction of a region waste too little of it to count. */
  private static final int NEGLIGIBLE_FRACTION = 16;

  private static final int HEADER_BYTES = 16;

  /** The padding of short arrays. */
  public static final RegionPadding NONE = new RegionPadding(new long[REGION_SIZES]);

  private final long[] byRegionSize;

  private RegionPadding(long[] byRegionSize) {
    this.byRegionSize = byRegionSize;
  }

  /** The padding of one array with this many bytes. */
  public static RegionPadding ofArray(long length) {
    if (length + HEADER_BYTES <= MIN_REGION_BYTES / NEGLIGIBLE_FRACTION) {
      return NONE;
    }
    long[] bytes = new long[REGION_SIZES];
    Arrays.setAll(bytes, size -> ofArray(length, MIN_REGION_BYTES << size));
    return of(bytes);
  }

  /** The same for one size of region, which is 0 if the collector has no regions. */
  public static long ofArray(long length, long regionBytes) {
    long bytes = length + HEADER_BYTES;
    if (regionBytes == 0 || bytes <= regionBytes / NEGLIGIBLE_FRACTION) {
      return 0;
    }
    long occupiedBytes =
        bytes > regionBytes
            ? Math.ceilDiv(bytes, regionBytes) * regionBytes
            : regionBytes / (regionBytes / bytes);
    return occupiedBytes - bytes;
  }

  private static RegionPadding of(long[] bytes) {
    return Arrays.equals(bytes, NONE.byRegionSize) ? NONE : new RegionPadding(bytes);
  }

  /** Whether there is no padding with any size of region. */
  @SuppressWarnings("ReferenceEquality") // there is only one such instance
  public boolean isNone() {
    return this == NONE;
  }

  /** Returns the sum with other padding (sign 1), or the difference (sign -1). */
  public RegionPadding plus(RegionPadding other, int sign) {
    if (other.isNone()) {
      return this;
    }
    long[] sums = new long[REGION_SIZES];
    Arrays.setAll(sums, size -> byRegionSize[size] + sign * other.byRegionSize[size]);
    assert Arrays.stream(sums).allMatch(sum -> sum >= 0) : Arrays.toString(sums);
    return of(sums);
  }

  /** Returns the padding with one more array of this length (sign 1), or without it (sign -1). */
  public RegionPadding plusArray(long length, int sign) {
    return plus(ofArray(length), sign);
  }

  /** The padding with regions of this size, which is 0 if the collector has none. */
  public long bytes(long regionBytes) {
    return regionBytes == 0
        ? 0
        : byRegionSize[Long.numberOfTrailingZeros(regionBytes / MIN_REGION_BYTES)];
  }
}
