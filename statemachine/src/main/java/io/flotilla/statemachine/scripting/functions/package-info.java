/** Function libraries as loaded by FUNCTION LOAD, and the flags that they share with scripts. */
@NullMarked
package io.flotilla.statemachine.scripting.functions;

import org.jspecify.annotations.NullMarked;
