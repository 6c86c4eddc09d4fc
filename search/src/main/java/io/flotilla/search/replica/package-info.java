/**
 * Keeps the indexes of one replica equal to its keyspace, and provides linearizable views of them.
 *
 * <pre>
 *   shard loop:  write ─► PendingChanges ─► Capture, admitting ViewRequests
 *   indexer:                                  └─► IndexUpdater ─► LuceneIndex ─► IndexView
 * </pre>
 *
 * <p>Start with {@link io.flotilla.search.replica.ShardIndexer} and {@link
 * io.flotilla.search.replica.IndexScheduler}. The package has no thread or clock of its own, so a
 * simulation can choose every interleaving.
 */
@NullMarked
package io.flotilla.search.replica;

import org.jspecify.annotations.NullMarked;
