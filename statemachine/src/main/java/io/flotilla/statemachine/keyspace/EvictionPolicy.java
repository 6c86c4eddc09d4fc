package io.flotilla.statemachine.keyspace;

import java.util.Locale;

/** Redis's maxmemory-policy: which keys may be evicted when memory is full, and in what order. */
public enum EvictionPolicy {
  VOLATILE_LRU,
  VOLATILE_LFU,
  VOLATILE_RANDOM,
  VOLATILE_TTL,
  VOLATILE_LRM,
  ALLKEYS_LRU,
  ALLKEYS_LFU,
  ALLKEYS_RANDOM,
  ALLKEYS_LRM,
  NOEVICTION;

  /** Returns the policy with this name in CONFIG, or {@code NOEVICTION} if the name is unknown. */
  public static EvictionPolicy named(String configName) {
    for (EvictionPolicy policy : values()) {
      if (policy.configName().equals(configName)) {
        return policy;
      }
    }
    return NOEVICTION;
  }

  /** Its name in CONFIG. */
  public String configName() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** Whether keys without a TTL may also be evicted. */
  public boolean evictsAnyKey() {
    return this == ALLKEYS_LRU
        || this == ALLKEYS_LFU
        || this == ALLKEYS_RANDOM
        || this == ALLKEYS_LRM;
  }

  /** Whether this is an LFU policy. */
  public boolean isLfu() {
    return this == VOLATILE_LFU || this == ALLKEYS_LFU;
  }

  /** Whether this policy evicts the least recently modified keys, so that reads do not count. */
  public boolean isLrm() {
    return this == VOLATILE_LRM || this == ALLKEYS_LRM;
  }

  /** Whether this is an LRU policy. */
  public boolean isLru() {
    return this == VOLATILE_LRU || this == ALLKEYS_LRU;
  }
}
