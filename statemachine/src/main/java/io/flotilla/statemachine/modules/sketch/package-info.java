/** The tables, encodings and command helpers that the probabilistic types share. */
@NullMarked
package io.flotilla.statemachine.modules.sketch;

import org.jspecify.annotations.NullMarked;
