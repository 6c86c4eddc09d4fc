/**
 * Chooses a consistent state among the archived logs of several shards, in which every transaction
 * and every slot move is whole. It has no clock and no I/O.
 *
 * <p>Reading order: {@code CutFinder}, {@code SlotSources}.
 */
@NullMarked
package io.flotilla.statemachine.archive;

import org.jspecify.annotations.NullMarked;
