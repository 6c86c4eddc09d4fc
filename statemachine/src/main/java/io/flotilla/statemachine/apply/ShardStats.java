package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.keyspace.KeyspaceStats;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A replica's statistics at one point in time.
 *
 * @param changesSinceSnapshot the number of key changes since its last snapshot
 * @param expiredKeys the number of keys expired since it started or its counts were reset
 * @param evictedKeys the number of keys evicted in the same period
 * @param keyspaceHits the number of successful key lookups by the reads it served in that period
 * @param keyspaceMisses the number of failed lookups
 * @param clockMillis its replicated clock
 * @param databases the sizes of its databases that have keys, by number
 * @param expirations null if a node of an earlier release reported the counts
 */
public record ShardStats(
    long changesSinceSnapshot,
    long expiredKeys,
    long evictedKeys,
    long keyspaceHits,
    long keyspaceMisses,
    long clockMillis,
    List<DatabaseSize> databases,
    KeyspaceStats.@Nullable Expirations expirations) {
  public static final ShardStats NONE =
      new ShardStats(0, 0, 0, 0, 0, 0, List.of(), KeyspaceStats.Expirations.NONE);

  /** Returns a copy with these databases. */
  public ShardStats with(List<DatabaseSize> sizes) {
    return new ShardStats(
        changesSinceSnapshot,
        expiredKeys,
        evictedKeys,
        keyspaceHits,
        keyspaceMisses,
        clockMillis,
        sizes,
        expirations);
  }
}
