package io.flotilla.bench.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestTimeouts;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Servers that outlive an interrupted benchmark would distort the next run's results. */
@Tag("slow")
final class WorkspaceTest {
  @Test
  void signalStopsServersAndDeletesFiles(@TempDir Path directory) throws Exception {
    Path calls = directory.resolve("calls");
    Path launcher = directory.resolve("flotilla");
    Files.writeString(
        launcher,
        "#!/bin/sh\nmkdir -p .flotilla; touch .flotilla/cluster.json; echo $1 >> '" + calls + "'");
    Files.setPosixFilePermissions(launcher, PosixFilePermissions.fromString("rwx------"));
    Path temporary = Files.createDirectory(directory.resolve("temporary"));
    Process bench =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Djava.io.tmpdir=" + temporary,
                "-cp",
                System.getProperty("java.class.path"),
                Endless.class.getName(),
                launcher.toString())
            .redirectError(directory.resolve("errors").toFile())
            .start();
    try (BufferedReader output = bench.inputReader()) {
      assertThat(output.lines().anyMatch(Endless.READY::equals)).isTrue();
      ProcessHandle child = bench.children().findAny().orElseThrow();

      bench.toHandle().destroy();
      bench.waitFor();

      assertThat(Files.readAllLines(calls)).isEqualTo(List.of("up", "down"));
      assertThat(child.onExit()).succeedsWithin(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
      assertThat(temporary).isEmptyDirectory();
    } finally {
      bench.destroyForcibly();
    }
  }

  /** A benchmark that starts a cluster and a child process, then waits. */
  static final class Endless {
    static final String READY = "ready";

    private Endless() {}

    public static void main(String[] launcher) throws IOException, InterruptedException {
      FlotillaTarget.start(new Workspace(), 1, "cluster", Path.of(launcher[0]));
      Process child = new ProcessBuilder("sleep", "60").start();
      System.out.println(READY);
      child.waitFor();
    }
  }
}
