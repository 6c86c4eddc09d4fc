/**
 * The Lua virtual machine: dispatch loop, stacks, coroutines, and the API for libraries ({@link
 * io.flotilla.statemachine.scripting.interpreter.Library}).
 */
@NullMarked
package io.flotilla.statemachine.scripting.interpreter;

import org.jspecify.annotations.NullMarked;
