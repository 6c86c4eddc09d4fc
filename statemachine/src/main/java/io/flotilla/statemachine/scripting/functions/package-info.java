/**
 * Libraries of functions, as FUNCTION LOAD takes them, and the flags that they share with scripts.
 */
@NullMarked
package io.flotilla.statemachine.scripting.functions;

import org.jspecify.annotations.NullMarked;
