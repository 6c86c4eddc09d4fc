package io.flotilla.search.common;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.commands.geo.GeoDistance;

/** A position in degrees. */
public record GeoPoint(double longitude, double latitude) {
  /** The same limit as for GEOADD. */
  private static final double MAX_LATITUDE = 85.05112878;

  /** Validates the coordinates. */
  public GeoPoint {
    if (!(Math.abs(longitude) <= 180 && Math.abs(latitude) <= MAX_LATITUDE)) {
      throw new CommandException(
          "Invalid coordinates: expected a longitude up to 180 and a latitude up to "
              + MAX_LATITUDE);
    }
  }

  /** Parses a longitude and a latitude that a comma or a space separates. */
  public static GeoPoint parse(String text) {
    int separator = text.indexOf(text.contains(",") ? ',' : ' ');
    return new GeoPoint(
        degrees(text.substring(0, Math.max(0, separator))), degrees(text.substring(separator + 1)));
  }

  private static double degrees(String text) {
    return Doubles.parse(Ascii.bytes(text.trim()));
  }

  /** The distance as GEODIST computes it. */
  public double metersTo(GeoPoint other) {
    return GeoDistance.meters(longitude, latitude, other.longitude, other.latitude);
  }
}
