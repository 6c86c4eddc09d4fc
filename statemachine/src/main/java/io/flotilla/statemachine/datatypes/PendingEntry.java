package io.flotilla.statemachine.datatypes;

/**
 * Stream entry that was delivered to a group's consumer but not yet acknowledged.
 *
 * @param id the entry's ID; the entry itself may have been deleted from the stream
 * @param deliveredMillis the last delivery time, in Unix milliseconds
 * @param deliveries the delivery count, unless a client has overridden it
 * @param consumer the owning consumer
 */
public record PendingEntry(
    StreamId id, long deliveredMillis, long deliveries, StreamConsumer consumer) {}
