package io.flotilla.search.replica;

import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.keyspace.Databases;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Removes expired keys and fields from a view before the sweep removes them from the keyspace. As
 * for any read, the replicated clock must pass an expiration time first, so that a later leader
 * with a slower clock cannot bring the key back.
 */
final class Expirations {
  /** With more expired keys than this, a search waits for the sweep. */
  private static final int MAX_DUE_KEYS = 8192;

  private final IndexDefinition definition;
  private final IndexerHost host;

  /** No indexed value expires earlier, so an index without TTLs ignores those of other keys. */
  private long firstDueMillis = Long.MAX_VALUE;

  private long tooManyAtIndex = -1;
  private CompletableFuture<?> clockEntry = CompletableFuture.completedFuture(true);

  Expirations(IndexDefinition definition, IndexerHost host) {
    this.definition = definition;
    this.host = host;
  }

  /** Must be called for each capture. */
  void record(Capture capture) {
    firstDueMillis = Math.min(firstDueMillis, capture.firstDueMillis());
  }

  /**
   * Adds the expired keys to a capture. Called on the shard loop.
   *
   * @param wantedMillis the latest time of the waiting searches
   * @return the latest time of a search that the capture can serve; negative if it serves none
   */
  long addDueKeys(ShardStateMachine machine, Capture capture, long wantedMillis) {
    long replicatedMillis = machine.replicatedTimeMillis();
    long millis = Math.max(replicatedMillis, wantedMillis);
    if (firstDueMillis > millis) {
      return millis;
    }
    if (machine.appliedIndex() == tooManyAtIndex) {
      return -1;
    }
    List<byte[]> due = machine.storedValues().due(millis, MAX_DUE_KEYS);
    if (due.size() >= MAX_DUE_KEYS) {
      tooManyAtIndex = machine.appliedIndex();
      return -1;
    }
    List<byte[]> covered = due.stream().filter(definition::covers).toList();
    if (covered.isEmpty()) {
      return millis;
    }
    if (millis > replicatedMillis && clockEntry.isDone()) {
      clockEntry = host.advanceClock(millis);
    }
    for (byte[] key : covered) {
      // A transaction runs at the time of its lock, so it may still extend the TTL.
      if (capture.isFull() || machine.locks().isLocked(new DatabaseKey(Databases.FIRST, key))) {
        return -1;
      }
      capture.add(key);
    }
    return replicatedMillis;
  }
}
