package io.flotilla.chaos.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Verifies that the faults reach {@link FileChannel#force} in another JVM. */
@Tag("slow")
final class FaultyDiskTest {
  @TempDir private Path home = Path.of("");

  @Test
  void onlyFirstMatchingFsyncFails() throws IOException {
    FaultyDisk disk = new FaultyDisk(home);
    disk.install();
    disk.failOnce("jour.*");

    try (BufferedReader output = fsync("vote", "journal", "journal")) {
      assertThat(output.lines())
          .containsExactly("vote: synced", "journal: Input/output error", "journal: synced");
    }
    assertThat(disk.isFaulty()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void hungOrSlowFsyncCompletesWhenHealed(boolean hung) throws IOException {
    FaultyDisk disk = new FaultyDisk(home);
    disk.install();
    if (hung) {
      disk.hang();
    } else {
      disk.slowDown(Duration.ofHours(1));
    }

    try (BufferedReader output = fsync("journal")) {
      assertThat(output.readLine()).isEqualTo("blocked");
      assertThat(disk.heal()).isTrue();
      assertThat(output.lines()).containsExactly("journal: synced");
    }
  }

  private BufferedReader fsync(String... files) throws IOException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of(FaultyDisk.JVM_FLAG, "-XX:-UsePerfData"));
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), Child.class.getName()));
    command.addAll(List.of(files));
    return new ProcessBuilder(command)
        .directory(home.toFile())
        .redirectError(ProcessBuilder.Redirect.INHERIT)
        .start()
        .inputReader(StandardCharsets.UTF_8);
  }

  /** Fsyncs the given files and prints each result, or that an fsync is blocked. */
  static final class Child {
    private Child() {}

    public static void main(String[] files) {
      Thread syncing = Thread.ofPlatform().start(() -> List.of(files).forEach(Child::fsync));
      while (syncing.isAlive()) {
        if (syncing.getState() == Thread.State.TIMED_WAITING) {
          System.out.println("blocked");
          return;
        }
        Thread.onSpinWait();
      }
    }

    private static void fsync(String file) {
      try (FileChannel channel =
          FileChannel.open(Path.of(file), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
        channel.force(false);
        System.out.println(file + ": synced");
      } catch (IOException e) {
        System.out.println(file + ": " + e.getMessage());
      }
    }
  }
}
