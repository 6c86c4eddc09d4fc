package io.flotilla.chaos.check;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.Operation;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/**
 * Checks that a backup is a consistent point-in-time snapshot across all shards.
 *
 * <p>Each write has a number and is never undone. The snapshot point is later than the backup
 * request and later than the invocation of every write in the backup. So the backup must contain
 * every write acknowledged before the latest of those times, from any client and on any shard.
 */
public final class PointInTimeChecker {
  private PointInTimeChecker() {}

  /**
   * A backup, with times on the history's clock.
   *
   * @param writes the numbers of the writes that it contains
   */
  public record Backup(long requestedNanos, long completedNanos, BitSet writes) {}

  /** Returns all violations found in the backup. */
  public static List<String> check(List<? extends Operation<Integer, ?>> writes, Backup backup) {
    List<String> violations = new ArrayList<>();
    BitSet unexplained = (BitSet) backup.writes().clone();
    long lowerBoundNanos = backup.requestedNanos();
    String lowerBoundEvent = "the backup was requested";
    for (Operation<Integer, ?> write : writes) {
      if (!backup.writes().get(write.action()) || write.invokedNanos() > backup.completedNanos()) {
        continue;
      }
      unexplained.clear(write.action());
      if (write.completion() instanceof Completion.Fail<?>) {
        violations.add("contains write " + write.action() + ", which failed");
      } else if (write.invokedNanos() > lowerBoundNanos) {
        lowerBoundNanos = write.invokedNanos();
        lowerBoundEvent = "included write " + write.action() + " was invoked";
      }
    }
    unexplained.stream()
        .forEach(
            number -> violations.add("contains write " + number + ", which had not been invoked"));
    for (Operation<Integer, ?> write : writes) {
      if (write.completion() instanceof Completion.Ok<?>
          && write.completedNanos() < lowerBoundNanos
          && !backup.writes().get(write.action())) {
        violations.add(
            "is missing write " + write.action() + ", acknowledged before " + lowerBoundEvent);
      }
    }
    return violations;
  }
}
