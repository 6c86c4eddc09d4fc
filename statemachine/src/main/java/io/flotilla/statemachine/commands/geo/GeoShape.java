package io.flotilla.statemachine.commands.geo;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Search area: a circle or box around a center, and the cells that cover it.
 *
 * <p>A cell as large as the shape, plus its eight neighbors, contains the whole shape wherever the
 * center falls in the cell. A search therefore scans at most nine score ranges ({@link #cover}) and
 * measures the distance of each member in them. Cells outside the shape's bounding box are skipped.
 *
 * <p>The step and bounding box estimates follow Redis; they determine the order in which members
 * are found.
 */
sealed interface GeoShape extends GeoArea {
  /** The longitude of the center. */
  double longitude();

  /** The latitude of the center. */
  double latitude();

  /** Half the north-south extent, in meters. */
  double halfHeight();

  /** Half the east-west extent, in meters. */
  double halfWidth();

  /** Distance from the center to the farthest point, in meters. */
  double maxDistance();

  /** All positions within the radius. */
  record Circle(double longitude, double latitude, double radius) implements GeoShape {
    @Override
    public double halfHeight() {
      return radius;
    }

    @Override
    public double halfWidth() {
      return radius;
    }

    @Override
    public double maxDistance() {
      return radius;
    }

    @Override
    public double distance(double otherLongitude, double otherLatitude) {
      double meters = GeoDistance.meters(longitude, latitude, otherLongitude, otherLatitude);
      return meters > radius ? Double.NaN : meters;
    }
  }

  /** All positions within half the width and half the height of the center. */
  record Box(double longitude, double latitude, double width, double height, double maxDistance)
      implements GeoShape {
    @Override
    public double halfHeight() {
      return height / 2;
    }

    @Override
    public double halfWidth() {
      return width / 2;
    }

    @Override
    public double distance(double otherLongitude, double otherLatitude) {
      if (GeoDistance.metersNorth(otherLatitude, latitude) > height / 2
          || GeoDistance.meters(otherLongitude, otherLatitude, longitude, otherLatitude)
              > width / 2) {
        return Double.NaN;
      }
      return GeoDistance.meters(longitude, latitude, otherLongitude, otherLatitude);
    }
  }

  /** Bounding box in degrees. The sides of a box are curved, so the longer one is used. */
  record Bounds(double west, double south, double east, double north) {
    static Bounds of(GeoShape shape) {
      double latitude = shape.latitude();
      double latitudeDelta = GeoDistance.degreesNorth(shape.halfHeight());
      double longitudeDelta =
          GeoDistance.degreesEast(
              shape.halfWidth(),
              latitude < 0 ? latitude - latitudeDelta : latitude + latitudeDelta);
      return new Bounds(
          shape.longitude() - longitudeDelta,
          latitude - latitudeDelta,
          shape.longitude() + longitudeDelta,
          latitude + latitudeDelta);
    }
  }

  /** Half of the Earth's circumference in the map projection. */
  double MAP_METERS = 20037726.37;

  /** Latitude beyond which cells are much narrower on the ground than on the map. */
  double FAR_NORTH = 66;

  /** Latitude beyond which they are narrower still. */
  double FARTHEST_NORTH = 80;

  @Override
  default List<GeoCell> cover() {
    Bounds bounds = Bounds.of(this);
    int step = step();
    GeoCell center = GeoCell.of(longitude(), latitude(), step);
    if (step > 1 && !isSurrounded(center, bounds)) {
      step--;
      center = GeoCell.of(longitude(), latitude(), step);
    }
    // at small steps the neighbors wrap around, so any side may be needed regardless of the bounds
    boolean all = step < 2;
    boolean north = all || center.north() <= bounds.north;
    boolean south = all || center.south() >= bounds.south;
    boolean east = all || center.east() <= bounds.east;
    boolean west = all || center.west() >= bounds.west;
    List<GeoCell> cells = new ArrayList<>();
    add(cells, center);
    add(cells, north ? center.neighbor(0, 1) : null);
    add(cells, south ? center.neighbor(0, -1) : null);
    add(cells, east ? center.neighbor(1, 0) : null);
    add(cells, west ? center.neighbor(-1, 0) : null);
    add(cells, north && east ? center.neighbor(1, 1) : null);
    add(cells, north && west ? center.neighbor(-1, 1) : null);
    add(cells, south && east ? center.neighbor(1, -1) : null);
    add(cells, south && west ? center.neighbor(-1, -1) : null);
    return cells;
  }

  /** Skips consecutive duplicates: with large cells, two neighbors can be the same cell. */
  private static void add(List<GeoCell> cells, @Nullable GeoCell cell) {
    if (cell != null && !GeoCell.same(cells.isEmpty() ? null : cells.getLast(), cell)) {
      cells.add(cell);
    }
  }

  /** Returns whether the center cell's neighbors extend to the shape's bounds. */
  private static boolean isSurrounded(GeoCell center, Bounds bounds) {
    return center.neighbor(0, 1).north() >= bounds.north
        && center.neighbor(0, -1).south() <= bounds.south
        && center.neighbor(1, 0).east() >= bounds.east
        && center.neighbor(-1, 0).west() <= bounds.west;
  }

  /** The step at which a cell is about as large as the shape. */
  private int step() {
    double meters = maxDistance();
    if (meters == 0) {
      return GeoCell.FINEST;
    }
    int step = -1; // starts at 1, minus 2 so that the cell is almost always large enough
    while (meters < MAP_METERS) {
      meters *= 2;
      step++;
    }
    double absLatitude = StrictMath.abs(latitude());
    step -= absLatitude > FARTHEST_NORTH ? 2 : absLatitude > FAR_NORTH ? 1 : 0;
    return StrictMath.min(GeoCell.FINEST, StrictMath.max(1, step));
  }
}
