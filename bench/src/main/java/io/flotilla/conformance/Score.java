package io.flotilla.conformance;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Per-file count of the tests that pass on real Redis and also pass here. Every other test is
 * either excluded for a reason given in the skip list, or failed. Passing, excluded and failed add
 * up to the total.
 */
record Score(SortedMap<String, Row> rows) {
  /**
   * Counts for one file.
   *
   * @param total the number of its tests that pass on real Redis
   * @param passing how many of those pass here
   * @param exclusions how many are excluded, by reason
   */
  record Row(int total, int passing, SortedMap<String, Integer> exclusions) {
    Row {
      exclusions = Collections.unmodifiableSortedMap(new TreeMap<>(exclusions));
      if (total < passing + sum(exclusions)) {
        throw new ConformanceException(
            "counts exceed the total: "
                + passing
                + " passing and "
                + exclusions
                + " excluded, out of "
                + total);
      }
    }

    int excludedCount() {
      return sum(exclusions);
    }

    int failed() {
      return total - passing - excludedCount();
    }

    private static int sum(SortedMap<String, Integer> counts) {
      return counts.values().stream().mapToInt(Integer::intValue).sum();
    }
  }

  Score {
    rows = Collections.unmodifiableSortedMap(new TreeMap<>(rows));
  }

  int total() {
    return rows.values().stream().mapToInt(Row::total).sum();
  }

  int passing() {
    return rows.values().stream().mapToInt(Row::passing).sum();
  }

  int failed() {
    return rows.values().stream().mapToInt(Row::failed).sum();
  }

  /** Returns the number of excluded tests by reason. */
  SortedMap<String, Integer> exclusions() {
    SortedMap<String, Integer> exclusions = new TreeMap<>();
    for (Row row : rows.values()) {
      row.exclusions().forEach((reason, count) -> exclusions.merge(reason, count, Integer::sum));
    }
    return exclusions;
  }

  /** Returns this score updated with the rows of a newer one. */
  Score with(Score newer) {
    SortedMap<String, Row> all = new TreeMap<>(rows);
    all.putAll(newer.rows);
    return new Score(all);
  }
}
