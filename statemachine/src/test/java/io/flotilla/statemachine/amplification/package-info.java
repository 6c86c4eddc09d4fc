/**
 * Runs the most expensive cases of every command on state machines and measures their resource
 * usage.
 */
@NullMarked
package io.flotilla.statemachine.amplification;

import org.jspecify.annotations.NullMarked;
