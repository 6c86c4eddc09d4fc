/**
 * Leases, with which a replica serves linearizable reads without a round trip
 * (docs/decisions/0045-local-reads.md). {@code ShardLeases} holds the protocol of one replica;
 * {@code node.shard} executes the reads, and {@code node.peer} carries the messages.
 */
@NullMarked
package io.flotilla.node.shard.lease;

import org.jspecify.annotations.NullMarked;
