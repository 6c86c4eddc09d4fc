/**
 * Command framework: command definitions, argument parsing, and the contexts that commands run in.
 */
@NullMarked
package io.flotilla.statemachine.command;

import org.jspecify.annotations.NullMarked;
