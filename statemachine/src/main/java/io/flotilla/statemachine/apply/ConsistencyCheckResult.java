package io.flotilla.statemachine.apply;

/**
 * Local result of a CHECK entry: the digest of this replica's state after exactly that entry.
 *
 * @param checkId the ID from the entry
 * @param index the entry's log index
 * @param digest 32 hexadecimal digits, equal on replicas whose states are equal; empty if canceled
 * @param keys the number of keys digested
 */
public record ConsistencyCheckResult(long checkId, long index, String digest, long keys) {
  /** The result of a check that ended without a digest. */
  public static ConsistencyCheckResult canceled(long checkId) {
    return new ConsistencyCheckResult(checkId, 0, "", 0);
  }

  public boolean isCanceled() {
    return digest.isEmpty();
  }
}
