package io.flotilla.bench;

import io.flotilla.bench.load.Load;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import picocli.CommandLine.Option;

/** Options common to all benchmarks. */
final class Options {
  @Option(
      names = "--quick",
      description = "Run a few short rounds as a smoke test. The results are not representative.")
  private boolean quick;

  @Option(
      names = "--rounds",
      paramLabel = "N",
      description =
          "Rounds per measurement, alternating between targets. The median is reported."
              + " Default: 3 in most benchmarks.")
  private int rounds;

  @Option(
      names = "--seconds",
      paramLabel = "S",
      description = "Duration of one measurement. Default: 5 in most benchmarks.")
  private double measureSeconds;

  @Option(
      names = "--warm-up",
      paramLabel = "S",
      description = "Seconds of load before the first measurement. Default: 60 in most benchmarks.")
  private int warmUpSeconds;

  @Option(
      names = "--row-warm-up",
      paramLabel = "S",
      description =
          "Seconds of a row's own load before that row is measured. Default: 15 in most benchmarks.")
  private int rowWarmUpSeconds;

  @Option(
      names = "--results",
      paramLabel = "DIR",
      description = "Directory for the JSON results. Default: ${DEFAULT-VALUE}.",
      defaultValue = "bench/results")
  private Path results = Path.of("bench/results");

  boolean quick() {
    return quick;
  }

  int rounds() {
    return roundsOr(quick ? 1 : 3);
  }

  /** Returns {@code --rounds}, or a benchmark's own default. */
  int roundsOr(int fallback) {
    return rounds > 0 ? rounds : fallback;
  }

  Path results() {
    return results;
  }

  /** Approximate duration of one measurement. */
  Duration measure() {
    return measureOr(quick ? Duration.ofMillis(1500) : Duration.ofSeconds(5));
  }

  /** Returns {@code --seconds}, or a benchmark's own default. */
  Duration measureOr(Duration fallback) {
    return measureSeconds > 0
        ? Duration.ofMillis((long) Math.ceil(measureSeconds * 1000))
        : fallback;
  }

  /** JVM warm-up time, cycling through all loads, before the first measurement. */
  Duration warmUp() {
    return warmUpOr(quick ? Duration.ofSeconds(15) : Duration.ofSeconds(60));
  }

  /** Returns {@code --warm-up}, or a benchmark's own default. */
  Duration warmUpOr(Duration fallback) {
    return warmUpSeconds > 0 ? Duration.ofSeconds(warmUpSeconds) : fallback;
  }

  /**
   * JVM warm-up time with a row's own load before that row is measured. After the load changes, the
   * JIT compiler uses a third of one of the two cores for about ten seconds. Without this warm-up a
   * row would measure the compiler.
   */
  Duration rowWarmUp() {
    return rowWarmUpOr(Duration.ofSeconds(quick ? 2 : 15));
  }

  /** Returns {@code --row-warm-up}, or a benchmark's own default. */
  Duration rowWarmUpOr(Duration fallback) {
    return rowWarmUpSeconds > 0 ? Duration.ofSeconds(rowWarmUpSeconds) : fallback;
  }

  Map<String, String> flags() {
    Map<String, String> flags = new LinkedHashMap<>();
    flags.put("quick", Boolean.toString(quick));
    flags.put("rounds", Integer.toString(rounds()));
    flags.put("seconds per measurement", Double.toString(measure().toMillis() / 1000.0));
    flags.put("seconds of warm-up", Long.toString(warmUp().toSeconds()));
    flags.put("seconds of warm-up of each row", Long.toString(rowWarmUp().toSeconds()));
    flags.put("value bytes", Integer.toString(Load.VALUE_BYTES));
    return flags;
  }
}
