/** Runs the costliest cases of every command on state machines, and counts what they use. */
@NullMarked
package io.flotilla.statemachine.amplification;

import org.jspecify.annotations.NullMarked;
