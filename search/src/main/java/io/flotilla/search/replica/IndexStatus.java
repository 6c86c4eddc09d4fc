package io.flotilla.search.replica;

import io.flotilla.search.index.IndexStats;

/**
 * The condition of one replica's index.
 *
 * @param progress the completed fraction of its reconciliation; 1 if there is none
 * @param isRestoring whether it has not been reconciled since it opened or all keys were replaced
 * @param error the cause of a failure that it has not recovered from; empty if there is none
 */
public record IndexStatus(
    IndexStats stats,
    double progress,
    boolean isRestoring,
    int pendingKeys,
    long rebuilds,
    String error) {
  /** The status of an index that has not been opened yet. */
  public static final IndexStatus CLOSED =
      new IndexStatus(new IndexStats(0, 0, 0), 0, true, 0, 0, "");
}
