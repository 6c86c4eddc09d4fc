package io.flotilla.statemachine.commands.geo;

import io.flotilla.statemachine.command.Meter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Collects the results of a geo search. With COUNT it holds at most about twice that many, however
 * many members are inside the shape. Members at equal distance keep the order in which they were
 * found.
 */
final class GeoMatches {
  /** Memory overhead per match, excluding the member's bytes. */
  private static final int MATCH_BYTES = 56;

  /** Steps charged per match for sorting. */
  private static final int SORT_STEPS = 24;

  /** Minimum number of surplus matches that justifies a sort. */
  private static final int MIN_SURPLUS = 64;

  private static final Comparator<Match> NEAREST_FIRST = Comparator.comparingDouble(Match::meters);

  enum Order {
    NONE,
    ASC,
    DESC
  }

  /** A matching member and its distance in meters. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Match(byte[] member, double score, double meters) {
    private long bytes() {
      return (long) MATCH_BYTES + member.length;
    }
  }

  private final List<Match> found = new ArrayList<>();
  private final Meter meter;
  private final Order order;
  private final long count;
  private final boolean any;

  /** Scratch memory that is reserved and not in use. */
  private long spareBytes;

  /**
   * Keeps the first {@code count} matches in the given order, or as found if {@code any} is set.
   */
  GeoMatches(Meter meter, Order order, long count, boolean any) {
    this.meter = meter;
    this.order = order;
    this.count = count;
    this.any = any;
  }

  /** Whether the search may stop. */
  boolean isFull() {
    return any && found.size() >= count;
  }

  void add(Match match) {
    meter.scratch(StrictMath.max(0, match.bytes() - spareBytes));
    spareBytes = StrictMath.max(0, spareBytes - match.bytes());
    meter.worked(order == Order.NONE ? 0 : SORT_STEPS);
    found.add(match);
    if (found.size() - count >= StrictMath.max(count, MIN_SURPLUS)) {
      sortAndTruncate();
    }
  }

  /** Returns the requested matches in order. */
  List<Match> best() {
    sortAndTruncate();
    return found;
  }

  private void sortAndTruncate() {
    if (order != Order.NONE) {
      found.sort(order == Order.ASC ? NEAREST_FIRST : NEAREST_FIRST.reversed());
    }
    while (found.size() > count) {
      spareBytes += found.removeLast().bytes();
    }
  }
}
