/**
 * Deterministic simulation of the shard state machine on a model of a replicated log: thousands of
 * seeded histories without threads.
 */
@NullMarked
package io.flotilla.statemachine.simulation;

import org.jspecify.annotations.NullMarked;
