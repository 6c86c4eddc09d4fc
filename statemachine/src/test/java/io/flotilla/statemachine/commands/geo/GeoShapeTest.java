package io.flotilla.statemachine.commands.geo;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

/** Compares a search's covering cells with brute force, which measures every position. */
class GeoShapeTest {
  private static final int POSITIONS = 300;

  /** Farther north, Redis's own cover misses positions: a degree is too short for its estimate. */
  private static final double NORTH = 65;

  /** Half this distance in either direction stays clear of the pole, where bounds are invalid. */
  private static final double LARGEST_METERS = 2_000_000;

  @Property(tries = 500)
  void coverContainsEveryPositionInShape(@ForAll long seed) {
    Random random = new Random(seed);
    double longitude = random.nextDouble() * 360 - 180;
    double latitude = (random.nextDouble() * 2 - 1) * NORTH;
    double size = Math.exp(random.nextDouble() * Math.log(LARGEST_METERS));
    double other = size * random.nextDouble();
    GeoShape shape =
        random.nextBoolean()
            ? new GeoShape.Circle(longitude, latitude, size / 2)
            : new GeoShape.Box(longitude, latitude, size, other, Math.hypot(size, other) / 2);
    List<GeoCell> cover = shape.cover();
    assertThat(cover).hasSizeBetween(1, 9).doesNotHaveDuplicates();
    double degrees = size / 111_000;
    for (int i = 0; i < POSITIONS; i++) {
      double x = longitude + random.nextGaussian() * degrees;
      double y = latitude + random.nextGaussian() * degrees / 2;
      x = x > 180 ? x - 360 : x < -180 ? x + 360 : x;
      if (!GeoCell.covers(x, y)) {
        continue;
      }
      GeoCell position = GeoCell.of(x, y, GeoCell.FINEST);
      double score = position.firstScore();
      if (!Double.isNaN(shape.distance(position.longitude(), position.latitude()))) {
        assertThat(cover)
            .as("%s covers %s, %s, seed %s", shape, x, y, seed)
            .anyMatch(cell -> cell.firstScore() <= score && score < cell.endScore());
      }
    }
  }

  @Property
  void cellContainsItsPosition(@ForAll long seed) {
    Random random = new Random(seed);
    double longitude = random.nextDouble() * 360 - 180;
    double latitude = (random.nextDouble() * 2 - 1) * GeoCell.MAX_LATITUDE;
    int step = 1 + random.nextInt(GeoCell.FINEST);
    GeoCell cell = GeoCell.of(longitude, latitude, step);
    assertThat(longitude).isBetween(cell.west(), cell.east());
    assertThat(latitude).isBetween(cell.south(), cell.north());
    GeoCell finest = GeoCell.of(longitude, latitude, GeoCell.FINEST);
    assertThat(GeoCell.ofScore(finest.firstScore())).isEqualTo(finest);
    assertThat(finest.firstScore()).isBetween(cell.firstScore(), cell.endScore());
    assertThat(cell.neighbor(1, -1).neighbor(-1, 1)).isEqualTo(cell);
  }

  /** Compares with a bit-by-bit interleaving of column and row. */
  @Property
  void bitsAreInterleaved(@ForAll long seed) {
    Random random = new Random(seed);
    GeoCell cell = new GeoCell(random.nextInt(1 << 26), random.nextInt(1 << 26), GeoCell.FINEST);
    long bits = 0;
    for (int i = 0; i < GeoCell.FINEST; i++) {
      bits |= (cell.x() >>> i & 1) << (2 * i + 1) | (cell.y() >>> i & 1) << (2 * i);
    }
    assertThat(cell.bits()).isEqualTo(bits);
    assertThat(GeoCell.ofScore((double) bits)).isEqualTo(cell);
  }
}
