package io.flotilla.statemachine.keyspace;

import java.util.Map;

/**
 * The cluster's memory settings.
 *
 * @param maxBytes maxmemory: the total for all replicas on one node; 0 for no limit
 * @param samples maxmemory-samples: the number of keys sampled per evicted key
 * @param logFactor lfu-log-factor: the higher it is, the more accesses it takes to increment a
 *     key's counter
 * @param decayMinutes lfu-decay-time: the idle time after which a key's counter decreases by one; 0
 *     for never
 */
public record MemorySettings(
    long maxBytes, EvictionPolicy policy, int samples, int logFactor, int decayMinutes) {
  /** Redis's defaults. */
  public static final MemorySettings DEFAULTS =
      new MemorySettings(0, EvictionPolicy.NOEVICTION, 5, 10, 1);

  /** The feature level that introduced eviction. */
  private static final int LEVEL = 2;

  /** More samples do not improve the selection. */
  private static final int MAX_SAMPLES = 64;

  /** Parses these settings, keyed by their CONFIG names, for a feature level. */
  public static MemorySettings of(Map<String, String> values, int featureLevel) {
    return new MemorySettings(
        number(values, "maxmemory", 0),
        featureLevel < LEVEL
            ? EvictionPolicy.NOEVICTION
            : EvictionPolicy.named(values.get("maxmemory-policy")),
        Math.clamp(number(values, "maxmemory-samples", DEFAULTS.samples), 1, MAX_SAMPLES),
        Math.clamp(number(values, "lfu-log-factor", DEFAULTS.logFactor), 0, Integer.MAX_VALUE),
        Math.clamp(number(values, "lfu-decay-time", DEFAULTS.decayMinutes), 0, Integer.MAX_VALUE));
  }

  private static long number(Map<String, String> values, String name, long otherwise) {
    String value = values.get(name);
    try {
      return value == null ? otherwise : Math.max(0, Long.parseLong(value));
    } catch (NumberFormatException e) {
      return otherwise;
    }
  }

  /** Whether keys are evicted when memory is full. */
  public boolean evicts() {
    return maxBytes > 0 && policy != EvictionPolicy.NOEVICTION;
  }
}
