package io.flotilla.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.raft.storage.LogRetention.LastIndex;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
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

  private static long limitFor(Path log, LastIndex... followers) {
    return LogRetention.purgeLimitForLagging(log, 49, List.of(followers), 399);
  }
}
