/** EVAL and related commands. They reach the script engine through the command context. */
@NullMarked
package io.flotilla.statemachine.commands.scripts;

import org.jspecify.annotations.NullMarked;
