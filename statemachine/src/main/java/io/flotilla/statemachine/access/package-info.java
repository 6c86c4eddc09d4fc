/** Redis's access rules, from their words to a decision: the same on a node and within a script. */
@NullMarked
package io.flotilla.statemachine.access;

import org.jspecify.annotations.NullMarked;
