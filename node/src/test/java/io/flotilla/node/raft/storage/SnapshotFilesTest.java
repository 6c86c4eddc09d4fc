package io.flotilla.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ReplicatedStateMachine.PendingSnapshot;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class SnapshotFilesTest {
  private record Zeros(LogPosition position, int bytes) implements PendingSnapshot {
    @Override
    public void writeTo(OutputStream out) throws IOException {
      out.write(new byte[bytes]);
    }

    @Override
    public void close() {}
  }

  private final SnapshotFiles files;
  private long usableBytes = Long.MAX_VALUE;

  SnapshotFilesTest(@TempDir Path dir) {
    files =
        new SnapshotFiles(
            dir.resolve("sm"), dir.resolve("tmp"), dir.resolve("own/new"), () -> usableBytes);
  }

  private void write(long index, int bytes) throws IOException {
    assertThat(files.write(new Zeros(new LogPosition(1, index), bytes))).isNotNull();
  }

  private List<String> namesAfterKeeping(int count) throws IOException {
    files.removeOld(count, Set.of());
    return DurableFiles.list(files.directory()).stream()
        .map(file -> file.getFileName().toString())
        .sorted()
        .toList();
  }

  @Test
  void snapshotLeavesTheLastSpaceToTheLogs() throws IOException {
    write(1, 2 << 20);
    usableBytes = SnapshotFiles.MIN_FREE_BYTES - 1;

    assertThatThrownBy(() -> write(2, 2 << 20)).hasMessageContaining("the disk is too full");
    assertThat(files.unfinished()).doesNotExist();
    write(3, 1000); // That of an emptied shard.

    assertThat(files.adopt()).isEqualTo(3);
    assertThat(namesAfterKeeping(2)).containsExactly("snapshot.1_1", "snapshot.1_3");
  }

  @Test
  void currentSnapshotStaysUntilANewerOneIsAdopted() throws IOException {
    write(1, 10);
    files.adopt();
    write(2, 10);
    assertThat(namesAfterKeeping(1)).containsExactly("snapshot.1_1", "snapshot.1_2");

    files.adopt();
    assertThat(namesAfterKeeping(1)).containsExactly("snapshot.1_2");
  }

  @Test
  void damagedSnapshotAgesLikeTheOthers() throws IOException {
    write(1, 10);
    Files.createFile(files.directory().resolve("snapshot.1_2.damaged"));
    write(3, 10);
    files.adopt();
    assertThat(namesAfterKeeping(2)).contains("snapshot.1_2.damaged");

    write(4, 10);
    files.adopt();
    assertThat(namesAfterKeeping(2)).containsExactly("snapshot.1_3", "snapshot.1_4");
  }
}
