/**
 * The interfaces between a replicated state machine and Raft, free of Ratis types.
 *
 * <p>{@code node.raft} implements {@link io.flotilla.node.consensus.ShardLog}; shards and the
 * metadata group implement {@link io.flotilla.node.consensus.ReplicatedStateMachine}. A {@link
 * io.flotilla.node.consensus.Proposal} carries one entry to the log, and a {@link
 * io.flotilla.node.consensus.Failure} says whether a request that got no reply may have taken
 * effect.
 */
@NullMarked
package io.flotilla.node.consensus;

import org.jspecify.annotations.NullMarked;
