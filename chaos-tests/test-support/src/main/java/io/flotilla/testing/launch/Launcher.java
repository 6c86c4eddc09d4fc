package io.flotilla.testing.launch;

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

/** Runs {@code bin/flotilla} as a user would. {@link LaunchedCluster} starts whole clusters. */
public final class Launcher {
  private static final Path LAUNCHER = find();

  /** Timeout of one command on a busy host, including any build. */
  static final Duration TIMEOUT = Duration.ofMinutes(5);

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
    throw new LaunchException("bin/flotilla not found above " + Path.of("").toAbsolutePath());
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
    return run(command(workingDirectory, environment, arguments), TIMEOUT);
  }

  static Result run(ProcessBuilder command, Duration timeout) {
    Path output = temporaryFile();
    try {
      Process process = start(command, output);
      try {
        if (!Processes.waitFor(process, timeout)) {
          throw new LaunchException(
              String.join(" ", command.command()) + " timed out: " + read(output));
        }
        return new Result(process.exitValue(), read(output));
      } finally {
        process.destroyForcibly();
      }
    } finally {
      delete(output);
    }
  }

  /** Starts a long-running command, such as a node. */
  public static Process start(
      Path workingDirectory, Path output, Map<String, String> environment, String... arguments) {
    return start(command(workingDirectory, environment, arguments), output);
  }

  static Process start(ProcessBuilder command, Path output) {
    try {
      return command
          .redirectInput(new File("/dev/null"))
          .redirectErrorStream(true)
          .redirectOutput(ProcessBuilder.Redirect.appendTo(output.toFile()))
          .start();
    } catch (IOException e) {
      throw new LaunchException("cannot start " + command.command().getFirst(), e);
    }
  }

  /** Prepares a command, without the variables that would direct it to the user's own cluster. */
  static ProcessBuilder command(
      Path workingDirectory, Map<String, String> environment, String... arguments) {
    List<String> command = new ArrayList<>(List.of(LAUNCHER.toString()));
    command.addAll(List.of(arguments));
    ProcessBuilder builder = new ProcessBuilder(command).directory(workingDirectory.toFile());
    builder.environment().putAll(environment);
    builder.environment().remove("FLOTILLA_ENDPOINTS");
    builder.environment().put("FLOTILLA_TOKEN", UpCluster.TOKEN);
    builder.environment().remove("FLOTILLA_DIR");
    return builder;
  }

  private static Path temporaryFile() {
    try {
      return Files.createTempFile("flotilla-", ".out");
    } catch (IOException e) {
      throw new LaunchException("cannot create a temporary file", e);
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
      throw new LaunchException(file + " cannot be deleted", e);
    }
  }
}
