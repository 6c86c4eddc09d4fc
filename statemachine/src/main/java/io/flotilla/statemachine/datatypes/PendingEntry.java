package io.flotilla.statemachine.datatypes;

import org.jspecify.annotations.Nullable;

/**
 * Stream entry that was delivered to a group's consumer but not yet acknowledged.
 *
 * @param id the entry's ID; the entry itself may have been deleted from the stream
 * @param deliveredMillis the last delivery time, in Unix milliseconds; 0 if it was released
 * @param deliveries the delivery count, unless a client has overridden it
 * @param consumer the owning consumer; null if XNACK released the entry
 */
public record PendingEntry(
    StreamId id, long deliveredMillis, long deliveries, @Nullable StreamConsumer consumer) {
  private static final byte[] NO_NAME = {};

  /** Whether it has no owner. */
  public boolean isReleased() {
    return consumer == null;
  }

  /** The owner's name, which must not be modified; empty if there is no owner. */
  public byte[] consumerName() {
    return consumer == null ? NO_NAME : consumer.name();
  }
}
