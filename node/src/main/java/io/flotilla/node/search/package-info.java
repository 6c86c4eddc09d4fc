/**
 * The {@code FT.*} commands: connects the {@code search} module to sessions, replicas and the
 * metadata (docs/internals/cluster.md#search).
 *
 * <pre>
 *   client's node:  QueryCommands ─► ClusterQuery ══ SearchCalls ══╗
 *   each leader:       IndexerThread ◄─ LocalIndexes ◄─ ShardQuery ◄╝
 * </pre>
 *
 * <p>{@link io.flotilla.node.search.NodeSearch} wires them together. Commands wait on virtual
 * threads; Lucene runs on platform threads, which are never interrupted.
 */
@NullMarked
package io.flotilla.node.search;

import org.jspecify.annotations.NullMarked;
