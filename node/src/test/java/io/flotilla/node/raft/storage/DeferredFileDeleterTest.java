package io.flotilla.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Whatever Ratis does with the original files, no segment that it retains may be lost, and none
 * that it deleted may remain.
 */
class DeferredFileDeleterTest {
  private static final Duration PAUSE = Duration.ofMillis(50);
  private static final Duration TIMEOUT = Duration.ofSeconds(1);

  @TempDir Path dir;
  private Path log;
  private Path linkDirectory;
  private DeferredFileDeleter deleter;

  @BeforeEach
  void threeSegments() throws IOException {
    log = Files.createDirectory(dir.resolve("current"));
    linkDirectory = Files.createDirectory(dir.resolve("ours")).resolve("spent");
    deleter = new DeferredFileDeleter(log, linkDirectory);
    for (String name : List.of("log_0-9", "log_10-19", "log_20-29", "log_inprogress_30")) {
      Files.writeString(log.resolve(name), name);
    }
    Files.writeString(log.resolve("raft-meta"), "term=1");
  }

  @Test
  void onlyClosedSegmentsUpToIndexAreLinked() throws IOException {
    deleter.linkUpTo(19);
    assertThat(names(linkDirectory)).containsExactly("log_0-9", "log_10-19");
    deleter.linkUpTo(28);
    assertThat(names(linkDirectory)).containsExactly("log_0-9", "log_10-19");
    deleter.linkUpTo(1_000);
    assertThat(names(linkDirectory)).containsExactly("log_0-9", "log_10-19", "log_20-29");
  }

  @Test
  void linksAreDeletedAfterOriginalsWithPauses() throws Exception {
    grow("log_0-9", DeferredFileDeleter.BYTES_PER_PAUSE);
    grow("log_10-19", DeferredFileDeleter.BYTES_PER_PAUSE);
    deleter.linkUpTo(19);
    List<Duration> pauses = new ArrayList<>();
    deleter.deleteLinks(
        TIMEOUT,
        PAUSE,
        () -> false,
        pause -> {
          pauses.add(pause);
          if (pauses.size() == 3) { // Ratis is slow, and deletes the newest first
            ratisDeletes("log_10-19");
            ratisDeletes("log_0-9");
          } else if (pauses.size() < 3) {
            assertThat(linkDirectory.resolve("log_0-9")).exists();
          }
        });
    assertThat(names(linkDirectory)).isEmpty();
    assertThat(pauses).filteredOn(PAUSE::equals).hasSize(2);
  }

  @Test
  void smallSegmentsShareOnePause() throws Exception {
    for (String name : List.of("log_0-9", "log_10-19", "log_20-29")) {
      grow(name, DeferredFileDeleter.BYTES_PER_PAUSE / 2);
    }
    deleter.linkUpTo(29);
    List<Duration> pauses = new ArrayList<>();

    deleter.deleteLinks(Duration.ZERO, PAUSE, () -> false, pauses::add);

    assertThat(names(linkDirectory)).isEmpty();
    assertThat(pauses).containsExactly(PAUSE);
  }

  private void grow(String segment, int bytes) throws IOException {
    Files.write(log.resolve(segment), new byte[bytes]);
  }

  @Test
  void segmentRetainedByRatisStaysIntact() throws Exception {
    deleter.linkUpTo(19);
    Files.delete(log.resolve("log_0-9"));
    deleter.deleteLinks(TIMEOUT, PAUSE, () -> false, pause -> {});
    assertThat(names(linkDirectory)).isEmpty();
    assertThat(log.resolve("log_10-19")).hasContent("log_10-19");
  }

  @Test
  void closeStopsDeletionAndNextOpenFinishesIt() throws Exception {
    deleter.linkUpTo(19);
    deleter.deleteLinks(TIMEOUT, PAUSE, () -> true, pause -> {});
    assertThat(names(linkDirectory)).hasSize(2);
    Files.delete(log.resolve("log_0-9"));
    new DeferredFileDeleter(log, linkDirectory).clear();
    assertThat(names(linkDirectory)).isEmpty();
    assertThat(log.resolve("log_10-19")).hasContent("log_10-19");
  }

  @Test
  void fileSystemWithoutHardLinksIsUnaffected() throws Exception {
    try (FileSystem zip =
        FileSystems.newFileSystem(dir.resolve("fs.zip"), Map.of("create", "true"))) {
      Path there = Files.createDirectory(zip.getPath("/current"));
      Files.writeString(there.resolve("log_0-9"), "entries");
      DeferredFileDeleter none = new DeferredFileDeleter(there, zip.getPath("/spent"));
      none.linkUpTo(19);
      none.deleteLinks(TIMEOUT, PAUSE, () -> false, pause -> {});
      assertThat(there.resolve("log_0-9")).hasContent("entries");
    }
  }

  private void ratisDeletes(String name) {
    try {
      Files.delete(log.resolve(name));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static List<String> names(Path directory) throws IOException {
    return DurableFiles.list(directory).stream()
        .map(each -> each.getFileName().toString())
        .toList();
  }
}
