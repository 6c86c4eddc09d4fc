package io.flotilla.node.guards;

import java.time.Duration;
import java.util.ArrayDeque;

/** A sliding window of fsync latencies. Not thread-safe. */
final class FsyncLatencies {
  /** Longer than the bursts that snapshots and file deletions cause on a healthy disk. */
  static final Duration WINDOW = Duration.ofSeconds(10);

  /** Retained whatever their age, so that one long fsync or process pause decides nothing. */
  private static final int MIN_SAMPLES = 4;

  private record Sample(long endNanos, int millis) {}

  private final ArrayDeque<Sample> samples = new ArrayDeque<>();

  boolean hasEnoughSamples() {
    return samples.size() >= MIN_SAMPLES;
  }

  /** Adds a sample and returns the window's quartiles. */
  DiskProbe.Latency add(int millis, long nowNanos) {
    samples.add(new Sample(nowNanos, millis));
    while (samples.size() > MIN_SAMPLES
        && nowNanos - samples.getFirst().endNanos > WINDOW.toNanos()) {
      samples.removeFirst();
    }
    int[] sorted = samples.stream().mapToInt(Sample::millis).sorted().toArray();
    int quarter = (sorted.length - 1) / 4;
    return new DiskProbe.Latency(
        sorted.length < MIN_SAMPLES ? 0 : sorted[quarter], sorted[sorted.length - 1 - quarter]);
  }
}
