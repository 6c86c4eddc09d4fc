package io.flotilla.search.document;

import io.flotilla.search.common.Budget;

/**
 * The largest document that a node indexes. Lucene holds all of a document's terms on the heap, so
 * without these limits one valid write could exhaust the heap of every replica.
 */
public record DocumentLimits(int valueBytes, int terms) {
  private static final int MIN_VALUE_BYTES = 1 << 20;
  private static final int MAX_VALUE_BYTES = 64 << 20;
  private static final int VALUE_BYTES_PER_TERM = 64;
  private static final int MAX_TERMS = 500_000;

  /** A few seconds for the paths and the filter of one document. */
  private static final long MAX_STEPS = 200_000_000;

  /** The limits for a node whose indexes share this many bytes. */
  public static DocumentLimits forHeapShare(long heapBytes) {
    int valueBytes = Math.clamp(heapBytes / 2, MIN_VALUE_BYTES, MAX_VALUE_BYTES);
    return new DocumentLimits(valueBytes, Math.min(valueBytes / VALUE_BYTES_PER_TERM, MAX_TERMS));
  }

  /** Lets the fields and the filter together read the largest value three times. */
  Budget newBudget() {
    return Budget.fixed(MAX_STEPS, 3L * valueBytes);
  }
}
