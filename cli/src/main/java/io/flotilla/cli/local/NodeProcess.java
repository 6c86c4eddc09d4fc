package io.flotilla.cli.local;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Starts local node processes and finds them again by PID file.
 *
 * <p>PIDs are reused, so the file also records the process's start time. A process counts as the
 * node's only if its start time matches and its command line contains the node's configuration
 * path. Any other process is left alone.
 */
public final class NodeProcess {
  /**
   * Linux reports start time in ticks since boot, and boot time by a clock that may be adjusted.
   */
  private static final Duration START_TOLERANCE = Duration.ofSeconds(3);

  private static final Pattern PID_FILE = Pattern.compile("(\\d{1,18}) (\\d{1,18})\\s*");
  private static final Path SETSID = Path.of("/usr/bin/setsid");

  private NodeProcess() {}

  /** Returns the node's process, or null if it is not running. */
  public static @Nullable ProcessHandle find(Path pidFile, Path configuration) {
    String text;
    try {
      text = Files.readString(pidFile, StandardCharsets.UTF_8);
    } catch (NoSuchFileException e) {
      return null;
    } catch (IOException e) {
      throw new CliException(
          ExitCode.LOCAL_FAILURE, "cannot-read", pidFile + " cannot be read: " + e + ".", e);
    }
    Matcher matcher = PID_FILE.matcher(text);
    if (!matcher.matches()) {
      return null;
    }
    Optional<ProcessHandle> handle = ProcessHandle.of(Long.parseLong(matcher.group(1)));
    Instant started = Instant.ofEpochMilli(Long.parseLong(matcher.group(2)));
    return handle.filter(h -> isOurs(h, started, configuration)).orElse(null);
  }

  private static boolean isOurs(ProcessHandle handle, Instant started, Path configuration) {
    Optional<Instant> actual = handle.info().startInstant();
    return actual.isPresent()
        && Duration.between(started, actual.get()).abs().compareTo(START_TOLERANCE) <= 0
        && isRunning(handle, configuration);
  }

  /** Returns whether the process is alive and its command line contains this configuration path. */
  public static boolean isRunning(ProcessHandle handle, Path configuration) {
    return handle.isAlive() && commandLine(handle).contains(configuration.toString());
  }

  /**
   * Returns the full command line, which Java's API omits when it is long, as with a class path.
   * Empty for a zombie process.
   */
  private static String commandLine(ProcessHandle handle) {
    Path file = Path.of("/proc/" + handle.pid() + "/cmdline");
    if (Files.exists(Path.of("/proc/self/cmdline"))) {
      try {
        return new String(Files.readAllBytes(file), StandardCharsets.UTF_8).replace('\0', ' ');
      } catch (IOException e) {
        return "";
      }
    }
    return handle.info().commandLine().orElse("");
  }

  /**
   * Starts a node, in its own session if possible so that Ctrl-C in the terminal does not reach it.
   *
   * @param launcher the path of bin/flotilla
   */
  public static Process start(
      Path launcher, Path configuration, Path log, Path pidFile, Map<String, String> environment) {
    List<String> command = new ArrayList<>();
    if (Files.isExecutable(SETSID)) {
      command.add(SETSID.toString());
    }
    command.addAll(List.of(launcher.toString(), "node", "--config", configuration.toString()));
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .redirectInput(ProcessBuilder.Redirect.from(new File("/dev/null")))
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()));
    builder.environment().putAll(environment);
    builder.environment().put("FLOTILLA_LOG_FILE", log.toAbsolutePath().toString());
    try {
      Process process = builder.start();
      Instant started = process.info().startInstant().orElseGet(Instant::now);
      LocalCluster.write(pidFile, process.pid() + " " + started.toEpochMilli() + "\n");
      return process;
    } catch (IOException e) {
      throw new CliException(
          ExitCode.LOCAL_FAILURE,
          "cannot-start",
          launcher + " could not be started: " + e.getMessage() + ".",
          e);
    }
  }

  /** Returns the path of bin/flotilla, which started this process and is used to start nodes. */
  public static Path launcher(CliContext context) {
    String path =
        System.getProperty(
            "flotilla.launcher", context.environment().getOrDefault("FLOTILLA_LAUNCHER", ""));
    if (path.isEmpty() || !Files.isExecutable(Path.of(path))) {
      throw new CliException(
          ExitCode.LOCAL_FAILURE,
          "no-launcher",
          "Cannot find the node launcher: "
              + (path.isEmpty() ? "FLOTILLA_LAUNCHER is not set" : path + " is not executable")
              + ". Run this command through bin/flotilla, which sets it.");
    }
    return Path.of(path);
  }

  /** Returns the last lines of a log, for error messages. */
  public static String tail(Path log, int lines) {
    try {
      List<String> all = Files.readString(log, StandardCharsets.UTF_8).lines().toList();
      return String.join("\n", all.subList(Math.max(0, all.size() - lines), all.size()));
    } catch (IOException e) {
      return "(cannot read the log: " + e + ")";
    }
  }
}
