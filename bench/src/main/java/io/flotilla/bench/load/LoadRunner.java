package io.flotilla.bench.load;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.StolenTime;
import io.flotilla.bench.server.Target;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Runs loads against targets for about a given duration, using the previous run's rate to choose
 * the request count.
 */
public final class LoadRunner {
  /** Large enough to measure, small enough to finish quickly on the slowest target. */
  private static final long FIRST_REQUESTS_PER_CLIENT_AND_DEPTH = 40;

  /** Random writes per key, enough to leave fewer than one key in a thousand unwritten. */
  private static final long FILL_WRITES_PER_KEY = 8;

  private final Map<String, Double> rates = new HashMap<>();

  private final boolean overAllSlots;

  /** Creates a runner that uses redis-benchmark for the loads it supports. */
  public LoadRunner() {
    this(false);
  }

  private LoadRunner(boolean overAllSlots) {
    this.overAllSlots = overAllSlots;
  }

  /**
   * Returns a runner that uses the built-in load generator, whose keys cover all slots of a
   * cluster.
   */
  public static LoadRunner overAllSlots() {
    return new LoadRunner(true);
  }

  public Sample measure(Target target, Load load, Duration duration) {
    String key = target.name() + " " + load;
    @Nullable Double known = rates.get(key);
    if (known == null) {
      long calibrationRequests =
          FIRST_REQUESTS_PER_CLIENT_AND_DEPTH * load.clients() * load.pipeline();
      known = run(target, load, calibrationRequests).perSecond();
    }
    long requests =
        Math.max(
            (long) load.clients() * load.pipeline(), (long) (known * duration.toMillis() / 1000));
    LookupStats before = LookupStats.of(target);
    Sample sample = run(target, load, requests);
    if (!before.mostlyHitsUntil(LookupStats.of(target))) {
      throw new BenchException(
          load + " on " + target.name() + " had too many keyspace misses for a valid result");
    }
    rates.put(key, sample.perSecond());
    return sample;
  }

  /**
   * Writes the keys that loads will read. Uses redis-benchmark, because only it knows which keys it
   * will use in cluster mode.
   */
  public static void fill(Target target, int keys) {
    Load writes = new Load(Load.Kind.SET, 50, 64, keys);
    new LoadRunner().run(target, writes, FILL_WRITES_PER_KEY * keys * target.leaders());
  }

  /** Writes the keys that the loads of {@link #overAllSlots} will read. */
  public static void fillAllSlots(Target target, int keys) {
    try {
      for (ServedKeys server : ServedKeys.of(target, keys)) {
        server.fill();
      }
    } catch (IOException e) {
      throw new BenchException("cannot write the keys to " + target.name() + ": " + e, e);
    }
  }

  private Sample run(Target target, Load load, long requests) {
    StolenTime before = StolenTime.now();
    Sample sample =
        overAllSlots || load.kind() == Load.Kind.MIXED
            ? PipelineLoad.run(target, load, requests)
            : RedisBenchmark.run(target, load, requests);
    return sample.withStolenPercent(before.percentUntil(StolenTime.now()));
  }

  /** Cycles through the loads for the given duration. */
  public void warmUp(Target target, List<Load> loads, Duration duration) {
    Duration each = Duration.ofSeconds(Math.max(1, Math.min(8, duration.toSeconds() / 4)));
    long deadline = System.nanoTime() + duration.toNanos();
    while (System.nanoTime() < deadline) {
      for (Load load : loads) {
        if (System.nanoTime() < deadline) {
          measure(target, load, each);
        }
      }
    }
  }
}
