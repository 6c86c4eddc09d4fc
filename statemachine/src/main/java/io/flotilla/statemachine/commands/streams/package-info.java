/** The stream commands, including those for consumer groups. */
@NullMarked
package io.flotilla.statemachine.commands.streams;

import org.jspecify.annotations.NullMarked;
