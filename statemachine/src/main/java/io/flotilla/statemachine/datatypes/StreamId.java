package io.flotilla.statemachine.datatypes;

import org.jspecify.annotations.Nullable;

/**
 * Stream entry ID: Unix milliseconds and a sequence number, both unsigned, compared in that order.
 *
 * @param ms the milliseconds, unsigned
 * @param seq the sequence number within the millisecond, unsigned
 */
public record StreamId(long ms, long seq) implements Comparable<StreamId> {
  /** The smallest ID. No entry can have it. */
  public static final StreamId MIN = new StreamId(0, 0);

  /** The largest ID. */
  public static final StreamId MAX = new StreamId(-1, -1);

  @Override
  public int compareTo(StreamId other) {
    return compare(ms, seq, other.ms, other.seq);
  }

  static int compare(long ms, long seq, long otherMs, long otherSeq) {
    int order = Long.compareUnsigned(ms, otherMs);
    return order != 0 ? order : Long.compareUnsigned(seq, otherSeq);
  }

  /** Whether this ID is greater than the other. */
  public boolean isAfter(StreamId other) {
    return compareTo(other) > 0;
  }

  /** Whether it is 0-0, which means no ID. */
  public boolean isZero() {
    return ms == 0 && seq == 0;
  }

  /** The next ID, or null for {@link #MAX}. */
  public @Nullable StreamId next() {
    return seq != -1 ? new StreamId(ms, seq + 1) : ms != -1 ? new StreamId(ms + 1, 0) : null;
  }

  /** The previous ID, or null for {@link #MIN}. */
  public @Nullable StreamId previous() {
    return seq != 0 ? new StreamId(ms, seq - 1) : ms != 0 ? new StreamId(ms - 1, -1) : null;
  }

  /** The id as clients write it: {@code 1526919030474-55}. */
  @Override
  public String toString() {
    return Long.toUnsignedString(ms) + "-" + Long.toUnsignedString(seq);
  }
}
