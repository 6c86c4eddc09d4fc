package io.flotilla.bench.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the reading of GC logs that are still being written. */
final class GcLogsTest {
  @Test
  void eachPauseOfEachNodeIsReportedOnce(@TempDir Path directory) throws IOException {
    Files.writeString(
        directory.resolve("gc-1.log"),
        """
        [1.0s] GC(0) Pause Young (Normal) (G1 Evacuation Pause) 64M->9M(128M) 12.500ms
        [9.0s] GC(1) Concurrent Mark Cycle 8000.000ms
        [9.5s] GC(2) Pause Remark 70M->70M(128M) 3.000ms
        """);
    Path second = directory.resolve("gc-2.log");
    Files.writeString(second, "[5.0s] GC(0) Pause Full (System.gc()) 90M->40M(128M) 32");
    GcLogs logs = new GcLogs(directory);

    assertThat(logs.readNew()).isEqualTo(new GcLogs.Pauses(12.5, 0));
    Files.writeString(second, "00.250ms\n", StandardOpenOption.APPEND);
    assertThat(logs.readNew()).isEqualTo(new GcLogs.Pauses(3200.25, 1));
    assertThat(logs.readNew()).isEqualTo(new GcLogs.Pauses(0, 0));
  }
}
