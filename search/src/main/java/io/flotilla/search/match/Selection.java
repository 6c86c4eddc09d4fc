package io.flotilla.search.match;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A parsed query.
 *
 * @param nearest if present, keeps only the nearest of the clause's matches
 * @param distances the properties that the query adds to each result, by name
 */
public record Selection(
    Clause clause, @Nullable Nearest nearest, Map<String, VectorTarget> distances) {
  /**
   * A KNN clause.
   *
   * @param candidates the size of the queue for searching a graph
   */
  public record Nearest(VectorTarget target, int count, int candidates) {}

  /** Selects all matches of a clause. */
  public static Selection of(Clause clause) {
    return new Selection(clause, null, Map.of());
  }
}
