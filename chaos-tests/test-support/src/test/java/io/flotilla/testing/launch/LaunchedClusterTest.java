package io.flotilla.testing.launch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests both modes with a shell script in place of {@code bin/flotilla}. */
final class LaunchedClusterTest {
  @TempDir private Path directory = Path.of("");

  private Path script(String commands) throws IOException {
    Path file = Files.writeString(directory.resolve("flotilla"), "#!/bin/sh\n" + commands + "\n");
    return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwx------"));
  }

  @Test
  void onlyTheFirstUpDefinesTheCluster() throws IOException {
    try (UpCluster cluster = new UpCluster(directory, 3)) {
      cluster.setLauncher(script("mkdir -p .flotilla; touch .flotilla/cluster.json; echo \"$*\""));
      cluster.setShards(2);
      cluster.set(Map.of("a", "b"));

      assertThat(cluster.up()).contains("--nodes=3", "--shards 2", "--set a=b");
      assertThat(cluster.up()).isEqualTo("up --timeout=180s\n");
    }
  }

  @Test
  void temporaryFilesAreDeletedUnlessKept() {
    UpCluster deleted = UpCluster.temporary(directory, 1);
    UpCluster kept = UpCluster.temporary(directory, 1);
    kept.keepFiles();

    deleted.close();
    kept.close();

    assertThat(deleted.directory()).doesNotExist();
    assertThat(kept.directory()).exists();
  }

  @Test
  void unexpectedExitEndsAWaitWithTheLog() throws IOException {
    try (NodeByNodeCluster cluster = new NodeByNodeCluster(directory, 1)) {
      cluster.setLauncher(script("echo bad setting; exit 78"));
      cluster.start();

      assertThatThrownBy(() -> cluster.await("it is ready", () -> false))
          .hasMessageContainingAll("n1 exited with code 78", "bad setting");
    }
  }

  @Test
  void killedNodeDoesNotEndAWaitAndClosingKillsTheRest() throws IOException {
    NodeByNodeCluster cluster = new NodeByNodeCluster(directory, 2);
    try (cluster) {
      cluster.setLauncher(script("exec tail -f /dev/null"));
      cluster.start();
      cluster.node(0).kill();
      cluster.await("n2 is running", cluster.node(1)::isRunning);
    }

    assertThat(cluster.node(1).exitCode()).hasValue(137);
  }
}
