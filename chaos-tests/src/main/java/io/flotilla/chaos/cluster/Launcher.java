package io.flotilla.chaos.cluster;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/** Runs {@code bin/flotilla} as a user would. */
public final class Launcher {
  private static final Path LAUNCHER = find();

  /** Timeout of one command on a busy host, including any build. */
  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  private Launcher() {}

  /**
   * The result of a command.
   *
   * @param output interleaved standard output and standard error
   */
  public record Result(int exitCode, String output) {}

  private static Path find() {
    Path directory = Path.of("").toAbsolutePath();
    while (directory != null) {
      Path launcher = directory.resolve("bin/flotilla");
      if (Files.isExecutable(launcher)) {
        return launcher;
      }
      directory = directory.getParent();
    }
    throw new AssertionError("bin/flotilla not found above " + Path.of("").toAbsolutePath());
  }

  /** Returns the launcher's path. */
  public static Path path() {
    return LAUNCHER;
  }

  /** Returns the repository root. */
  public static Path root() {
    return Objects.requireNonNull(Objects.requireNonNull(LAUNCHER.getParent()).getParent());
  }

  /** The distribution that the launcher runs, which is built first if necessary. */
  public static Path distribution() throws IOException {
    String given = System.getenv("FLOTILLA_DIST");
    if (given != null) {
      return Path.of(given).toRealPath();
    }
    Result built = run(root(), "--version");
    if (built.exitCode() != 0) {
      throw new IOException("cannot build the distribution: " + built.output());
    }
    return root().resolve("target/dist/current").toRealPath();
  }

  /** Runs a command and waits for it to exit. */
  public static Result run(Path workingDirectory, String... arguments) {
    return run(workingDirectory, Map.of(), arguments);
  }

  /** The same, with additional environment variables. */
  public static Result run(
      Path workingDirectory, Map<String, String> environment, String... arguments) {
    Path output = temporaryFile();
    try {
      Process process = start(workingDirectory, output, environment, arguments);
      if (!process.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
        process.destroyForcibly();
        throw new AssertionError(
            "flotilla " + String.join(" ", arguments) + " timed out: " + read(output));
      }
      return new Result(process.exitValue(), read(output));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError("interrupted", e);
    } finally {
      delete(output);
    }
  }

  /** Starts a long-running command, such as a node. */
  public static Process start(
      Path workingDirectory, Path output, Map<String, String> environment, String... arguments) {
    List<String> command = new ArrayList<>(List.of(LAUNCHER.toString()));
    command.addAll(List.of(arguments));
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .directory(workingDirectory.toFile())
            .redirectInput(ProcessBuilder.Redirect.from(new File("/dev/null")))
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(output.toFile()));
    builder.environment().putAll(environment);
    builder.environment().remove("FLOTILLA_ENDPOINTS");
    builder.environment().remove("FLOTILLA_TOKEN");
    builder.environment().remove("FLOTILLA_DIR");
    try {
      return builder.start();
    } catch (IOException e) {
      throw new AssertionError(LAUNCHER + " cannot be started", e);
    }
  }

  private static Path temporaryFile() {
    try {
      return Files.createTempFile("flotilla-", ".out");
    } catch (IOException e) {
      throw new AssertionError("cannot create a temporary file", e);
    }
  }

  static String read(Path file) {
    try {
      return Files.readString(file, StandardCharsets.UTF_8);
    } catch (IOException e) {
      return "(" + file + " cannot be read: " + e + ")";
    }
  }

  private static void delete(Path file) {
    try {
      Files.deleteIfExists(file);
    } catch (IOException e) {
      throw new AssertionError(file + " cannot be deleted", e);
    }
  }
}
