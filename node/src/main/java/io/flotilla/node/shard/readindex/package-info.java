/**
 * The ReadIndex protocol, which makes reads linearizable without a log entry
 * (docs/internals/replication.md#reads), and the reports of how far replicas have applied their
 * logs. {@code ReadIndexRounds} holds the protocol; {@code node.shard} drives it, and {@code
 * node.peer} carries its messages.
 */
@NullMarked
package io.flotilla.node.shard.readindex;

import org.jspecify.annotations.NullMarked;
