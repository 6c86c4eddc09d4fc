package io.flotilla.bench.server;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Runs external programs to completion. */
public final class Subprocesses {
  private static final Duration SIGNAL_TIMEOUT = Duration.ofSeconds(30);

  private Subprocesses() {}

  /** Runs a command. A nonzero exit code aborts the benchmark. */
  public static String run(Duration timeout, Path directory, List<String> command) {
    try {
      Path output = Files.createTempFile("bench-", ".out");
      try {
        ProcessBuilder builder =
            new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectInput(ProcessBuilder.Redirect.from(new File("/dev/null")))
                .redirectErrorStream(true)
                .redirectOutput(output.toFile());
        Process process = builder.start();
        if (!process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS)) {
          process.destroyForcibly();
          throw new BenchException(command.getFirst() + " timed out: " + Files.readString(output));
        }
        String text = Files.readString(output, StandardCharsets.UTF_8);
        if (process.exitValue() != 0) {
          throw new BenchException(
              String.join(" ", command) + " exited with code " + process.exitValue() + ": " + text);
        }
        return text;
      } finally {
        Files.deleteIfExists(output);
      }
    } catch (IOException e) {
      throw new BenchException(String.join(" ", command) + " could not be run: " + e, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new BenchException("interrupted", e);
    }
  }

  /** Sends a signal, such as STOP or CONT, to a process. */
  public static void signal(ProcessHandle process, String name) {
    run(SIGNAL_TIMEOUT, Path.of("."), List.of("sh", "-c", "kill -" + name + " " + process.pid()));
  }

  /**
   * Wraps a command so that it runs in its own session, if possible. Linux may divide the CPU among
   * sessions, and {@code flotilla up} starts one for each node.
   */
  static List<String> inNewSession(String... command) {
    return isInstalled("setsid")
        ? Stream.concat(Stream.of("setsid"), Stream.of(command)).toList()
        : List.of(command);
  }

  /** Returns whether a program is on the PATH. */
  public static boolean isInstalled(String program) {
    return Stream.of(System.getenv("PATH").split(File.pathSeparator, -1))
        .anyMatch(directory -> Files.isExecutable(Path.of(directory, program)));
  }
}
