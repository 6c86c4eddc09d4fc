package io.flotilla.statemachine.commands.geo;

import java.util.List;

/** The area of a search, which scans the cells that cover it and tests each member in them. */
sealed interface GeoArea permits GeoShape, GeoPolygon {
  /** At most nine cells that cover the area, in the order in which they are searched. */
  List<GeoCell> cover();

  /** Returns a position's distance from the center in meters, or NaN if it is outside the area. */
  double distance(double longitude, double latitude);

  /** The steps that {@link #distance} takes beyond those for a circle. */
  default long extraSteps() {
    return 0;
  }
}
