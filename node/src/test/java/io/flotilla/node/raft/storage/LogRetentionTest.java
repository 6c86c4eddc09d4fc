package io.flotilla.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.storage.LogRetention.LastIndex;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class LogRetentionTest {
  @Test
  void logIsRetainedForTheSlowestFollowerWithinTheLimit(@TempDir Path log) throws IOException {
    for (int first = 0; first < 50; first += 10) {
      Files.write(log.resolve("log_" + first + "-" + (first + 9)), new byte[100]);
    }
    assertThat(LogRetention.purgeLimit(log, 49, LongStream.empty(), 100)).isEqualTo(49);
    assertThat(LogRetention.purgeLimit(log, 49, LongStream.of(60), 100)).isEqualTo(49);
    assertThat(LogRetention.purgeLimit(log, 49, LongStream.of(19), 100)).isEqualTo(49);
    assertThat(LogRetention.purgeLimit(log, 49, LongStream.of(45, 25, 5), 100)).isEqualTo(24);
  }

  @Test
  void laggingFollowerGetsTheLogIfItIsNoLargerThanTheSnapshot(@TempDir Path log)
      throws IOException {
    for (int first = 0; first < 50; first += 10) {
      Files.write(log.resolve("log_" + first + "-" + (first + 9)), new byte[100]);
    }
    Files.write(log.resolve("log_inprogress_50"), new byte[100]);
    assertThat(limitFor(log, new LastIndex(55, 55))).isEqualTo(49);
    assertThat(limitFor(log, new LastIndex(35, 35), new LastIndex(45, 45))).isEqualTo(34);
    assertThat(limitFor(log, new LastIndex(29, 29), new LastIndex(45, 45))).isEqualTo(44);
    assertThat(limitFor(log, new LastIndex(-1, 45))).as("silent since an election").isEqualTo(29);
    assertThat(limitFor(log, new LastIndex(-1, 29))).isEqualTo(49);
  }

  @Test
  void laggingFollowerGetsNoMoreEntriesThanTheLimit(@TempDir Path log) throws IOException {
    Files.write(log.resolve("log_0-49"), new byte[100]);
    List<LastIndex> known = List.of(new LastIndex(35, 35));
    assertThat(LogRetention.purgeLimitForLagging(log, 49, known, 399, 15)).isEqualTo(34);
    assertThat(LogRetention.purgeLimitForLagging(log, 49, known, 399, 14)).isEqualTo(49);
    List<LastIndex> silent = List.of(new LastIndex(-1, 45));
    assertThat(LogRetention.purgeLimitForLagging(log, 49, silent, 399, 14)).isEqualTo(35);
  }

  @Test
  void groupsShareOneBudgetOfEntries() {
    GroupId first = new GroupId(new UUID(0, 1));
    GroupId second = new GroupId(new UUID(0, 2));
    Set<GroupId> groups = new HashSet<>(List.of(first, second));
    RetentionBudget budget =
        new RetentionBudget(100L * RetentionBudget.HEAP_BYTES_PER_ENTRY, groups);
    assertThat(budget.maxLaggingEntries()).isEqualTo(25);
    assertThat(budget.reserve(first, 1000, 899)).isEqualTo(1000);
    assertThat(budget.reserve(first, 1000, 930, 990)).isEqualTo(930);
    assertThat(budget.reserve(first, 1010, 930)).as("replaces its own").isEqualTo(930);
    assertThat(budget.reserve(second, 500, 479, 480)).isEqualTo(480);

    budget.release(first);
    assertThat(budget.reserve(second, 500, 400)).isEqualTo(400);
    groups.remove(second);
    assertThat(budget.reserve(first, 1000, 900)).isEqualTo(900);
  }

  private static long limitFor(Path log, LastIndex... followers) {
    return LogRetention.purgeLimitForLagging(log, 49, List.of(followers), 399, 1000);
  }
}
