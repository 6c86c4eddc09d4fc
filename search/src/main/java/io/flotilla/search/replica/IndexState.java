package io.flotilla.search.replica;

import io.flotilla.search.index.IndexStats;

/**
 * The lifecycle of a {@link ReplicaIndex}. Whether its files are open is independent of it.
 *
 * <pre>
 *   Building ─► Ready      all slots are reconciled
 *   Ready    ─► Building   all keys are replaced
 *   Failed   ─► Building   the backoff has passed
 *   Building, Ready ─► Failed
 *   any      ─► Closed     the index is dropped, or its replica closes
 * </pre>
 */
sealed interface IndexState {
  IndexStats EMPTY = IndexStatus.CLOSED.stats();

  /**
   * All slots are being compared with the keyspace, and searches wait.
   *
   * @param error the cause of the failure that this build repairs; empty if there is none
   */
  record Building(IndexStats stats, double progress, String error) implements IndexState {}

  /**
   * The index follows the keyspace.
   *
   * @param progress the completed fraction of a reconciliation of some slots; 1 if there is none
   */
  record Ready(IndexStats stats, double progress) implements IndexState {}

  /** The files are deleted, and searches fail. */
  record Failed(String error, long retryAtNanos) implements IndexState {}

  /** The final state. */
  record Closed() implements IndexState {}

  default IndexStatus status(int pendingKeys, long rebuilds) {
    return switch (this) {
      case Building(IndexStats stats, double progress, String error) ->
          new IndexStatus(stats, progress, true, pendingKeys, rebuilds, error);
      case Ready(IndexStats stats, double progress) ->
          new IndexStatus(stats, progress, false, pendingKeys, rebuilds, "");
      case Failed failed -> new IndexStatus(EMPTY, 0, true, pendingKeys, rebuilds, failed.error);
      case Closed closed -> IndexStatus.CLOSED;
    };
  }
}
