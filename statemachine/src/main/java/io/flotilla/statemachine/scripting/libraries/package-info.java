/** The Lua standard libraries and the libraries that Redis adds. */
@NullMarked
package io.flotilla.statemachine.scripting.libraries;

import org.jspecify.annotations.NullMarked;
