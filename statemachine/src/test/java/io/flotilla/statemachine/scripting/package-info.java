/** Tests of the Lua engine, standalone and against a real Redis. */
@NullMarked
package io.flotilla.statemachine.scripting;

import org.jspecify.annotations.NullMarked;
