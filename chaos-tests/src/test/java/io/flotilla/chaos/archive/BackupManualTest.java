package io.flotilla.chaos.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.ManualPages;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the backup guide's procedures. Only the archive's directory differs from the page. */
@Tag("cluster")
final class BackupManualTest {
  private static final int KEYS = 30;

  @TempDir Path directory;

  @Test
  void guideUndoesAFlushAndRecoversALostCluster() throws IOException {
    try (LocalCluster lost = new LocalCluster(directory.resolve("lost"), 3, 3)) {
      lost.create();
      write(lost, "base");
      follow(lost, "# Backup and restore");
      write(lost, "log");
      assertThat(lost.call("FLUSHALL")).isEqualTo("+OK");
      assertThat(lost.call("SET", "log:0", "after the flush")).isEqualTo("+OK");

      follow(lost, "## Undo a FLUSHALL");

      assertRecovered(lost);
      lost.succeed("archive", "sync");
    }
    try (LocalCluster fresh = new LocalCluster(directory.resolve("fresh"), 1, 2)) {
      fresh.create();

      follow(fresh, "## Recover from the loss of the cluster");

      assertRecovered(fresh);
      assertThat(fresh.succeed("archive", "status")).contains("Recoverable until");
    }
  }

  private void follow(LocalCluster cluster, String heading) throws IOException {
    List<String> commands = ManualPages.commands("docs/backup.md", heading);
    assertThat(commands).as(heading).isNotEmpty();
    for (String command : commands) {
      cluster.succeed(
          Stream.of(command.split(" ", -1))
              .skip(1)
              .map(word -> word.replace("/mnt/", directory + "/"))
              .toArray(String[]::new));
    }
  }

  private static void write(LocalCluster cluster, String prefix) throws IOException {
    for (int i = 0; i < KEYS; i++) {
      assertThat(cluster.call("SET", prefix + ":" + i, prefix + i)).isEqualTo("+OK");
    }
  }

  private static void assertRecovered(LocalCluster cluster) throws IOException {
    assertThat(cluster.call("DBSIZE")).isEqualTo(":" + 2 * KEYS);
    for (int i = 0; i < KEYS; i++) {
      assertThat(cluster.call("GET", "base:" + i)).isEqualTo("base" + i);
      assertThat(cluster.call("GET", "log:" + i)).isEqualTo(i == 0 ? "after the flush" : "log" + i);
    }
  }
}
