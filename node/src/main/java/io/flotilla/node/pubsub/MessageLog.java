package io.flotilla.node.pubsub;

import java.util.Arrays;
import java.util.TreeMap;

/**
 * An ordered, numbered buffer of the messages published on this node that other nodes may not have
 * received yet.
 *
 * <p>Long messages are split into parts to keep frames small. Above the size limit the oldest parts
 * are dropped, but never a part of the newest message. Not thread-safe.
 */
final class MessageLog {
  /** Maximum part size; transferred between two nodes in a fraction of a millisecond. */
  static final int PART_BYTES = 128 << 10;

  /** Approximate memory per part, excluding its bytes. */
  private static final long OVERHEAD_BYTES = 200;

  /**
   * A message or a part of one.
   *
   * @param begins whether it is the first part of a message
   * @param ends whether it is the last part
   * @param nanos the {@code nanoTime} at which the message was published
   * @param costBefore the total cost of all earlier parts, including dropped ones
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Part(byte[] bytes, boolean begins, boolean ends, long nanos, long costBefore) {
    long cost() {
      return bytes.length + OVERHEAD_BYTES;
    }
  }

  /**
   * The position at which delivery to a node resumes.
   *
   * @param lost whether parts that it should have received were dropped
   */
  record ResumePoint(long number, boolean lost) {}

  private final long maxBytes;
  private final TreeMap<Long, Part> parts = new TreeMap<>();
  private long end;
  private long cost;
  private boolean dropped;
  private long droppedNanos;

  MessageLog(long maxBytes) {
    this.maxBytes = maxBytes;
  }

  /** Returns the memory cost of a message of this length. */
  static long cost(int length) {
    return length + OVERHEAD_BYTES * Math.max(1, Math.ceilDiv(length, PART_BYTES));
  }

  /** Adds a message. */
  void append(byte[] message, long nowNanos) {
    long begin = end;
    int offset = 0;
    do {
      int to = Math.min(message.length, offset + PART_BYTES);
      byte[] bytes =
          to - offset == message.length ? message : Arrays.copyOfRange(message, offset, to);
      Part part = new Part(bytes, offset == 0, to == message.length, nowNanos, cost);
      parts.put(end++, part);
      cost += part.cost();
      offset = to;
    } while (offset < message.length);
    while (first() < begin && cost - costBefore(first()) > maxBytes) {
      dropped = true;
      droppedNanos = part(first()).nanos();
      parts.remove(first());
    }
  }

  /** Returns the number of the oldest retained part, or {@link #end} if there is none. */
  long first() {
    return parts.isEmpty() ? end : parts.firstKey();
  }

  /** Returns the number of the next part to be appended. */
  long end() {
    return end;
  }

  /** Returns the total cost of all parts ever appended before this one. */
  long costBefore(long number) {
    var part = parts.ceilingEntry(number);
    return part == null ? cost : part.getValue().costBefore();
  }

  /** Returns the part with this number, which must be retained. */
  Part part(long number) {
    Part part = parts.get(number);
    if (part == null) {
      throw new IllegalArgumentException(
          "part " + number + " is outside the range " + first() + " to " + end);
    }
    return part;
  }

  /** Discards the parts before this number, which all nodes have received. */
  void truncateBefore(long number) {
    parts.headMap(number).clear();
  }

  /**
   * Returns the resume position for a node that has received everything before {@code next}.
   *
   * @param sinceNanos when the node's current subscribers first appeared; older messages are
   *     skipped
   */
  ResumePoint resumePoint(long next, long sinceNanos) {
    boolean lost = dropped && next < first() && droppedNanos - sinceNanos >= 0;
    for (var each : parts.tailMap(next).entrySet()) {
      if (each.getValue().nanos() - sinceNanos >= 0) {
        return new ResumePoint(each.getKey(), lost);
      }
    }
    return new ResumePoint(end, lost);
  }
}
