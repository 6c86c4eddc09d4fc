/**
 * Assembles a node from the other packages, and starts and stops its components in the required
 * order.
 *
 * <p>Reading order: {@code RunningNode}, which builds the components, opens the ports and joins the
 * cluster; {@code NodeRuntimeState} and {@code ClusterMember} for the state that changes on the
 * way; {@code ClientServer} and {@code PeerLinks} for connections; {@code PeriodicTasks} for
 * background work. The other {@code Running*} classes implement the interfaces through which lower
 * packages use the node, such as the subjects of {@link io.flotilla.node.rpc.LocalNode}. The {@code
 * *Meters} classes register the metrics.
 */
@NullMarked
package io.flotilla.node.server;

import org.jspecify.annotations.NullMarked;
