package io.flotilla.statemachine.commands.geo;

import io.flotilla.statemachine.command.Meter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * The members that a search has found. With a COUNT it holds about twice that many, however many
 * lie within the shape. Members of equal distance stay in the order in which they were found.
 */
final class Matches {
  /** What a match takes beside its member's bytes. */
  private static final int MATCH_BYTES = 56;

  /** The steps for sorting, for each match. */
  private static final int SORT_STEPS = 24;

  /** Fewer surplus matches than this are not worth a sort. */
  private static final int MIN_SURPLUS = 64;

  private static final Comparator<Found> NEAREST_FIRST = Comparator.comparingDouble(Found::meters);

  enum Order {
    NONE,
    ASC,
    DESC
  }

  /** A member that was found, its distance in meters. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Found(byte[] member, double score, double meters) {
    private long bytes() {
      return (long) MATCH_BYTES + member.length;
    }
  }

  private final List<Found> found = new ArrayList<>();
  private final Meter meter;
  private final Order order;
  private final long count;
  private final boolean any;

  /** Scratch memory that is reserved and not in use. */
  private long spareBytes;

  /** Keeps the first {@code count} matches: in this order, or with {@code any} as they come. */
  Matches(Meter meter, Order order, long count, boolean any) {
    this.meter = meter;
    this.order = order;
    this.count = count;
    this.any = any;
  }

  /** Whether the search may stop. */
  boolean isFull() {
    return any && found.size() >= count;
  }

  void add(Found match) {
    meter.scratch(StrictMath.max(0, match.bytes() - spareBytes));
    spareBytes = StrictMath.max(0, spareBytes - match.bytes());
    meter.worked(order == Order.NONE ? 0 : SORT_STEPS);
    found.add(match);
    if (found.size() - count >= StrictMath.max(count, MIN_SURPLUS)) {
      sortAndCut();
    }
  }

  /** The matches that were asked for, in their order. */
  List<Found> best() {
    sortAndCut();
    return found;
  }

  private void sortAndCut() {
    if (order != Order.NONE) {
      found.sort(order == Order.ASC ? NEAREST_FIRST : NEAREST_FIRST.reversed());
    }
    while (found.size() > count) {
      spareBytes += found.removeLast().bytes();
    }
  }
}
