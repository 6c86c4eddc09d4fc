package io.flotilla.statemachine.commands.geo;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

/** A search finds every position in a polygon, whatever its size and wherever it is on the map. */
final class GeoPolygonTest {
  private static final int POSITIONS = 50;

  @Property(tries = 300)
  void searchFindsEveryPositionInRectangle(@ForAll long seed) {
    Random random = new Random(seed);
    double[] x = interval(random, GeoCell.MAX_LONGITUDE);
    double[] y = interval(random, GeoCell.MAX_LATITUDE);
    GeoPolygon polygon =
        new GeoPolygon(
            new double[] {x[0], x[1], x[1], x[0]}, new double[] {y[0], y[0], y[1], y[1]});
    List<GeoCell> cover = polygon.cover();
    assertThat(cover).hasSizeBetween(1, 9).doesNotHaveDuplicates();
    for (int i = 0; i < POSITIONS; i++) {
      double longitude = random.nextDouble(x[0], x[1]);
      double latitude = random.nextDouble(y[0], y[1]);
      double score = GeoCell.of(longitude, latitude, GeoCell.FINEST).firstScore();
      assertThat(polygon.distance(longitude, latitude)).isNotNaN();
      assertThat(polygon.distance(x[0] - 1, latitude)).isNaN();
      assertThat(cover).anyMatch(cell -> cell.firstScore() <= score && score < cell.endScore());
    }
  }

  /** Returns an interval from a few centimeters wide up to the whole axis. */
  private static double[] interval(Random random, double max) {
    double center = random.nextDouble(-max, max);
    double radius = Math.exp(random.nextDouble(-15, 7));
    return new double[] {Math.max(-max, center - radius), Math.min(max, center + radius)};
  }
}
