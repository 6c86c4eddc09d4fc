package io.flotilla.bench.load;

import io.flotilla.bench.server.BenchException;
import java.util.Comparator;
import java.util.List;

/**
 * One measurement.
 *
 * @param perSecond commands per second
 * @param p50Millis median latency of a command or its pipeline
 * @param p99Millis 99th percentile latency
 * @param maxMillis maximum latency
 * @param stolenPercent the host's CPU steal time during the measurement
 * @param cpuMicros the CPU time of all server processes per command, or NaN if it was not measured
 */
public record Sample(
    double perSecond,
    double p50Millis,
    double p99Millis,
    double maxMillis,
    double stolenPercent,
    double cpuMicros) {
  /** Creates a sample with no recorded steal time or CPU time. */
  Sample(double perSecond, double p50Millis, double p99Millis, double maxMillis) {
    this(perSecond, p50Millis, p99Millis, maxMillis, 0, Double.NaN);
  }

  /** Returns a copy with the given steal time. */
  Sample withStolenPercent(double percent) {
    return new Sample(perSecond, p50Millis, p99Millis, maxMillis, percent, cpuMicros);
  }

  /** Returns a copy with the given CPU time per command. */
  Sample withCpuMicros(double micros) {
    return new Sample(perSecond, p50Millis, p99Millis, maxMillis, stolenPercent, micros);
  }

  /**
   * Returns the sample with the median rate, never an average. For an even count, returns the lower
   * one.
   */
  public static Sample median(List<Sample> samples) {
    return samples.stream()
        .sorted(Comparator.comparingDouble(Sample::perSecond))
        .skip((samples.size() - 1) / 2)
        .findFirst()
        .orElseThrow(() -> new BenchException("no measurements"));
  }
}
