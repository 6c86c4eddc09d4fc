package io.flotilla.statemachine.keyspace;

import java.util.Map;

/**
 * The cluster's settings on memory.
 *
 * @param maxBytes maxmemory: of all replicas on one node together; 0 for no bound
 * @param samples maxmemory-samples: so many keys are looked at for each that goes
 * @param logFactor lfu-log-factor: the greater, the more uses it takes to raise a key's counter
 * @param decayMinutes lfu-decay-time: an unused key's counter falls by one in this time; 0 never
 */
public record MemorySettings(
    long maxBytes, EvictionPolicy policy, int samples, int logFactor, int decayMinutes) {
  /** Redis's defaults. */
  public static final MemorySettings DEFAULTS =
      new MemorySettings(0, EvictionPolicy.NOEVICTION, 5, 10, 1);

  /** The feature level that brought eviction. */
  private static final int LEVEL = 2;

  /** More samples choose no better. */
  private static final int MAX_SAMPLES = 64;

  /** What these settings, by their names in CONFIG, mean at a feature level. */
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

  /** Whether keys go when memory is full. */
  public boolean evicts() {
    return maxBytes > 0 && policy != EvictionPolicy.NOEVICTION;
  }
}
