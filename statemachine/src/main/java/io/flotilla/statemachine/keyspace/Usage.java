package io.flotilla.statemachine.keyspace;

import org.jspecify.annotations.Nullable;

/**
 * When and how often keys were used, as one replica has seen it: every write, and the reads that it
 * has answered.
 *
 * <pre>
 *   a key's use   [ second of the last use: 24 bits | 8 bits ]
 *                                                     under an LFU policy the counter, else the fifth of that second
 * </pre>
 *
 * <p>Seconds come round after 194 days, as in Redis. The counter is Redis's too: it rises by
 * chance, the more rarely the higher it is (Morris, "Counting large numbers of events in small
 * registers", 1978), and falls with idle time. Read as a counter after a change of policy, a fifth
 * is below what a new key begins with.
 *
 * <p><b>None of this is state.</b> Reads are not in the log, so replicas differ here, and no
 * snapshot or digest has it. It may decide what a leader proposes and what OBJECT tells a client,
 * never what an entry changes.
 */
public final class Usage {
  /**
   * A new key's counter: above those that nobody asks for any more, so that it has time to be used.
   */
  public static final int FIRST_FREQUENCY = 5;

  private static final int MAX_FREQUENCY = 255;

  private static final int LOW_BITS = 8;
  private static final int SECONDS_MASK = (1 << 24) - 1;
  private static final int FIFTH_MILLIS = 200;

  /**
   * What seems longer ago lies up to a day ahead: a read's time may be ahead of the next entry's.
   */
  private static final int MAX_IDLE_SECONDS = SECONDS_MASK - 86_400;

  private MemorySettings settings = MemorySettings.DEFAULTS;
  private boolean byFrequency;
  private boolean counting = true;
  private long nowMillis;
  private int second;
  private int fifth;
  private long chance;

  /**
   * The argument that was counted last: a command that looks at a key and then changes it has used
   * it once.
   */
  private byte @Nullable [] counted;

  Usage() {}

  /** The settings in force. */
  public MemorySettings settings() {
    return settings;
  }

  /** Goes by these settings from now on. */
  public void settings(MemorySettings newSettings) {
    settings = newSettings;
    byFrequency = settings.policy().isByFrequency();
  }

  /**
   * Whether the commands from now on use their keys; those of a client that has said NO-TOUCH do
   * not.
   */
  public void counting(boolean on) {
    counting = on;
  }

  /** It is this time, Unix milliseconds. */
  public void at(long millis) {
    counted = null;
    if (millis != nowMillis) {
      nowMillis = millis;
      second = (int) (millis / 1000);
      fifth = (int) (millis % 1000) / FIFTH_MILLIS;
    }
  }

  void created(Entry entry) {
    entry.use = second << LOW_BITS | (byFrequency ? FIRST_FREQUENCY : fifth);
    if (byFrequency) {
      counted = entry.key;
    }
  }

  void maybeUsed(Entry entry, byte[] argument) {
    if (counting) {
      used(entry, argument);
    }
  }

  @SuppressWarnings("ReferenceEquality") // the same argument, not the same key
  void used(Entry entry, byte[] argument) {
    if (!byFrequency) {
      entry.use = second << LOW_BITS | fifth;
    } else if (argument != counted) {
      counted = argument;
      entry.use = second << LOW_BITS | maybeRaised(frequency(entry));
    }
  }

  private int maybeRaised(int frequency) {
    chance = chance * 6364136223846793005L + 1442695040888963407L; // Knuth's generator for MMIX
    long oneIn = (long) Math.max(0, frequency - FIRST_FREQUENCY) * settings.logFactor() + 1;
    return frequency < MAX_FREQUENCY && (chance >>> 24) % oneIn == 0 ? frequency + 1 : frequency;
  }

  /** Takes over whichever of the two the policy goes by, unless it is negative. */
  void assume(Entry entry, long idleSeconds, int frequency) {
    if (byFrequency && frequency >= 0) {
      entry.use = second << LOW_BITS | frequency;
    } else if (!byFrequency && idleSeconds >= 0) {
      entry.use = (second - (int) Math.min(idleSeconds, MAX_IDLE_SECONDS / 2)) << LOW_BITS;
    }
  }

  /** Whole seconds, as OBJECT IDLETIME tells them. */
  int idleSeconds(Entry entry) {
    return Math.max(0, secondsBegun(entry) - (fifth < (entry.use & MAX_FREQUENCY) ? 1 : 0));
  }

  private int secondsBegun(Entry entry) {
    int idle = (second - (entry.use >>> LOW_BITS)) & SECONDS_MASK;
    return idle > MAX_IDLE_SECONDS ? 0 : idle;
  }

  /** Minutes count as the clock begins them, so that a key which is used all the time loses too. */
  int frequency(Entry entry) {
    long now = nowMillis / 1000;
    long minutes = now / 60 - (now - secondsBegun(entry)) / 60;
    long lost = settings.decayMinutes() == 0 ? 0 : minutes / settings.decayMinutes();
    return (int) Math.max(0, (entry.use & MAX_FREQUENCY) - lost);
  }

  /** A number that is the greater the more a key deserves to stay. */
  long worth(Entry entry) {
    long recency = (long) SECONDS_MASK - secondsBegun(entry);
    return byFrequency
        ? (long) frequency(entry) << Integer.SIZE | recency
        : recency << LOW_BITS | (entry.use & MAX_FREQUENCY);
  }
}
