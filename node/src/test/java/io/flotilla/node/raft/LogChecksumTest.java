package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Random;
import java.util.zip.CRC32C;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.PureJavaCrc32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Ratis's log uses the JDK's CRC-32C and our file I/O (decision 0015). Both checksums must agree,
 * or the logs of earlier releases could not be read.
 */
class LogChecksumTest {
  private static final String LOG = "/org/apache/ratis/server/raftlog/segmented/";

  @ParameterizedTest
  @CsvSource({
    "SegmentedRaftLogOutputStream, java/util/zip/CRC32C",
    "SegmentedRaftLogReader, java/util/zip/CRC32C",
    "SegmentedRaftLogOutputStream, SegmentFileIo",
    "BufferedWriteChannel, SegmentFileIo"
  })
  void logClassesArePatched(String name, String reference) throws IOException {
    try (InputStream code = RaftLog.class.getResourceAsStream(LOG + name + ".class")) {
      assertThat(code).isNotNull();
      assertThat(new String(code.readAllBytes(), StandardCharsets.ISO_8859_1))
          .contains(reference)
          .doesNotContain("PureJavaCrc32C");
    }
  }

  @Test
  void jdkAndRatisChecksumsMatch() {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    for (int i = 0; i < 2_000; i++) {
      byte[] bytes = new byte[random.nextInt(300)];
      random.nextBytes(bytes);
      int from = random.nextInt(bytes.length + 1);
      int length = random.nextInt(bytes.length - from + 1);
      ByteBuffer direct = ByteBuffer.allocateDirect(length).put(bytes, from, length).flip();

      PureJavaCrc32C ratis = new PureJavaCrc32C();
      ratis.update(bytes, from, length);
      CRC32C jdk = new CRC32C();
      jdk.update(direct);

      assertThat(jdk.getValue())
          .as("seed %d, bytes %s, from %d, length %d", seed, Arrays.toString(bytes), from, length)
          .isEqualTo(ratis.getValue());
    }
  }
}
