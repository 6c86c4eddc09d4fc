/**
 * Differential fuzzer: runs random commands from all command groups against the bare state machine
 * and a real Redis, and minimizes any difference.
 */
@NullMarked
package io.flotilla.statemachine.fuzz;

import org.jspecify.annotations.NullMarked;
