package io.flotilla.statemachine.commands.geo;

import org.jspecify.annotations.Nullable;

/**
 * Cell of the geohash grid, which halves the map {@code step} times in each direction.
 *
 * <pre>
 *   step 1      step 2              a cell's bits interleave longitude and latitude, longitude first
 *   1  3        5  7  13 15
 *   0  2        4  6  12 14         the subcells of a cell are numbered consecutively, so
 *               1  3   9 11         they form one score range in a sorted set
 *               0  2   8 10
 * </pre>
 *
 * <p>A member's score is its cell number at {@link #FINEST}: 52 bits, which a double holds exactly,
 * giving 60 cm cells. Longitudes range from −180° to 180° and latitudes to the limits of the
 * EPSG:3857 Mercator projection; positions outside have no cell. The extreme east and north edges
 * fall one cell outside the grid, so their coordinate has {@code step + 1} bits.
 *
 * <p>Source: G. M. Morton, "A computer oriented geodetic data base", 1966. The scores match
 * Redis's.
 *
 * @param x the column, counted from the west
 * @param y the row, counted from the south
 * @param step the number of halvings, 1 to {@value #FINEST}
 */
record GeoCell(long x, long y, int step) {
  /** The step used for member scores: 52 bits in total. */
  static final int FINEST = 26;

  static final double MAX_LONGITUDE = 180;
  static final double MAX_LATITUDE = 85.05112878;

  /** Latitude limit of geohash strings, which extend to the poles. */
  private static final double POLE = 90;

  private static final double TWO_TO_63 = 0x1p63;

  /** Returns whether the grid has a cell for this position. */
  static boolean covers(double longitude, double latitude) {
    return StrictMath.abs(longitude) <= MAX_LONGITUDE && StrictMath.abs(latitude) <= MAX_LATITUDE;
  }

  /** Returns the cell of a position that {@link #covers} accepts. */
  static GeoCell of(double longitude, double latitude, int step) {
    return of(longitude, latitude, step, MAX_LATITUDE);
  }

  /** The cell in the grid of geohash strings. */
  static GeoCell standard(double longitude, double latitude) {
    return of(longitude, latitude, FINEST, POLE);
  }

  private static GeoCell of(double longitude, double latitude, int step, double maxLatitude) {
    double cells = 1L << step;
    long x = (long) ((longitude + MAX_LONGITUDE) / (2 * MAX_LONGITUDE) * cells);
    long y = (long) ((latitude + maxLatitude) / (2 * maxLatitude) * cells);
    return new GeoCell(x, y, step);
  }

  /** Decodes a score. Accepts any number, because geo commands can run on any sorted set. */
  static GeoCell ofScore(double score) {
    long bits = unsigned(score);
    return new GeoCell(compact(bits >>> 1), compact(bits), FINEST);
  }

  /** Converts a double to unsigned 64 bits like CPUs that wrap negative values to large ones. */
  private static long unsigned(double score) {
    if (score < TWO_TO_63) {
      return (long) score;
    }
    return score < 2 * TWO_TO_63 ? (long) (score - TWO_TO_63) ^ Long.MIN_VALUE : 0;
  }

  /** The cell's number among those of its step. */
  long bits() {
    return (spread(x) << 1) | spread(y);
  }

  /** The lowest score of a member within this cell. */
  double firstScore() {
    return bits() << (2 * (FINEST - step));
  }

  /** The exclusive upper bound of member scores within this cell. */
  double endScore() {
    return (bits() + 1) << (2 * (FINEST - step));
  }

  /** Returns the cell at the given column and row offsets, wrapping at the map's edges. */
  GeoCell neighbor(int columns, int rows) {
    long mask = (1L << step) - 1;
    return new GeoCell(
        columns == 0 ? x : (x + columns) & mask, rows == 0 ? y : (y + rows) & mask, step);
  }

  double west() {
    return edge(x, MAX_LONGITUDE);
  }

  double east() {
    return edge(x + 1, MAX_LONGITUDE);
  }

  double south() {
    return edge(y, MAX_LATITUDE);
  }

  double north() {
    return edge(y + 1, MAX_LATITUDE);
  }

  private double edge(long number, double max) {
    long within32Bits = number & 0xffff_ffffL; // matters only for scores that GEOADD never produces
    return -max + within32Bits / (double) (1L << step) * (2 * max);
  }

  /** Longitude of the cell's center, which is reported for its members. */
  double longitude() {
    return clamp((west() + east()) / 2, MAX_LONGITUDE);
  }

  /** Latitude of the cell's center, which is reported for its members. */
  double latitude() {
    return clamp((south() + north()) / 2, MAX_LATITUDE);
  }

  private static double clamp(double value, double max) {
    return value > max ? max : value < -max ? -max : value;
  }

  /** Moves bit i to bit 2i. */
  private static long spread(long value) {
    long bits = value & 0xffff_ffffL;
    bits = (bits | (bits << 16)) & 0x0000_ffff_0000_ffffL;
    bits = (bits | (bits << 8)) & 0x00ff_00ff_00ff_00ffL;
    bits = (bits | (bits << 4)) & 0x0f0f_0f0f_0f0f_0f0fL;
    bits = (bits | (bits << 2)) & 0x3333_3333_3333_3333L;
    return (bits | (bits << 1)) & 0x5555_5555_5555_5555L;
  }

  /** Moves bit 2i to bit i. */
  private static long compact(long value) {
    long bits = value & 0x5555_5555_5555_5555L;
    bits = (bits | (bits >>> 1)) & 0x3333_3333_3333_3333L;
    bits = (bits | (bits >>> 2)) & 0x0f0f_0f0f_0f0f_0f0fL;
    bits = (bits | (bits >>> 4)) & 0x00ff_00ff_00ff_00ffL;
    bits = (bits | (bits >>> 8)) & 0x0000_ffff_0000_ffffL;
    return (bits | (bits >>> 16)) & 0xffff_ffffL;
  }

  /** Returns whether both cells are non-null and equal. */
  static boolean same(@Nullable GeoCell one, @Nullable GeoCell other) {
    return one != null && one.equals(other);
  }
}
