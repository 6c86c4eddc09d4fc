/** The JSON data type and its commands. */
@NullMarked
package io.flotilla.statemachine.modules.json;

import org.jspecify.annotations.NullMarked;
