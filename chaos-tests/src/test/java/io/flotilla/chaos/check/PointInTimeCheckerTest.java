package io.flotilla.chaos.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.history.Operation;
import java.util.BitSet;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The backup checker accepts exactly the valid point-in-time snapshots. */
final class PointInTimeCheckerTest {
  /** Writes around a backup that is requested at 10 and completes at 50. */
  private static final List<Operation<Integer, Long>> WRITES =
      List.of(
          Operation.ok(1, 0, 5, 1, 1L),
          Operation.ok(1, 20, 25, 2, 1L),
          Operation.ok(2, 22, 28, 3, 1L),
          Operation.ok(1, 30, 35, 4, 1L),
          Operation.info(3, 2, 5, "TIMEOUT"),
          Operation.fail(4, 2, 3, 6, "MOVED"),
          Operation.ok(1, 60, 65, 7, 1L));

  private static List<String> checkBackupWith(int... numbers) {
    BitSet included = new BitSet();
    IntStream.of(numbers).forEach(included::set);
    return PointInTimeChecker.check(WRITES, new PointInTimeChecker.Backup(10, 50, included));
  }

  @Test
  void concurrentAndIndeterminateWritesAreOptional() {
    assertThat(checkBackupWith(1)).isEmpty();
    assertThat(checkBackupWith(1, 2)).isEmpty();
    assertThat(checkBackupWith(1, 3)).isEmpty();
    assertThat(checkBackupWith(1, 2, 3, 4, 5)).isEmpty();
  }

  @Test
  void writeAcknowledgedBeforeRequestIsRequired() {
    assertThat(checkBackupWith())
        .containsExactly("is missing write 1, acknowledged before the backup was requested");
  }

  @Test
  void includedWriteRequiresEarlierWritesOfAllClients() {
    assertThat(checkBackupWith(1, 2, 4))
        .containsExactly("is missing write 3, acknowledged before included write 4 was invoked");
  }

  @Test
  void failedAndFutureWritesAreViolations() {
    assertThat(checkBackupWith(1, 6, 7, 8))
        .containsExactly(
            "contains write 6, which failed",
            "contains write 7, which had not been invoked",
            "contains write 8, which had not been invoked");
  }
}
