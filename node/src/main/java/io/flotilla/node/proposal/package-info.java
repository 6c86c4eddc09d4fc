/**
 * Gathers a shard's commands into log entries, matches replies to askers, and answers linearizable
 * reads; owns the {@link io.flotilla.node.proposal.ShardLog} port that {@code node.raft}
 * implements.
 *
 * <pre>
 *   connections ─► strand ─► batcher ─┬─ writes ─► proposer ─► log ══► apply ─► replies ─► batcher ─► connections
 *                                     └─ reads ──► rounds ───────────► reader ─► replies ─┘
 * </pre>
 *
 * <p>Read in this order: {@code Request} and {@code Failure}, what is asked and how it may end;
 * {@code ShardStrand}, one connection's order; {@code LoopBatcher}, which gathers for the
 * connections of one thread; {@code ShardProposer} for writes; {@code ReadRounds} and {@code
 * ShardReader} for reads; last {@code ShardReplica}, which holds them together.
 */
@NullMarked
package io.flotilla.node.proposal;

import org.jspecify.annotations.NullMarked;
