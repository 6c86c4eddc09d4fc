/**
 * Batches a shard's commands into log entries, matches replies to requests, and serves linearizable
 * reads. Reaches Raft only through {@link io.flotilla.node.consensus.ShardLog}, and the rest of the
 * node through the interfaces in {@code shard.hooks}.
 *
 * <pre>
 *   connections ─► strand ─► batcher ─┬─ writes ─► proposer ─► log ══► apply ─► replies ─► batcher ─► connections
 *                                     └─ reads ──► rounds ───────────► reader ─► replies ─┘
 * </pre>
 *
 * <p>Reading order: {@code Request} and {@code consensus.Failure} for requests and their outcomes;
 * {@code ShardStrand} for per-connection ordering; {@code LoopBatcher}, which batches the requests
 * of one event loop; {@code ShardProposer} for writes; {@code ReadIndexCoordinator} and {@code
 * ShardReader} for reads; finally {@code ShardReplica}, which ties them together.
 */
@NullMarked
package io.flotilla.node.shard;

import org.jspecify.annotations.NullMarked;
