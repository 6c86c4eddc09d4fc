package io.flotilla.statemachine.keyspace;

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

  /** Whether keys are evicted when memory is full. */
  public boolean evicts() {
    return maxBytes > 0 && policy != EvictionPolicy.NOEVICTION;
  }
}
