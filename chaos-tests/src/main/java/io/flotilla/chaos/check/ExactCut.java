package io.flotilla.chaos.check;

import io.flotilla.chaos.history.Ending;
import io.flotilla.chaos.history.Operation;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/**
 * Whether a copy of the data, as a backup is, shows one moment on all shards.
 *
 * <p>Each write has a number, and is never undone. The moment of the copy lies behind the call for
 * it, and behind the beginning of each write that it has. So whatever was acknowledged before the
 * latest of those is in it, by whichever client and on whichever shard.
 */
public final class ExactCut {
  private ExactCut() {}

  /**
   * A copy, on the clock of the history.
   *
   * @param writes the numbers of those that it has
   */
  public record Copy(long askedNanos, long wholeNanos, BitSet writes) {}

  /** All that is wrong with the copy. */
  public static List<String> check(List<? extends Operation<Integer, ?>> writes, Copy copy) {
    List<String> violations = new ArrayList<>();
    BitSet unexplained = (BitSet) copy.writes().clone();
    long momentNanos = copy.askedNanos();
    String moment = "it was asked for";
    for (Operation<Integer, ?> write : writes) {
      if (!copy.writes().get(write.action()) || write.invokedNanos() > copy.wholeNanos()) {
        continue;
      }
      unexplained.clear(write.action());
      if (write.ending() instanceof Ending.Fail<?>) {
        violations.add("has write " + write.action() + ", which was said not to be done");
      } else if (write.invokedNanos() > momentNanos) {
        momentNanos = write.invokedNanos();
        moment = "write " + write.action() + " began, which it has";
      }
    }
    unexplained.stream()
        .forEach(number -> violations.add("has write " + number + ", which nobody had made"));
    for (Operation<Integer, ?> write : writes) {
      if (write.ending() instanceof Ending.Ok<?>
          && write.endedNanos() < momentNanos
          && !copy.writes().get(write.action())) {
        violations.add("lacks write " + write.action() + ", acknowledged before " + moment);
      }
    }
    return violations;
  }
}
