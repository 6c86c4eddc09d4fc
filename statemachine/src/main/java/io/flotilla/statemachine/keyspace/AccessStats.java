package io.flotilla.statemachine.keyspace;

import org.jspecify.annotations.Nullable;

/**
 * Tracks the access time and frequency of keys as seen by one replica: every write, and the reads
 * that it served.
 *
 * <pre>
 *   access bits   [ second of the last access: 24 bits | 8 bits ]
 *                                                        LFU: the counter; otherwise the fifth of that second
 * </pre>
 *
 * <p>The seconds wrap around after 194 days, as in Redis. The counter also follows Redis: it is
 * incremented with a probability that decreases as it grows (Morris, "Counting large numbers of
 * events in small registers", 1978), and decays with idle time. If a fifth is read as a counter
 * after a policy change, it is below the initial value of a new key.
 *
 * <p><b>This is not replicated state.</b> Reads are not in the log, so replicas differ here, and no
 * snapshot or digest includes it. It may affect what a leader proposes and what OBJECT returns to a
 * client, but never the effect of an entry.
 */
public final class AccessStats {
  /**
   * Initial counter of a new key. It is above that of cold keys, so that the key has time to be
   * accessed.
   */
  public static final int INITIAL_FREQUENCY = 5;

  private static final int MAX_FREQUENCY = 255;

  private static final int LOW_BITS = 8;
  private static final int SECONDS_MASK = (1 << 24) - 1;
  private static final int FIFTH_MILLIS = 200;

  /**
   * A larger idle time actually means up to a day in the future: a read's time may be ahead of the
   * next entry's.
   */
  private static final int MAX_IDLE_SECONDS = SECONDS_MASK - 86_400;

  private MemorySettings settings = MemorySettings.DEFAULTS;
  private boolean byFrequency;
  private boolean byModification;
  private boolean counting = true;
  private long nowMillis;
  private int second;
  private int fifth;
  private long randomState;

  /**
   * The argument counted last, so that a command that reads and then changes a key counts as one
   * access.
   */
  private byte @Nullable [] counted;

  AccessStats() {}

  /** The current settings. */
  public MemorySettings settings() {
    return settings;
  }

  /** Replaces the settings. */
  public void settings(MemorySettings newSettings) {
    settings = newSettings;
    byFrequency = settings.policy().isLfu();
    byModification = settings.policy().isLrm();
  }

  /** Sets whether subsequent commands count as accesses. Those of a NO-TOUCH client do not. */
  public void counting(boolean on) {
    counting = on;
  }

  /** Sets the current time, in Unix milliseconds. */
  public void setTime(long millis) {
    counted = null;
    if (millis != nowMillis) {
      nowMillis = millis;
      second = (int) (millis / 1000);
      fifth = (int) (millis % 1000) / FIFTH_MILLIS;
    }
  }

  void created(KeyEntry entry, byte[] argument) {
    entry.accessBits(second << LOW_BITS | (byFrequency ? INITIAL_FREQUENCY : fifth));
    if (byFrequency) {
      counted = argument;
    }
  }

  /** Under an LRM policy, this is the only kind of access that counts, even with NO-TOUCH. */
  void recordModification(KeyEntry entry, byte[] argument) {
    if (byModification) {
      entry.accessBits(second << LOW_BITS | fifth);
    } else {
      maybeRecordAccess(entry, argument);
    }
  }

  void maybeRecordAccess(KeyEntry entry, byte[] argument) {
    if (counting) {
      recordAccess(entry, argument);
    }
  }

  @SuppressWarnings("ReferenceEquality") // compares arguments, not keys
  void recordAccess(KeyEntry entry, byte[] argument) {
    if (byModification) {
      return;
    }
    if (!byFrequency) {
      entry.accessBits(second << LOW_BITS | fifth);
    } else if (argument != counted) {
      counted = argument;
      entry.accessBits(second << LOW_BITS | maybeIncrement(frequency(entry)));
    }
  }

  private int maybeIncrement(int frequency) {
    randomState =
        randomState * 6364136223846793005L + 1442695040888963407L; // Knuth's generator for MMIX
    long oneIn = (long) Math.max(0, frequency - INITIAL_FREQUENCY) * settings.logFactor() + 1;
    return frequency < MAX_FREQUENCY && (randomState >>> 24) % oneIn == 0
        ? frequency + 1
        : frequency;
  }

  /** Sets the idle time or the frequency, whichever the policy uses, unless it is negative. */
  void set(KeyEntry entry, long idleSeconds, int frequency) {
    if (byFrequency && frequency >= 0) {
      entry.accessBits(second << LOW_BITS | frequency);
    } else if (!byFrequency && idleSeconds >= 0) {
      entry.accessBits((second - (int) Math.min(idleSeconds, MAX_IDLE_SECONDS / 2)) << LOW_BITS);
    }
  }

  /** The idle time in whole seconds, as OBJECT IDLETIME reports it. */
  int idleSeconds(KeyEntry entry) {
    return Math.max(
        0, clockSecondsSinceAccess(entry) - (fifth < (entry.accessBits() & MAX_FREQUENCY) ? 1 : 0));
  }

  private int clockSecondsSinceAccess(KeyEntry entry) {
    int idle = (second - (entry.accessBits() >>> LOW_BITS)) & SECONDS_MASK;
    return idle > MAX_IDLE_SECONDS ? 0 : idle;
  }

  /** Decay counts clock minute boundaries, so that a constantly accessed key decays too. */
  int frequency(KeyEntry entry) {
    long now = nowMillis / 1000;
    long minutes = now / 60 - (now - clockSecondsSinceAccess(entry)) / 60;
    long lost = settings.decayMinutes() == 0 ? 0 : minutes / settings.decayMinutes();
    return (int) Math.max(0, (entry.accessBits() & MAX_FREQUENCY) - lost);
  }

  /** Returns a retention score. Keys with lower scores are evicted first. */
  long score(KeyEntry entry) {
    long recency = (long) SECONDS_MASK - clockSecondsSinceAccess(entry);
    return byFrequency
        ? (long) frequency(entry) << Integer.SIZE | recency
        : recency << LOW_BITS | (entry.accessBits() & MAX_FREQUENCY);
  }
}
