/**
 * Nodes, shards and replicas that come and go (docs/scaling.md). {@code Planner} turns a wish into
 * steps, which the metadata group keeps; the leader of the group that a step concerns takes it
 * ({@code StepTaker}), and each node makes and removes its own replicas ({@code ReplicaKeeper}).
 */
@NullMarked
package io.flotilla.node.placement;

import org.jspecify.annotations.NullMarked;
