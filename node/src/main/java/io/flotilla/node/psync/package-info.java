/**
 * The replication streams of Redis replicas (docs/decisions/0050-redis-replicas.md).
 *
 * <pre>
 *   every replica of a shard            the node that received PSYNC
 *   ChangeRecorder ─▶ ChangeLogs ─▶ ShardReaders ─▶ ChangeMerger ─▶ Backlog ─▶ ReplicaLink ─▶ socket
 *                         ▲──── lease ── ShardSources
 * </pre>
 *
 * <p>Nothing on the left waits for anything on the right. All work is done on virtual threads.
 */
@NullMarked
package io.flotilla.node.psync;

import org.jspecify.annotations.NullMarked;
