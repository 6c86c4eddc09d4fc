package io.flotilla.node.migration;

import io.flotilla.statemachine.apply.SlotMoves;
import java.time.Duration;
import java.util.function.Function;

/** The source replica of a {@link SlotMover}, and its clock. */
interface MoveSource {
  boolean isLeading();

  /** Reads from the state machine on its shard loop. */
  <T> T read(Function<SlotMoves, T> reader);

  /** Runs a cut-over once no backup has paused slot migration. */
  void cutOver(Runnable steps);

  long nowMillis();

  /** Sleeps for the given time. */
  void sleep(Duration time);
}
