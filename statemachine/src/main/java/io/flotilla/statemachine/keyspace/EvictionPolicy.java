package io.flotilla.statemachine.keyspace;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Redis's maxmemory-policy: which keys may go when memory is full, and which of them first. */
public enum EvictionPolicy {
  VOLATILE_LRU,
  VOLATILE_LFU,
  VOLATILE_RANDOM,
  VOLATILE_TTL,
  ALLKEYS_LRU,
  ALLKEYS_LFU,
  ALLKEYS_RANDOM,
  NOEVICTION;

  /** The policy of this name in CONFIG. Under a name that is none, no key goes. */
  static EvictionPolicy named(@Nullable String word) {
    for (EvictionPolicy policy : values()) {
      if (policy.word().equals(word)) {
        return policy;
      }
    }
    return NOEVICTION;
  }

  /** Its name in CONFIG. */
  public String word() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** Whether keys without a deadline may go too. */
  public boolean takesAnyKey() {
    return this == ALLKEYS_LRU || this == ALLKEYS_LFU || this == ALLKEYS_RANDOM;
  }

  /** Whether it goes by how often keys are used. */
  public boolean isByFrequency() {
    return this == VOLATILE_LFU || this == ALLKEYS_LFU;
  }

  /** Whether it goes by when keys were last used. */
  public boolean isByRecency() {
    return this == VOLATILE_LRU || this == ALLKEYS_LRU;
  }
}
