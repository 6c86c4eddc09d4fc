package io.flotilla.chaos.nemesis;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.nemesis.UnsyncedTail.Outcome;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A power loss zeroes aligned blocks of the unsynced tail, and never an fsynced byte. */
final class UnsyncedTailTest {
  @TempDir private Path directory = Path.of("");

  /** Blocks have four bytes, and a dot is a zero. */
  @ParameterizedTest
  @CsvSource({
    "6, 0, aaaabbbbccccdd.., INTACT",
    "6, 1, aaaabb..ccccdd.., REORDERED",
    "6, 2, aaaabbbb....dd.., REORDERED",
    "6, 5, aaaabb..cccc...., REORDERED",
    "6, 6, aaaabbbb........, DROPPED",
    "6, 7, aaaabb.........., DROPPED",
    "14, 7, aaaabbbbccccdd.., INTACT"
  })
  void onlyUnsyncedBlocksAreLost(int synced, int lostBlocks, String left, Outcome outcome)
      throws IOException {
    Path segment = Files.writeString(directory.resolve("log"), "aaaabbbbccccdd\0\0");

    assertThat(new UnsyncedTail(segment, synced, true).lose(4, i -> (lostBlocks >> i & 1) == 1))
        .isEqualTo(outcome);
    assertThat(Files.readString(segment).replace('\0', '.')).isEqualTo(left);
  }
}
