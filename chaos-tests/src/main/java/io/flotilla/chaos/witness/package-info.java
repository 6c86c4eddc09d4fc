/**
 * An independent second check: reads the committed log from the nodes' files and compares it with
 * what clients observed.
 */
@NullMarked
package io.flotilla.chaos.witness;

import org.jspecify.annotations.NullMarked;
