package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import com.google.protobuf.ByteString;
import io.flotilla.node.backup.RdbExport;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class DumpFileTest {
  @TempDir Path directory;

  @Test
  void saveLeavesTheSpaceThatLogsAndSnapshotsNeed() throws IOException {
    long wholeDisk = Files.getFileStore(directory).getTotalSpace();
    DumpFile file = new DumpFile(directory, 100, () -> wholeDisk);

    assertThatIOException()
        .isThrownBy(() -> file.write((content, out) -> out.accept(ByteString.copyFromUtf8("keys"))))
        .withMessageContaining("reserved for logs and snapshots");
    assertThat(directory).isEmptyDirectory();
  }

  @Test
  void failedSaveLeavesOnlyThePreviousFile() throws IOException {
    Files.writeString(directory.resolve("dump.rdb.partial"), "left by a crash");
    DumpFile file = new DumpFile(directory, 100, () -> 0);
    file.write((content, out) -> out.accept(ByteString.copyFromUtf8("first")));
    RdbExport broken =
        (content, out) -> {
          out.accept(ByteString.copyFromUtf8("half"));
          throw new IOException("node lost");
        };

    assertThatIOException()
        .isThrownBy(() -> new DumpFile(directory, 0, () -> 0).write(broken))
        .withMessageContaining("free some space");
    assertThatIOException().isThrownBy(() -> file.write(broken)).withMessage("node lost");

    assertThat(directory.resolve("dump.rdb")).hasContent("first");
    assertThat(directory.resolve("dump.rdb.partial")).doesNotExist();
  }
}
