/**
 * Differential fuzzers, which minimize any difference from a real Redis. {@code Fuzz} tests the
 * bare state machine, and {@code ClusterFuzz} tests node processes with several clients.
 */
@NullMarked
package io.flotilla.statemachine.fuzz;

import org.jspecify.annotations.NullMarked;
