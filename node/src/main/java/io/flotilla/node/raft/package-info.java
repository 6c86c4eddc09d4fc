/**
 * Implements the interfaces of {@link io.flotilla.node.consensus} on Apache Ratis: the server
 * ({@code RaftHost}), its replicas, membership changes and elections.
 *
 * <p>A replica's files are managed in {@code raft.storage}, and its messages are sent by {@code
 * raft.transport}; neither depends on this package. Only these three packages depend on {@code
 * org.apache.ratis}.
 */
@NullMarked
package io.flotilla.node.raft;

import org.jspecify.annotations.NullMarked;
