package io.flotilla.statemachine.commands.geo;

/**
 * Great-circle distances on a spherical Earth.
 *
 * <p>Uses the haversine formula with {@link StrictMath}, because every replica must find the same
 * members within a radius on any CPU. Redis uses its C library, whose sines may differ in the last
 * bit. The difference never shows in the four decimals of a reply, but STOREDIST stores full
 * precision.
 */
public final class GeoDistance {
  /** The radius of the Earth in Redis. */
  public static final double RADIUS_METERS = 6372797.560856;

  private static final double RADIANS_PER_DEGREE = StrictMath.PI / 180;

  private GeoDistance() {}

  static double radians(double degrees) {
    return degrees * RADIANS_PER_DEGREE;
  }

  static double degrees(double radians) {
    return radians / RADIANS_PER_DEGREE;
  }

  /** Converts a northward distance in meters to degrees of latitude. */
  static double degreesNorth(double meters) {
    return degrees(meters / RADIUS_METERS);
  }

  /** Converts an eastward distance in meters to degrees of longitude at the given latitude. */
  static double degreesEast(double meters, double latitude) {
    return degrees(meters / RADIUS_METERS / StrictMath.cos(radians(latitude)));
  }

  /** Meters between two latitudes along a meridian. */
  static double metersNorth(double latitude, double otherLatitude) {
    return RADIUS_METERS * StrictMath.abs(radians(otherLatitude) - radians(latitude));
  }

  /** Meters between two positions. */
  public static double meters(
      double longitude, double latitude, double otherLongitude, double otherLatitude) {
    double v = StrictMath.sin((radians(otherLongitude) - radians(longitude)) / 2);
    if (v == 0) {
      return metersNorth(latitude, otherLatitude);
    }
    double phi = radians(latitude);
    double otherPhi = radians(otherLatitude);
    double u = StrictMath.sin((otherPhi - phi) / 2);
    double a = u * u + StrictMath.cos(phi) * StrictMath.cos(otherPhi) * v * v;
    // for antipodal points a can slightly exceed 1, and asin would return NaN
    return 2 * RADIUS_METERS * StrictMath.asin(StrictMath.sqrt(a > 1 ? 1 : a));
  }
}
