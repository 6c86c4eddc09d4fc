package io.flotilla.node.archive.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class DirectoryStoreTest extends ArchiveStoreContract {
  @TempDir Path root;

  @Override
  ArchiveStore store() {
    return ArchiveStore.open(root.toString());
  }

  @Test
  void filesAndDirectoriesArePrivate() throws IOException {
    ArchiveStore.open(root + "/new/").put("c/log/a", CONTENT);

    for (String directory : List.of("new", "new/c", "new/c/log")) {
      assertThat(permissions(directory)).isEqualTo("rwx------");
    }
    assertThat(permissions("new/c/log/a")).isEqualTo("rw-------");
  }

  @Test
  void parentsOfTheRootAreNotCreated() {
    assertThatIOException()
        .isThrownBy(() -> ArchiveStore.open(root + "/mnt/archive").put("c/a", CONTENT))
        .withMessageContaining(root + "/mnt does not exist");
    assertThat(root).isEmptyDirectory();
  }

  @Test
  void missingRootIsNotAnEmptyArchive() {
    ArchiveStore store = ArchiveStore.open(root + "/absent");

    assertThatIOException().isThrownBy(() -> store.children("")).withMessageContaining("mounted");
    assertThatIOException().isThrownBy(() -> store.list("c/")).withMessageContaining("mounted");
    assertThatIOException().isThrownBy(() -> store.get("c/a")).withMessageContaining("mounted");
  }

  @Test
  void uploadsDoNotFillAnEmptyMountPoint() throws IOException {
    ArchiveStore uploads = ArchiveStore.reopen(root.toString());
    assertThatIOException()
        .isThrownBy(() -> uploads.put("c/log/a", CONTENT))
        .withMessageContaining(root + "/c does not exist");
    assertThatIOException().isThrownBy(() -> uploads.list("c/log/"));
    assertThat(root).isEmptyDirectory();

    store().put("c/probe/n1", CONTENT);
    store().delete("c/probe/n1");
    assertThatIOException()
        .isThrownBy(() -> uploads.put("c/log/a", CONTENT))
        .withMessageContaining("is empty; check that its volume is mounted");

    store().put("c/marker", CONTENT);
    uploads.put("c/log/a", CONTENT);
    assertThat(keys("c/")).containsExactly("c/log/a", "c/marker");
  }

  @Test
  void fileInPlaceOfADirectoryIsNamed() throws IOException {
    Path file = Files.createFile(root.resolve("file"));
    ArchiveStore store = ArchiveStore.open(file.toString());
    String problem = file + " is not a directory";

    assertThatIOException()
        .isThrownBy(() -> store.put("c/a", CONTENT))
        .withMessageContaining(problem);
    assertThatIOException().isThrownBy(() -> store.children("")).withMessageContaining(problem);
    assertThatIOException().isThrownBy(() -> store().list("file/")).withMessageContaining(problem);
  }

  /** Permissions do not restrict root, so a loop of links makes the directory unreadable. */
  @Test
  void unreadableDirectoryIsNotAnEmptyListing() throws IOException {
    store().put("c/base/a", CONTENT);
    Files.createSymbolicLink(root.resolve("c/log"), root.resolve("c/log"));

    assertThatIOException().isThrownBy(() -> store().list("c/")).withMessageContaining("c/log");
    assertThatIOException().isThrownBy(() -> store().children("c/log/"));
  }

  @Test
  void failuresNameTheirCause() {
    assertThat(DirectoryStore.explain(new AccessDeniedException("/a")))
        .endsWith("has no permission for /a");
    assertThat(DirectoryStore.explain(new FileSystemException("/a", null, "Read-only file system")))
        .contains("ReadWritePaths=");
    assertThat(DirectoryStore.explain(new IOException("No space left on device")))
        .isEqualTo("No space left on device");
  }

  @Test
  void deleteRemovesEmptyDirectoriesBelowTheClusters() throws IOException {
    store().put("c/base/t/manifest", CONTENT);

    store().delete("c/base/t/manifest");

    assertThat(root.resolve("c/base")).doesNotExist();
    assertThat(root.resolve("c")).isDirectory();
  }

  @Test
  void staleTemporaryFilesAreHiddenAndRemoved() throws IOException {
    store().put("c/a", CONTENT);
    Path active = Files.createFile(root.resolve("c/.tmp/active"));
    Path stale = Files.createFile(root.resolve("c/.tmp/stale"));
    Files.setLastModifiedTime(stale, FileTime.from(Instant.now().minus(Duration.ofHours(2))));

    store().put("c/b", CONTENT);

    assertThat(keys("c/")).containsExactly("c/a", "c/b");
    assertThat(active).exists();
    assertThat(stale).doesNotExist();
  }

  @Test
  void writesAndListingsSurviveConcurrentDeletions() throws Exception {
    store().put("c/kept", CONTENT);
    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      for (Future<Boolean> result :
          threads.invokeAll(List.of(churn("a"), churn("b"), churn("c")))) {
        assertThat(result.get()).isTrue();
      }
    }
    assertThat(keys("c/")).containsExactly("c/kept");
  }

  private Callable<Boolean> churn(String name) {
    String key = "c/log/g/" + name;
    return () -> {
      for (int i = 0; i < 50; i++) {
        store().put(key, CONTENT);
        assertThat(keys("c/")).contains("c/kept", key);
        store().delete(key);
        assertThat(keys("c/")).contains("c/kept").doesNotContain(key);
      }
      return true;
    };
  }

  private String permissions(String path) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(root.resolve(path)));
  }
}
