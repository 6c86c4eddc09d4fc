package io.flotilla.testing.plan;

import io.flotilla.testing.plan.Job.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/** The latest duration of each job that has run on this host. */
final class Measurements {
  /** With fewer known jobs, one that has really become slower would pass for a slow host. */
  private static final int MIN_SAMPLES = 9;

  /** Differences below this many seconds, or below {@link #NOISE_RATIO}, are not recorded. */
  private static final double NOISE_SECONDS = 0.3;

  private static final double NOISE_RATIO = 0.2;

  private final Map<Job, Double> seconds = new TreeMap<>();

  Measurements(List<Entry> oldestFirst) {
    oldestFirst.forEach(entry -> seconds.put(entry.job(), entry.seconds()));
  }

  Set<Job> jobs() {
    return seconds.keySet();
  }

  /** Returns the durations as measured, which makes this host the reference. */
  Map<Job, Double> unscaled() {
    return new TreeMap<>(seconds);
  }

  /**
   * Returns the new and the changed durations, scaled to the reference host. Each kind has its own
   * factor if possible, because a faster CPU does not shorten a cluster test's timeouts.
   */
  Map<Job, Double> changes(Plan plan) {
    double overall =
        medianRatio(plan, kind -> true)
            .orElseThrow(() ->
                new IllegalArgumentException(
                    "too few classes have run to compare this host with the reference host;"
                        + " run bin/test first"));
    Map<Job, Double> changes = new TreeMap<>();
    seconds.forEach((job, measured) -> {
      double scaled = measured * medianRatio(plan, kind -> kind == job.kind()).orElse(overall);
      Entry known = plan.entry(job);
      if (known == null
          || Math.abs(scaled - known.seconds())
              > Math.max(NOISE_SECONDS, NOISE_RATIO * known.seconds())) {
        changes.put(job, scaled);
      }
    });
    return changes;
  }

  private Optional<Double> medianRatio(Plan plan, Predicate<Kind> kinds) {
    List<Double> ratios = new ArrayList<>();
    seconds.forEach((job, measured) -> {
      Entry known = plan.entry(job);
      if (kinds.test(job.kind())
          && known != null
          && known.seconds() > NOISE_SECONDS
          && measured > 0) {
        ratios.add(known.seconds() / measured);
      }
    });
    return ratios.size() < MIN_SAMPLES
        ? Optional.empty()
        : ratios.stream().sorted().skip(ratios.size() / 2).findFirst();
  }
}
