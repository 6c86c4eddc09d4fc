/** A load generator that records every acknowledged write, and the check that none is lost. */
@NullMarked
package io.flotilla.chaos.ledger;

import org.jspecify.annotations.NullMarked;
