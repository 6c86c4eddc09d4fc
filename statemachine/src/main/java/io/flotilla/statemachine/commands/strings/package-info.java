/** The string commands, for byte strings and numbers stored as strings. */
@NullMarked
package io.flotilla.statemachine.commands.strings;

import org.jspecify.annotations.NullMarked;
