package io.flotilla.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A chaos run filled a node's disk, which left its term and vote file empty, and the node refused
 * to start.
 */
class VoteFileSpaceCheckTest {
  @Test
  void diskWithFreeSpacePasses(@TempDir Path directory) {
    assertThatCode(new VoteFileSpaceCheck(directory)::require).doesNotThrowAnyException();
  }

  @Test
  void fullDiskFails() {
    assertThat(VoteFileSpaceCheck.isEnough(512L << 20, 0)).isFalse();
    assertThat(VoteFileSpaceCheck.isEnough(512L << 20, VoteFileSpaceCheck.MIN_FREE_BYTES - 1))
        .isFalse();
    assertThat(VoteFileSpaceCheck.isEnough(512L << 20, VoteFileSpaceCheck.MIN_FREE_BYTES)).isTrue();
  }

  @Test
  void storeWithUnknownSizePasses() {
    assertThat(VoteFileSpaceCheck.isEnough(0, 0)).isTrue();
    assertThat(VoteFileSpaceCheck.isEnough(-1, 0)).isTrue();
  }

  @Test
  void inaccessibleDirectoryFails(@TempDir Path directory) {
    assertThatThrownBy(new VoteFileSpaceCheck(directory.resolve("gone"))::require)
        .isInstanceOf(IOException.class);
  }
}
