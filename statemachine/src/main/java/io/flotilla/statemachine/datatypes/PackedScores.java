package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.Doubles;
import org.jspecify.annotations.Nullable;

/** Converts the elements of a sorted set's listpack to the leaf of a small sorted set. */
final class PackedScores {
  private PackedScores() {}

  /**
   * Converts alternating members and scores. Returns null unless they are certainly distinct
   * members with valid scores, in ascending order.
   */
  static @Nullable Leaf leafOf(PackedElements pairs) {
    if (!pairs.hasDistinctKeys()) {
      return null;
    }
    byte[] array = pairs.array();
    ByteSink records = new ByteSink(pairs.end());
    double previousScore = Double.NaN; // no score is less than or equal to this
    int previous = 0;
    for (int at = 0; at < pairs.end(); ) {
      int scoreAt = pairs.next(at);
      double score =
          pairs.isInteger(scoreAt)
              ? (double) pairs.integer(scoreAt)
              : Doubles.parseRangeBound(PackedElement.bytes(array, scoreAt));
      if (Double.isNaN(score)
          || score < previousScore
          || (score == previousScore
              && PackedElement.compare(array, previous, PackedElement.bytes(array, at)) > 0)) {
        return null;
      }
      byte[] packedScore = PackedElement.ofScore(score + 0.0); // −0 becomes 0
      records.raw(array, at, scoreAt - at).raw(packedScore, 0, packedScore.length);
      previousScore = score;
      previous = at;
      at = pairs.next(scoreAt);
    }
    return Leaf.of(records.toByteArray(), pairs.count() / 2);
  }
}
