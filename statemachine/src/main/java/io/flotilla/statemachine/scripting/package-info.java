/**
 * A deterministic Lua 5.1 engine for scripts, with no external dependencies.
 *
 * <p>Packages, lowest layer first:
 *
 * <ul>
 *   <li>{@code values}: strings, tables, number conversion; the step and memory budget.
 *   <li>{@code compiler}: source → syntax tree → register-based bytecode.
 *   <li>{@code interpreter}: the dispatch loop, stacks, coroutines, errors; and {@link
 *       io.flotilla.statemachine.scripting.interpreter.Library}, which explains how to write a
 *       library.
 *   <li>{@code libraries}: one file each for {@code string}, {@code table}, {@code math}, and the
 *       libraries that Redis adds: {@code cjson}, {@code cmsgpack}, {@code struct}, {@code bit},
 *       {@code redis}.
 * </ul>
 *
 * <p>{@link io.flotilla.statemachine.scripting.LuaEngine} is the entry point. It has no knowledge
 * of commands or keys: scripts reach the outside only through {@link
 * io.flotilla.statemachine.scripting.interpreter.Host}.
 */
@NullMarked
package io.flotilla.statemachine.scripting;

import org.jspecify.annotations.NullMarked;
