/**
 * Runs requests whose keys are on several shards: locks the keys, evaluates the request on copies,
 * and commits the writes that it made. It is blocking code without a clock, threads or I/O, which
 * reaches the cluster through {@link io.flotilla.statemachine.coordinator.Shards}.
 *
 * <p>Reading order: {@code Routing}, {@code Coordinator}, {@code Attempt}, {@code Execution},
 * {@code Rewrites}.
 */
@NullMarked
package io.flotilla.statemachine.coordinator;

import org.jspecify.annotations.NullMarked;
