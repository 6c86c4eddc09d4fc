/**
 * Runs the state machine module's coordinator and resolver on a node, for requests across shards.
 *
 * <pre>
 *   ForwardingStrand ─► NodeCoordinator ─► Coordinator ─► ForwardedShards ─► StepRun ─► leaders
 *   led shards ───────► ResolverTask ────► Resolver ────► ForwardedShards
 * </pre>
 *
 * <p>Each request and each resolution blocks a thread of its own. Timers run on the home loop.
 */
@NullMarked
package io.flotilla.node.transactions;

import org.jspecify.annotations.NullMarked;
