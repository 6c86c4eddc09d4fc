package io.flotilla.statemachine.commands.sortedsets;

import io.flotilla.statemachine.command.SortedSetCosts;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.Value;
import org.jspecify.annotations.Nullable;

/**
 * Input of ZUNION, ZINTER or ZDIFF: a sorted set, a set whose members have score 1, or a missing
 * key.
 *
 * @param weight the multiplier for its scores
 * @param repeated whether an earlier input has the same key
 */
record AggregateInput(@Nullable Value value, double weight, boolean repeated) {
  long size() {
    return value == null ? 0 : value.weight();
  }

  /** The member's score, NaN if it is absent. */
  double score(byte[] member) {
    return switch (value) {
      case SortedSetValue set -> set.score(member);
      case SetValue set -> set.contains(member) ? 1 : Double.NaN;
      case null, default -> Double.NaN;
    };
  }

  void forEach(SortedSetValue.Visitor visitor) {
    if (value instanceof SortedSetValue set) {
      set.forEach(visitor);
    } else if (value instanceof SetValue set) {
      set.forEach(member -> visitor.visit(member, 1));
    }
  }

  /** Visits about {@code count} members from a cursor. Returns the next cursor, or 0 at the end. */
  long scan(long cursor, long count, SortedSetValue.Visitor visitor) {
    return switch (value) {
      case SortedSetValue set -> set.scan(cursor, count, visitor);
      case SetValue set -> set.scan(cursor, count, member -> visitor.visit(member, 1));
      case null, default -> 0;
    };
  }

  double weighted(double score) {
    double weighted = weight * score;
    return Double.isNaN(weighted) ? 0 : weighted; // NaN from zero times infinity
  }

  /** The steps for {@link #score}, excluding hashing the member. */
  long lookupSteps() {
    return value instanceof SortedSetValue set
        ? SortedSetCosts.lookupSteps(set)
        : Math.min(1 + size(), SortedSetCosts.LOOKUP_STEPS);
  }

  /** The steps for hashing each of its members once, estimated from its size in memory. */
  long hashSteps() {
    return value == null ? 0 : value.footprint() / (2 * SortedSetCosts.HASHED_BYTES_PER_STEP);
  }
}
