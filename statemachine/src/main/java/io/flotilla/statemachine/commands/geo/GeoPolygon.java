package io.flotilla.statemachine.commands.geo;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.List;

/**
 * The area of Valkey's BYPOLYGON option.
 *
 * <p>Edges are straight lines in longitude and latitude, so they never cross the 180th meridian. A
 * position is inside if a ray from it crosses an odd number of edges, which also defines polygons
 * that intersect themselves. Distances are measured from the mean direction of the vertices, as
 * seen from the center of the Earth.
 */
final class GeoPolygon implements GeoArea {
  private static final int MIN_VERTICES = 3;

  /** The cover has at most this many columns and rows. */
  private static final int COVER_CELLS = 3;

  private static final Reply.Error INVALID_COUNT =
      new Reply.Error("ERR invalid number of vertices");
  private static final Reply.Error TOO_FEW_VERTICES =
      new Reply.Error("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");

  private final double[] longitudes;
  private final double[] latitudes;
  private final DoubleSummaryStatistics longitudeRange = new DoubleSummaryStatistics();
  private final DoubleSummaryStatistics latitudeRange = new DoubleSummaryStatistics();
  private final double centerLongitude;
  private final double centerLatitude;

  /** Creates a polygon from the coordinates of its vertices, without copying them. */
  GeoPolygon(double[] longitudes, double[] latitudes) {
    this.longitudes = longitudes;
    this.latitudes = latitudes;
    double x = 0;
    double y = 0;
    double z = 0;
    for (int i = 0; i < longitudes.length; i++) {
      longitudeRange.accept(longitudes[i]);
      latitudeRange.accept(latitudes[i]);
      double lambda = GeoDistance.radians(longitudes[i]);
      double phi = GeoDistance.radians(latitudes[i]);
      double cosPhi = StrictMath.cos(phi);
      x += cosPhi * StrictMath.cos(lambda);
      y += cosPhi * StrictMath.sin(lambda);
      z += StrictMath.sin(phi);
    }
    centerLongitude = GeoDistance.degrees(StrictMath.atan2(y, x));
    centerLatitude = GeoDistance.degrees(StrictMath.atan2(z, StrictMath.sqrt(x * x + y * y)));
  }

  /** Parses the number of vertices at this index and the coordinates that follow it. */
  static GeoPolygon parse(Meter meter, Arguments arguments, int index) {
    int count = (int) arguments.integer(index, Integer.MIN_VALUE, Integer.MAX_VALUE, INVALID_COUNT);
    if (count < MIN_VERTICES || count > (arguments.count() - index - 1) / 2) {
      throw new CommandException(TOO_FEW_VERTICES);
    }
    meter.worked(2L * count * GeoMemberCommands.POSITION_STEPS);
    double[] longitudes = new double[count];
    double[] latitudes = new double[count];
    for (int i = 0; i < count; i++) {
      longitudes[i] = GeoMemberCommands.longitude(arguments, index + 1 + 2 * i);
      latitudes[i] = arguments.floating(index + 2 + 2 * i);
    }
    return new GeoPolygon(longitudes, latitudes);
  }

  int vertices() {
    return longitudes.length;
  }

  /** Returns the finest cells of which few enough contain the bounding box. */
  @Override
  public List<GeoCell> cover() {
    int step = GeoCell.FINEST;
    while (northEast(step).x() - southWest(step).x() >= COVER_CELLS
        || northEast(step).y() - southWest(step).y() >= COVER_CELLS) {
      step--;
    }
    GeoCell first = southWest(step);
    GeoCell last = northEast(step);
    List<GeoCell> cells = new ArrayList<>();
    for (long y = first.y(); y <= last.y(); y++) {
      for (long x = first.x(); x <= last.x(); x++) {
        cells.add(new GeoCell(x, y, step));
      }
    }
    return cells;
  }

  private GeoCell southWest(int step) {
    return GeoCell.of(longitudeRange.getMin(), latitudeRange.getMin(), step);
  }

  private GeoCell northEast(int step) {
    return GeoCell.of(longitudeRange.getMax(), latitudeRange.getMax(), step);
  }

  @Override
  public double distance(double longitude, double latitude) {
    return contains(longitude, latitude)
        ? GeoDistance.meters(centerLongitude, centerLatitude, longitude, latitude)
        : Double.NaN;
  }

  @Override
  public long extraSteps() {
    return vertices();
  }

  /** Counts the edges that cross the parallel east of the position. */
  private boolean contains(double longitude, double latitude) {
    boolean inside = false;
    int previous = vertices() - 1;
    for (int i = 0; i < vertices(); i++) {
      if ((latitudes[i] > latitude) != (latitudes[previous] > latitude)) {
        double fraction = (latitude - latitudes[i]) / (latitudes[previous] - latitudes[i]);
        inside ^= longitude < longitudes[i] + fraction * (longitudes[previous] - longitudes[i]);
      }
      previous = i;
    }
    return inside;
  }
}
