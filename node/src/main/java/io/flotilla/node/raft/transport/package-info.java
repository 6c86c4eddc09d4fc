/**
 * Carries Raft messages between replicas, over Flotilla's own connections ({@code LinkedTransport})
 * or Ratis's gRPC transport ({@code RatisGrpc}). {@code LinkedAppender} is the leader's side of
 * replication, and {@code InboundRpcQueue} is the follower's.
 *
 * <p>Internal to {@code node.raft} and the wiring, except for {@code RaftLinks}, which {@code
 * node.peer} implements.
 */
@NullMarked
package io.flotilla.node.raft.transport;

import org.jspecify.annotations.NullMarked;
