/** Compiles Lua source to register-based bytecode. */
@NullMarked
package io.flotilla.statemachine.scripting.compiler;

import org.jspecify.annotations.NullMarked;
