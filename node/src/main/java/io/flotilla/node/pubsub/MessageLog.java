package io.flotilla.node.pubsub;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.heap.HeapSize;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Queue;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * An ordered, numbered buffer of the messages published on this node that other nodes may not have
 * received yet.
 *
 * <p>Long messages are split into parts to keep frames small. Above the size limit the oldest parts
 * are dropped, but never a part of the newest message.
 *
 * <p>Every write may cause a keyspace notification, whether or not anyone subscribes to it. So
 * those that are kept only for disconnected nodes have a lower limit. They then neither displace
 * other messages nor throttle the publishers after a reconnect, and leave gaps in the numbers.
 *
 * <p>Not thread-safe.
 */
final class MessageLog {
  /** Maximum part size; transferred between two nodes in a fraction of a millisecond. */
  static final int PART_BYTES = 128 << 10;

  /** Approximate memory per part, excluding its bytes. */
  private static final long OVERHEAD_BYTES = 200;

  /** Keyspace notifications get a quarter of the log; publishers are throttled at a half. */
  private static final int EVENT_FRACTION = 4;

  /**
   * A message or a part of one.
   *
   * @param begins whether it is the first part of a message
   * @param ends whether it is the last part
   * @param isEvent whether the message is a keyspace notification
   * @param nanos the {@code nanoTime} at which the message was published
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Part(byte[] bytes, boolean begins, boolean ends, boolean isEvent, long nanos) {
    long cost() {
      return MessageLog.cost(bytes.length);
    }
  }

  /**
   * The position at which delivery to a node resumes.
   *
   * @param loss what was dropped of the parts that it should have received
   */
  record ResumePoint(long number, Loss loss) {}

  /** A part that was dropped. */
  private record Dropped(long number, long nanos) {}

  private final long maxBytes;
  private final MemoryPool pool;
  private final TreeMap<Long, Part> parts = new TreeMap<>();

  /** The numbers of the retained parts of keyspace notifications, in order. */
  private final Queue<Long> events = new ArrayDeque<>();

  private long end;

  /** The number of the newest message's first part. */
  private long newest;

  /** All connected nodes have received the parts before this number. */
  private long deliveredEnd;

  private long retainedCost;
  private long eventCost;
  private long appendedCost;
  private long releasedCost;
  private @Nullable Dropped lastDropped;
  private @Nullable Dropped lastDroppedEvent;

  MessageLog(long maxBytes, MemoryPool pool) {
    this.maxBytes = maxBytes;
    this.pool = pool;
  }

  /** Returns the memory cost of a message of this length. */
  static long cost(int length) {
    int fullParts = Math.max(0, length - 1) / PART_BYTES;
    return fullParts * (OVERHEAD_BYTES + HeapSize.ofArray(PART_BYTES))
        + (OVERHEAD_BYTES + HeapSize.ofArray(length - (long) fullParts * PART_BYTES));
  }

  /** Adds a message, which may be a keyspace notification. */
  void append(byte[] message, boolean isEvent, long nowNanos) {
    newest = end;
    int offset = 0;
    do {
      int to = Math.min(message.length, offset + PART_BYTES);
      byte[] bytes =
          to - offset == message.length ? message : Arrays.copyOfRange(message, offset, to);
      Part part = new Part(bytes, offset == 0, to == message.length, isEvent, nowNanos);
      if (isEvent) {
        events.add(end);
        eventCost += part.cost();
      }
      parts.put(end++, part);
      retainedCost += part.cost();
      appendedCost += part.cost();
      offset = to;
    } while (offset < message.length);
    dropExcess();
  }

  /** A burst of other work takes the pool's memory from disconnected nodes only. */
  private void dropExcess() {
    long keptBytes = Math.min(maxBytes, pool.limitBytes(MemoryUse.PUBSUB));
    long neededBytes = Math.min(maxBytes, pool.capacityBytes());
    while (eventCost > keptBytes / EVENT_FRACTION
        && events.element() < Math.min(deliveredEnd, newest)) {
      drop(events.element());
    }
    while (retainedCost > (first() < deliveredEnd ? keptBytes : neededBytes) && first() < newest) {
      drop(first());
    }
  }

  private void drop(long number) {
    Part part = remove(number);
    if (part.isEvent() && number < deliveredEnd) {
      lastDroppedEvent = new Dropped(number, part.nanos());
    } else {
      lastDropped = new Dropped(number, part.nanos());
    }
  }

  /** Removes the oldest part, or the oldest one of a keyspace notification. */
  private Part remove(long number) {
    Part part = requireNonNull(parts.remove(number));
    retainedCost -= part.cost();
    releasedCost += number < deliveredEnd ? 0 : part.cost();
    if (part.isEvent()) {
      events.remove();
      eventCost -= part.cost();
    }
    return part;
  }

  /** Returns the number of the oldest retained part, or {@link #end} if there is none. */
  long first() {
    return firstFrom(0);
  }

  /** Like {@link #first}, among the parts from this number on. */
  long firstFrom(long number) {
    Long retained = parts.ceilingKey(number);
    return retained == null ? end : retained;
  }

  /** Returns the number of the next part to be appended. */
  long end() {
    return end;
  }

  /** Returns the part with this number, which must be retained. */
  Part part(long number) {
    Part part = parts.get(number);
    if (part == null) {
      throw new IllegalArgumentException("part " + number + " is not retained");
    }
    return part;
  }

  /**
   * Records that all connected nodes have received the parts before this number. It decreases when
   * a node reconnects.
   */
  void deliveredBefore(long number) {
    long cost = 0;
    for (Part part :
        parts.subMap(Math.min(deliveredEnd, number), Math.max(deliveredEnd, number)).values()) {
      cost += part.cost();
    }
    releasedCost += number > deliveredEnd ? cost : -cost;
    deliveredEnd = number;
    dropExcess();
  }

  /** Returns the total cost of the parts ever appended that no connected node still needs. */
  long releasedCost() {
    return releasedCost;
  }

  /** Returns the cost of the parts that only disconnected nodes need. */
  long keptCost() {
    return retainedCost - (appendedCost - releasedCost);
  }

  /** Discards the parts before this number, which all nodes have received. */
  void truncateBefore(long number) {
    while (first() < Math.min(number, end)) {
      remove(first());
    }
  }

  /** Whether a node that has stayed connected, and needs this part next, has lost any. */
  boolean hasDroppedFrom(long next) {
    return lastDropped != null && lastDropped.number() >= next;
  }

  /**
   * Returns the resume position for a node that has received everything before {@code next}.
   *
   * @param sinceNanos when the node's current subscribers first appeared; older messages are
   *     skipped
   */
  ResumePoint resumePoint(long next, long sinceNanos) {
    Loss loss = Loss.NONE;
    if (wasNeeded(lastDropped, next, sinceNanos)) {
      loss = Loss.MESSAGES;
    } else if (wasNeeded(lastDroppedEvent, next, sinceNanos)) {
      loss = Loss.KEYSPACE_EVENTS;
    }
    for (var each : parts.tailMap(next).entrySet()) {
      if (each.getValue().nanos() - sinceNanos >= 0) {
        return new ResumePoint(each.getKey(), loss);
      }
    }
    return new ResumePoint(end, loss);
  }

  private static boolean wasNeeded(@Nullable Dropped dropped, long next, long sinceNanos) {
    return dropped != null && dropped.number() >= next && dropped.nanos() - sinceNanos >= 0;
  }
}
