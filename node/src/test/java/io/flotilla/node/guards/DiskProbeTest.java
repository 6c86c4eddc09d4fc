package io.flotilla.node.guards;

import io.flotilla.node.metadata.DataDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class DiskProbeTest {
  @Test
  @SuppressWarnings("try") // the probe is observed through its file
  void probeWritesALinkedFile(@TempDir Path directory) throws IOException {
    Path file = directory.resolve(DataDirectory.PROBE);
    try (DiskProbe probe = DiskProbe.start(directory, "n1")) {
      Awaitility.await().ignoreExceptions().until(() -> Files.size(file) > 0);
    }
    DataDirectory.check(directory, "n1");
  }
}
