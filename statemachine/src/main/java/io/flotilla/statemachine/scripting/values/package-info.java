/** Lua values (strings, tables, functions), number conversion, and the execution budget. */
@NullMarked
package io.flotilla.statemachine.scripting.values;

import org.jspecify.annotations.NullMarked;
