/** Expiration times, and the index that finds expired items. */
@NullMarked
package io.flotilla.statemachine.expiry;

import org.jspecify.annotations.NullMarked;
