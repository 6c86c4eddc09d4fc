package io.flotilla.statemachine.datatypes;

import org.jspecify.annotations.Nullable;

/**
 * Consumer in a {@link StreamGroup}: its name, its seen and active times, and the IDs of its
 * pending entries.
 */
public final class StreamConsumer {
  /** Active time of a consumer that has never received an entry. */
  public static final long NEVER = -1;

  final byte[] name;

  /** Index in the group's consumer list; not observable. */
  final int number;

  final IdRecords pending;
  long seenMillis;
  long activeMillis = NEVER;

  StreamConsumer(byte[] name, int number, IdRecords pending) {
    this.name = name;
    this.number = number;
    this.pending = pending;
  }

  /** The name. It must not be modified. */
  public byte[] name() {
    return name;
  }

  /** Time of its last request for entries, in Unix milliseconds. */
  public long seenMillis() {
    return seenMillis;
  }

  /** Time when it last received entries, in Unix milliseconds, or {@link #NEVER}. */
  public long activeMillis() {
    return activeMillis;
  }

  /** Records that it requested entries. */
  public void markSeen(long nowMillis) {
    seenMillis = nowMillis;
  }

  /** Records that it received entries. */
  public void markActive(long nowMillis) {
    activeMillis = nowMillis;
  }

  /** The number of its pending entries. */
  public long pendingCount() {
    return pending.size();
  }

  /** Returns its first pending ID greater than or equal to this one, or null if there is none. */
  public @Nullable StreamId pendingFrom(StreamId from) {
    long location = pending.ceiling(from);
    return location == IdRecords.NO_LOCATION ? null : pending.id(location);
  }

  /** Copies a consumer that is never modified again, without writing to it. */
  StreamConsumer copyOfShared() {
    StreamConsumer copy = new StreamConsumer(name, number, pending.copyOfShared());
    copy.seenMillis = seenMillis;
    copy.activeMillis = activeMillis;
    return copy;
  }
}
