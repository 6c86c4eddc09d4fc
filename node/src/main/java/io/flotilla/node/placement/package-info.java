/**
 * Adds and removes nodes, shards and replicas (docs/scaling.md). {@code TopologyPlanner} turns a
 * request into steps, which the metadata group stores. The leader of the group that a step affects
 * executes it ({@code PlanExecutor}), and each node creates and removes its own replicas ({@code
 * ReplicaReconciler}).
 */
@NullMarked
package io.flotilla.node.placement;

import org.jspecify.annotations.NullMarked;
