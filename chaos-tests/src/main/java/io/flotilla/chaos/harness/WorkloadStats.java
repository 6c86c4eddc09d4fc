package io.flotilla.chaos.harness;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.workload.ClientWorker;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;

/**
 * Counts one workload's completions per second and tracks the longest gap between successful
 * operations.
 */
final class WorkloadStats implements ClientWorker.CompletionListener {
  /** One second of a run. */
  static final class Second {
    long ok;
    long fail;
    long info;
  }

  private final long startNanos;
  private final Map<Long, Second> seconds = new TreeMap<>();
  private final List<String> unexpected = new ArrayList<>();
  private final Map<String, Long> reasons = new TreeMap<>();
  private long ok;
  private long fail;
  private long info;
  private long lastOkNanos;
  private long longestGapNanos;
  private long maxLatencyNanos;

  WorkloadStats(long startNanos) {
    this.startNanos = startNanos;
    this.lastOkNanos = startNanos;
  }

  @Override
  public synchronized void completed(Completion<?> completion, long latencyNanos) {
    long now = System.nanoTime();
    Second second =
        seconds.computeIfAbsent(
            TimeUnit.NANOSECONDS.toSeconds(now - startNanos), s -> new Second());
    switch (completion) {
      case Completion.Ok<?> done -> {
        ok++;
        second.ok++;
        longestGapNanos = Math.max(longestGapNanos, now - lastOkNanos);
        maxLatencyNanos = Math.max(maxLatencyNanos, latencyNanos);
        lastOkNanos = now;
      }
      case Completion.Fail<?> failed -> {
        fail++;
        second.fail++;
        count(failed.reason());
      }
      case Completion.Info<?> indeterminate -> {
        info++;
        second.info++;
        count(indeterminate.reason());
      }
    }
  }

  @Override
  public synchronized void unexpected(String description) {
    unexpected.add(description);
  }

  private void count(String reason) {
    reasons.merge(reason.replaceAll("\\d+", "N"), 1L, Long::sum);
  }

  /** Describes the most frequent reason why an operation did not succeed. */
  synchronized Optional<String> commonestFailure() {
    return reasons.entrySet().stream()
        .max(Map.Entry.comparingByValue())
        .map(reason -> reason.getKey() + " (" + reason.getValue() + " of " + (fail + info) + ")");
  }

  synchronized List<String> unexpected() {
    return List.copyOf(unexpected);
  }

  synchronized long ok() {
    return ok;
  }

  synchronized long fail() {
    return fail;
  }

  synchronized long info() {
    return info;
  }

  /** Returns the longest time without a successful operation since the last call. */
  synchronized long takeLongestGapNanos() {
    long gap = Math.max(longestGapNanos, System.nanoTime() - lastOkNanos);
    longestGapNanos = 0;
    return gap;
  }

  synchronized long maxLatencyNanos() {
    return maxLatencyNanos;
  }

  synchronized Map<Long, long[]> seconds() {
    Map<Long, long[]> copy = new TreeMap<>();
    seconds.forEach(
        (second, counts) -> copy.put(second, new long[] {counts.ok, counts.fail, counts.info}));
    return copy;
  }
}
