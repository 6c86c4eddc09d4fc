package io.flotilla.statemachine.modules.tdigest;

import java.util.Arrays;

/**
 * The estimates of a {@link TDigest} that has observations.
 *
 * <p>The n observations cover the positions from 0 to n in ascending order, one unit each. A
 * centroid of weight 1 is exact over its whole unit, as are the minimum and the maximum. A heavier
 * centroid is exact only at the middle of its positions. Everything between is interpolated.
 */
final class Distribution {
  private final Centroids centroids;
  private final double min;
  private final double max;

  /** The first position of each centroid, and then the number of observations. */
  private final double[] starts;

  private final double total;

  Distribution(Centroids centroids, double min, double max) {
    this.centroids = centroids;
    this.min = min;
    this.max = max;
    starts = new double[centroids.size() + 1];
    for (int i = 0; i < centroids.size(); i++) {
      starts[i + 1] = starts[i] + (double) centroids.weight(i);
    }
    total = starts[centroids.size()];
  }

  double quantile(double fraction) {
    return valueAt(fraction * total);
  }

  double byRank(long rank) {
    return rank >= (long) total ? Double.POSITIVE_INFINITY : valueAt((double) rank);
  }

  double byReverseRank(long rank) {
    return rank >= (long) total ? Double.NEGATIVE_INFINITY : valueAt(total - 1 - (double) rank);
  }

  double cdf(double value) {
    return positionOf(value) / total;
  }

  long rank(double value) {
    return value < min ? -1 : roundHalfDown(positionOf(value));
  }

  long reverseRank(double value) {
    return value > max ? -1 : roundHalfDown(total - positionOf(value));
  }

  /** The mean of the observations that lie at least partly between two quantiles. */
  double trimmedMean(double low, double high) {
    double from = Math.min(Math.floor(low * total), total - 1);
    double to = Math.max(Math.ceil(high * total), from + 1);
    double mean = sum(from, to, 1) / (to - from);
    if (!Double.isFinite(mean)) {
      mean = sum(from, to, to - from); // less exact, but it does not overflow
    }
    return Math.max(min, Math.min(max, mean));
  }

  private double sum(double from, double to, double divisor) {
    double sum = 0;
    for (int i = 0; i < centroids.size(); i++) {
      double overlap = Math.min(to, starts[i + 1]) - Math.max(from, starts[i]);
      sum += centroids.mean(i) * (Math.max(0, overlap) / divisor);
    }
    return sum;
  }

  private static long roundHalfDown(double position) {
    return (long) Math.ceil(position - 0.5);
  }

  private double valueAt(double position) {
    if (position < 1) {
      return min;
    }
    if (position >= total - 1) {
      return max;
    }
    int found = Arrays.binarySearch(starts, position);
    int index = found >= 0 ? found : -found - 2;
    if (centroids.weight(index) == 1) {
      return centroids.mean(index);
    }
    int left = position < exactFrom(index) ? index - 1 : index;
    double fraction = fraction(exactTo(left), exactFrom(left + 1), position);
    return Centroids.interpolate(valueOf(left), valueOf(left + 1), fraction);
  }

  /** The number of smaller observations, plus half of the equal ones. */
  private double positionOf(double value) {
    if (value < min || value > max) {
      return value < min ? 0 : total;
    }
    int smaller = countBelow(value);
    int notLarger = countBelow(Math.nextUp(value));
    if (smaller < notLarger) {
      return (starts[smaller] + starts[notLarger]) / 2;
    }
    if (value == min || value == max) {
      return value == min ? 0.5 : total - 0.5;
    }
    double fraction = fraction(valueOf(smaller - 1), valueOf(smaller), value);
    return Centroids.interpolate(exactTo(smaller - 1), exactFrom(smaller), fraction);
  }

  /** How far a point is from {@code low} to {@code high}. Halving prevents an overflow. */
  private static double fraction(double low, double high, double point) {
    double range = high / 2 - low / 2;
    return range > 0 ? (point / 2 - low / 2) / range : 0;
  }

  /** The number of centroids whose mean is less than this value. */
  private int countBelow(double value) {
    int low = 0;
    int high = centroids.size();
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (centroids.mean(middle) < value) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  // The following methods treat the minimum as centroid −1, and the maximum as the one after the
  // last.

  private double valueOf(int index) {
    return index < 0 ? min : index == centroids.size() ? max : centroids.mean(index);
  }

  private double exactFrom(int index) {
    if (index == centroids.size()) {
      return total - 1;
    }
    return centroids.weight(index) == 1 ? starts[index] : middle(index);
  }

  private double exactTo(int index) {
    if (index < 0) {
      return 1;
    }
    return centroids.weight(index) == 1 ? starts[index + 1] : middle(index);
  }

  private double middle(int index) {
    return (starts[index] + starts[index + 1]) / 2;
  }
}
