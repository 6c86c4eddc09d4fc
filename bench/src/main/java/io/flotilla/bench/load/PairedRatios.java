package io.flotilla.bench.load;

import io.flotilla.bench.server.BenchException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * Throughput ratios of two builds, measured in pairs. The rounds of a pair run seconds apart, so
 * background load affects both equally. Only the ratio is stored.
 */
public final class PairedRatios {
  private final List<Double> ratios = new ArrayList<>();

  /** Adds a pair. */
  public void add(double ours, double theirs) {
    if (ours <= 0 || theirs <= 0) {
      throw new BenchException("rates must be positive: " + ours + " and " + theirs);
    }
    ratios.add(ours / theirs);
  }

  /** Returns the ratios in measurement order. */
  public List<Double> all() {
    return Collections.unmodifiableList(ratios);
  }

  public double lowerQuartile() {
    return quantile(0.25);
  }

  public double median() {
    return quantile(0.5);
  }

  public double upperQuartile() {
    return quantile(0.75);
  }

  /** Interpolates linearly between adjacent values, as spreadsheets do. */
  private double quantile(double fraction) {
    if (ratios.isEmpty()) {
      throw new BenchException("no measurements");
    }
    List<Double> sorted = ratios.stream().sorted().toList();
    double position = fraction * (sorted.size() - 1);
    int below = (int) position;
    double lower = sorted.get(below);
    double upper = sorted.get(Math.min(below + 1, sorted.size() - 1));
    return lower + (position - below) * (upper - lower);
  }
}
