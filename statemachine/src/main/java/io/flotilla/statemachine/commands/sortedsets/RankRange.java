package io.flotilla.statemachine.commands.sortedsets;

import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.SortedSetCosts;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Range of ascending ranks in a sorted set. Ranges by rank, score and member all resolve to this.
 *
 * @param from the first rank, inclusive
 * @param to the end rank, exclusive
 */
record RankRange(long from, long to) {
  private static final Reply.Error NOT_A_FLOAT = new Reply.Error("ERR min or max is not a float");
  private static final Reply.Error NOT_A_MEMBER =
      new Reply.Error("ERR min or max not valid string range item");

  /** Range bounds parsed from the arguments, not yet applied to a set. */
  @FunctionalInterface
  interface Bounds {
    /** The ranks of this set's members that are within the bounds. */
    RankRange in(SortedSetValue set, Meter meter);
  }

  long count() {
    return Math.max(0, to - from);
  }

  /** Parses rank bounds: both inclusive, −1 is the last. In descending order, 0 is the highest. */
  static Bounds byRank(Arguments arguments, int first, int last, boolean descending) {
    long start = arguments.integer(first);
    long stop = arguments.integer(last);
    return (set, meter) -> {
      long size = set.size();
      long from = Math.max(0, start < 0 ? start + size : start);
      long to = Math.min(size - 1, stop < 0 ? stop + size : stop) + 1;
      if (from >= to) {
        return new RankRange(0, 0);
      }
      return descending ? new RankRange(size - to, size - from) : new RankRange(from, to);
    };
  }

  /** Parses score bounds: {@code 1.5}, {@code (1.5} (exclusive) or {@code -inf}. */
  static Bounds byScore(Arguments arguments, int minIndex, int maxIndex) {
    byte[] min = arguments.at(minIndex);
    byte[] max = arguments.at(maxIndex);
    double lowest = score(min);
    double highest = score(max);
    return (set, meter) -> {
      meter.worked(2 * SortedSetCosts.lookupSteps(set));
      return new RankRange(
          set.membersBelow(lowest, isOpen(min)), set.membersBelow(highest, !isOpen(max)));
    };
  }

  private static boolean isOpen(byte[] bound) {
    return bound.length > 0 && bound[0] == '(';
  }

  private static double score(byte[] bound) {
    double score =
        Doubles.parseRangeBound(isOpen(bound) ? Arrays.copyOfRange(bound, 1, bound.length) : bound);
    if (Double.isNaN(score)) {
      throw new CommandException(NOT_A_FLOAT);
    }
    return score;
  }

  /** Parses lexicographic bounds: {@code [a}, {@code (a} (exclusive), {@code -} or {@code +}. */
  static Bounds byMember(Arguments arguments, int minIndex, int maxIndex) {
    byte[] min = member(arguments.at(minIndex));
    byte[] max = member(arguments.at(maxIndex));
    return (set, meter) -> {
      meter.worked((set.isLarge() ? 8 : 2) * SortedSetCosts.lookupSteps(set));
      return new RankRange(membersBefore(set, min, '('), membersBefore(set, max, '['));
    };
  }

  private static byte[] member(byte[] bound) {
    boolean valid =
        bound.length > 0
            && switch (bound[0]) {
              case '+', '-' -> bound.length == 1;
              case '(', '[' -> true;
              default -> false;
            };
    if (!valid) {
      throw new CommandException(NOT_A_MEMBER);
    }
    return bound;
  }

  /**
   * Counts the members before a bound, including an equal one if the bound has the given prefix.
   */
  private static long membersBefore(SortedSetValue set, byte[] bound, char inclusiveKind) {
    return switch (bound[0]) {
      case '-' -> 0;
      case '+' -> set.size();
      default ->
          set.membersBefore(Arrays.copyOfRange(bound, 1, bound.length), bound[0] == inclusiveKind);
    };
  }

  /**
   * Applies LIMIT: skips {@code offset} members in iteration order and keeps up to {@code limit}. A
   * negative limit means unlimited; a negative offset gives an empty range.
   */
  RankRange limited(long offset, long limit, boolean descending) {
    long skipped = offset < 0 ? count() : Math.min(offset, count());
    long taken = count() - skipped;
    if (limit >= 0) {
      taken = Math.min(taken, limit);
    }
    return descending
        ? new RankRange(to - skipped - taken, to - skipped)
        : new RankRange(from + skipped, from + skipped + taken);
  }

  /** Returns the total size of the range's members without copying them. */
  long bytes(SortedSetValue set) {
    return count() == 0 ? 0 : set.memberBytes(from, count());
  }

  /**
   * Reserves and builds the replies for the range's members, each optionally followed by its score.
   * Returns an empty list if no reply is needed. Only its destination can reject a single member.
   */
  List<Reply> replies(Meter meter, SortedSetValue set, boolean descending, boolean withScores) {
    meter.worked(SortedSetCosts.lookupSteps(set));
    if (count() == 1) {
      long bytes = 2L * ReplySize.ELEMENT_BYTES + bytes(set);
      meter.checkDestination(bytes);
      meter.valueReply(bytes);
    } else {
      meter.reply(1 + count() * (withScores ? 2 : 1), 0);
      meter.reply(0, bytes(set));
    }
    List<Reply> replies = new ArrayList<>();
    if (meter.isReplyNeeded()) {
      forEach(
          set,
          descending,
          (member, score) -> {
            replies.add(Reply.bulk(member));
            if (withScores) {
              replies.add(new Reply.Double(score));
            }
          });
    }
    return replies;
  }

  /** Removes the range's members, and charges the work. */
  void remove(Meter meter, SortedSetValue set) {
    long steps = SortedSetCosts.lookupSteps(set);
    if (set.isLarge() && count() < set.size()) { // otherwise all are dropped at once
      steps += count() * steps + bytes(set) / SortedSetCosts.HASHED_BYTES_PER_STEP;
    }
    meter.worked(steps);
    set.removeRange(from, count());
  }

  /** Visits the members of the range in the given direction. */
  void forEach(SortedSetValue set, boolean descending, SortedSetValue.Visitor visitor) {
    if (count() > 0) {
      set.visitRange(descending ? to - 1 : from, count(), descending, visitor);
    }
  }
}
