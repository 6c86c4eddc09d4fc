/**
 * A client that routes commands by slot and classifies their outcomes. The test sources add a load
 * generator that records every acknowledged write, and the check that none is lost.
 */
@NullMarked
package io.flotilla.chaos.ledger;

import org.jspecify.annotations.NullMarked;
