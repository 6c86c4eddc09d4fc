/** Clients blocked on keys: their identity, serving order and timeouts. */
@NullMarked
package io.flotilla.statemachine.blocking;

import org.jspecify.annotations.NullMarked;
