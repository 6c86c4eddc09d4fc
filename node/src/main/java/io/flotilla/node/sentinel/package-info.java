/**
 * Redis Sentinel's protocol, which tells clients one node's plain port as the address of the
 * master.
 *
 * <p>Every node's plain port serves every command, so the master is only a name for the node that
 * clients should use. Clients drop their connections when it changes. It therefore does not follow
 * Raft's leaders, and a stale answer is safe.
 *
 * <p>{@link io.flotilla.node.sentinel.MasterMonitor} chooses the master and publishes a {@link
 * io.flotilla.node.sentinel.SentinelView}, from which {@link io.flotilla.node.sentinel.Sentinel}
 * answers its clients.
 */
@NullMarked
package io.flotilla.node.sentinel;

import org.jspecify.annotations.NullMarked;
