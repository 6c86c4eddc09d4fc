package io.flotilla.statemachine.keyspace;

import org.jspecify.annotations.Nullable;

/**
 * One replica's counters of key changes, expirations, evictions, hits and misses. They are not part
 * of the replicated state.
 *
 * <p>Confined to the shard loop.
 */
public final class KeyspaceStats {
  /**
   * The hash fields that expired, and the keys and fields that a sweep removed before any write.
   */
  public record Expirations(long fields, long sweptKeys, long sweptFields) {
    public static final Expirations NONE = new Expirations(0, 0, 0);

    public Expirations plus(Expirations other) {
      return new Expirations(
          fields + other.fields, sweptKeys + other.sweptKeys, sweptFields + other.sweptFields);
    }
  }

  private long changes;
  private long expired;
  private long expiredFields;
  private long sweptKeys;
  private long sweptFields;
  private long evicted;
  private long hits;
  private long misses;

  // hit and miss accounting for the current read: two lookups of one argument count once
  private byte @Nullable [] counted;
  private boolean inReadCommand;
  private boolean countsLogged;
  private long hitsBefore;
  private long missesBefore;

  KeyspaceStats() {}

  /**
   * The number of key changes since this replica started, counting those for which Redis emits
   * events. Not replicated state.
   */
  public long changes() {
    return changes;
  }

  /** The number of keys that this replica has expired since it started or since {@link #reset}. */
  public long expired() {
    return expired;
  }

  /** Further counts of expirations over the same period. */
  public Expirations expirations() {
    return new Expirations(expiredFields, sweptKeys, sweptFields);
  }

  /** The number of keys that this replica has evicted over the same period. */
  public long evicted() {
    return evicted;
  }

  /**
   * The number of successful key lookups by this replica's reads since it started or since {@link
   * #reset}. Not replicated state, because each read runs on one replica. Reads within a logged
   * transaction or script count on the replica that proposed it.
   */
  public long hits() {
    return hits;
  }

  /** The number of failed key lookups, counted like {@link #hits}. */
  public long misses() {
    return misses;
  }

  /** Resets the expired, evicted, hit and miss counters, for CONFIG RESETSTAT. */
  public void reset() {
    expired = 0;
    expiredFields = 0;
    sweptKeys = 0;
    sweptFields = 0;
    evicted = 0;
    hits = 0;
    misses = 0;
  }

  /** Rolls back the hits and misses of the current read, which will be retried. */
  public void rollBackRead() {
    hits = hitsBefore;
    misses = missesBefore;
  }

  /** Starts or stops counting the lookups of logged commands. */
  public void countLogged(boolean on) {
    countsLogged = on;
  }

  /** Marks the start or end of a read-only command, all of whose lookups count. */
  public void inReadCommand(boolean on) {
    inReadCommand = on;
    counted = null;
  }

  void beginRead() {
    hitsBefore = hits;
    missesBefore = misses;
  }

  @SuppressWarnings("ReferenceEquality") // compares arguments: MGET a a counts two lookups
  boolean isNewReadOf(byte[] key) {
    return inReadCommand && key != counted;
  }

  /** Drops the key of the last lookup. */
  void forgetLookup() {
    counted = null;
  }

  void countLookup(byte[] key, boolean found, boolean logged) {
    counted = key;
    if (!logged || countsLogged) {
      if (found) {
        hits++;
      } else {
        misses++;
      }
    }
  }

  void countEvent(NotificationClass eventClass) {
    switch (eventClass) {
      case EXPIRED -> expired++;
      case EVICTED -> evicted++;
      default -> changes += eventClass.isSupplementary() ? 0 : 1;
    }
  }

  void countExpiredFields(int fields) {
    expiredFields += fields;
  }

  void countSweptKey() {
    sweptKeys++;
  }

  void countSweptFields(int fields) {
    sweptFields += fields;
  }
}
