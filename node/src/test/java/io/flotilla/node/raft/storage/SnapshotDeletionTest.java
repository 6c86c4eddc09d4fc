package io.flotilla.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class SnapshotDeletionTest {
  private static final long STEP = SnapshotDeletion.STEP_BYTES;

  @Test
  void onlyLastLinkIsFreedInSteps(@TempDir Path dir) throws IOException {
    Path file = dir.resolve("snapshot.1_1");
    try (RandomAccessFile open = new RandomAccessFile(file.toFile(), "rw")) {
      open.setLength(4 * STEP);
      Path link = Files.createLink(dir.resolve("snapshot.link"), file);
      SnapshotDeletion.delete(link);
      assertThat(link).doesNotExist();
      assertThat(file).hasSize(4 * STEP);

      List<Boolean> visibleAtPauses = new ArrayList<>();
      SnapshotDeletion.delete(file, nanos -> visibleAtPauses.add(Files.exists(file)));

      assertThat(visibleAtPauses).containsExactly(false, false, false);
      assertThat(open.length()).isEqualTo(STEP);
    }
  }
}
