package io.flotilla.statemachine.modules.tdigest;

import java.util.Arrays;

/**
 * Immutable list of centroids in ascending order: the working copy of a {@link TDigest}. A centroid
 * is the mean of adjacent observations, and its weight is their number.
 */
final class Centroids {
  static final Centroids EMPTY = new Centroids(new double[0], new long[0], 0);

  private final double[] means;
  private final long[] weights;
  private final int size;

  /** Takes ownership of the arrays, of which the first {@code size} elements are used. */
  Centroids(double[] means, long[] weights, int size) {
    this.means = means;
    this.weights = weights;
    this.size = size;
  }

  /** Sorts these observations, and makes a centroid of each. */
  static Centroids ofSamples(double[] samples) {
    Arrays.sort(samples);
    long[] weights = new long[samples.length];
    Arrays.fill(weights, 1);
    return new Centroids(samples, weights, samples.length);
  }

  /** The point at this fraction from {@code low} to {@code high}. It cannot overflow. */
  static double interpolate(double low, double high, double fraction) {
    return Math.max(low, Math.min(high, low * (1 - fraction) + high * fraction));
  }

  int size() {
    return size;
  }

  double mean(int index) {
    return means[index];
  }

  long weight(int index) {
    return weights[index];
  }

  long totalWeight() {
    return Arrays.stream(weights, 0, size).sum();
  }

  /** The centroids of both lists. */
  Centroids union(Centroids other) {
    int count = size + other.size;
    Centroids union = new Centroids(new double[count], new long[count], count);
    int own = 0;
    int others = 0;
    for (int i = 0; i < count; i++) {
      boolean takesOwn = others == other.size || (own < size && means[own] <= other.means[others]);
      union.means[i] = takesOwn ? means[own] : other.means[others];
      union.weights[i] = takesOwn ? weights[own++] : other.weights[others++];
    }
    return union;
  }

  /**
   * Combines adjacent centroids as far as the compression allows.
   *
   * @param maxSize at least 3. Only extreme weights with a tiny compression need a second pass to
   *     reach it.
   */
  Centroids compressed(int compression, int maxSize) {
    if (size <= 1) {
      return this;
    }
    double total = (double) totalWeight();
    double scale = compression / (2 * Math.PI * total * StrictMath.log(total));
    Centroids result = combined(scale, total);
    while (result.size > maxSize) {
      scale /= 2;
      result = result.combined(scale, total);
    }
    return result;
  }

  /** A centroid at the quantile q may have a weight of q·(1 − q) / scale. */
  private Centroids combined(double scale, double total) {
    double[] newMeans = Arrays.copyOf(means, size);
    long[] newWeights = Arrays.copyOf(weights, size);
    int last = 0;
    long weightBefore = 0;
    for (int i = 1; i < size; i++) {
      long weight = newWeights[last] + weights[i];
      double start = (double) weightBefore / total;
      double end = (double) (weightBefore + weight) / total;
      if ((double) weight * scale <= Math.min(start * (1 - start), end * (1 - end))) {
        newMeans[last] =
            interpolate(newMeans[last], means[i], (double) weights[i] / (double) weight);
        newWeights[last] = weight;
      } else {
        weightBefore += newWeights[last++];
        newMeans[last] = means[i];
        newWeights[last] = weights[i];
      }
    }
    return new Centroids(newMeans, newWeights, last + 1);
  }
}
