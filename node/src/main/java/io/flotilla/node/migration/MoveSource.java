package io.flotilla.node.migration;

import io.flotilla.statemachine.apply.SlotMoves;
import java.time.Duration;
import java.util.function.Function;

/** The replica whose slots a {@link SlotMover} gives away, and the time that passes for it. */
interface MoveSource {
  boolean isLeading();

  /** Looks at the machine on its loop. */
  <T> T look(Function<SlotMoves, T> look);

  /** Runs a cut-over once nobody wants the slots to keep still. */
  void cutOver(Runnable steps);

  long nowMillis();

  /** Lets so much time pass. */
  void rest(Duration time);
}
