/**
 * Generates, for every command, the requests that cost a server most for their size. The state
 * machine's tests and the tests of node processes run the same cases at different scales.
 *
 * <p>Commands are lists of Latin-1 strings, one char for each byte. All keys are in one slot.
 */
@NullMarked
package io.flotilla.testing.amplification;

import org.jspecify.annotations.NullMarked;
