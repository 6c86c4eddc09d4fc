/** The list commands. */
@NullMarked
package io.flotilla.statemachine.commands.lists;

import org.jspecify.annotations.NullMarked;
