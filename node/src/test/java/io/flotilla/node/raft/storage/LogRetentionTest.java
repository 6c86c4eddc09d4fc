package io.flotilla.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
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
}
