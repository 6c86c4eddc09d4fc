package io.flotilla.chaos.clients;

import static org.junit.jupiter.api.Assumptions.abort;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Installs and runs the Node.js applications of tests. */
final class NodeJs {
  static final Duration TIMEOUT = Duration.ofMinutes(3);

  private NodeJs() {}

  /** Installs packages in the directory, or skips the test if that is impossible. */
  static void install(Path directory, String... packages) throws IOException, InterruptedException {
    Path output = directory.resolve("npm.out");
    List<String> command =
        new ArrayList<>(
            List.of(
                "npm",
                "install",
                "--prefix=.",
                "--cache=npm-cache",
                "--ignore-scripts",
                "--omit=optional",
                "--no-audit",
                "--no-fund",
                "--prefer-offline",
                "--fetch-retries=0"));
    command.addAll(List.of(packages));
    Process npm;
    try {
      npm = start(command, output);
    } catch (IOException missing) {
      npm = abort("npm is not installed");
    }
    try {
      assumeTrue(
          succeeds(npm), "npm cannot get " + List.of(packages) + ": " + Files.readString(output));
    } finally {
      npm.destroyForcibly();
    }
  }

  /** Starts a process in the directory of its output file. */
  static Process start(List<String> command, Path output) throws IOException {
    return new ProcessBuilder(command)
        .directory(output.toFile().getParentFile())
        .redirectErrorStream(true)
        .redirectOutput(output.toFile())
        .start();
  }

  static boolean succeeds(Process process) throws InterruptedException {
    return process.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS) && process.exitValue() == 0;
  }
}
