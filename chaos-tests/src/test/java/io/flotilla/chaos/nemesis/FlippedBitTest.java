package io.flotilla.chaos.nemesis;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class FlippedBitTest {
  private static final byte[] CONTENT = Arrays.copyOf(new byte[] {1, 2, 3, 4}, 4096);

  @TempDir private Path directory = Path.of("");

  private Path segment() {
    return directory.resolve("data/raft/groups/g/current/log_inprogress_0");
  }

  private FlippedBit flip() throws IOException {
    Files.createDirectories(segment().getParent());
    Files.write(segment(), CONTENT);
    return FlippedBit.inAnyFile(directory.resolve("data"), new Random(TestSeed.get()));
  }

  @Test
  void oneUsedBitFlipsAndArchivedSegmentIsRestored() throws IOException {
    FlippedBit bit = flip();
    BitSet changed = BitSet.valueOf(Files.readAllBytes(segment()));
    changed.xor(BitSet.valueOf(CONTENT));
    assertThat(changed.cardinality()).isOne();
    assertThat(changed.nextSetBit(0)).isLessThan(4 * Byte.SIZE);

    Path archived = Files.createLink(directory.resolve("archived"), segment());
    Files.delete(segment());
    bit.release();
    assertThat(archived).hasBinaryContent(CONTENT);
  }

  @Test
  void overwrittenSegmentIsLeftAlone() throws IOException {
    FlippedBit bit = flip();
    byte[] rewritten = {-1, -1, -1, -1};
    Files.write(segment(), rewritten);
    bit.release();
    assertThat(segment()).hasBinaryContent(rewritten);
  }
}
