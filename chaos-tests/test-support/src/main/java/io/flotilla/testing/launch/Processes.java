package io.flotilla.testing.launch;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/** Inspects, kills and waits for processes, which need not be children of this one. */
public final class Processes {
  /** A killed process exits only after its pending disk writes. */
  private static final Duration KILL_TIMEOUT = Duration.ofMinutes(4);

  private static final Duration KILL_POLL = Duration.ofMillis(100);

  private Processes() {}

  /** Whether a process is running. A zombie process has an empty command line. */
  public static boolean isRunning(ProcessHandle process) {
    return process.isAlive() && !commandLine(process).isEmpty();
  }

  /** On Linux, Java's API truncates a long command line. */
  static String commandLine(ProcessHandle process) {
    if (!Files.exists(Path.of("/proc/self/cmdline"))) {
      return process.info().commandLine().orElse("");
    }
    try {
      Path file = Path.of("/proc/" + process.pid() + "/cmdline");
      return new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
    } catch (IOException exited) {
      return "";
    }
  }

  /** Sends SIGKILL to all processes, then waits until they have exited. */
  public static void kill(List<ProcessHandle> processes) {
    processes.forEach(ProcessHandle::destroyForcibly);
    await(
        "the killed processes have exited",
        KILL_TIMEOUT,
        KILL_POLL,
        () -> processes.stream().noneMatch(Processes::isRunning));
  }

  /** Returns whether a child process has exited within the timeout. */
  static boolean waitFor(Process process, Duration timeout) {
    try {
      return process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new LaunchException("stopped waiting for process " + process.pid(), e);
    }
  }

  /** Polls without Awaitility, which the benchmarks do not have. The first check is delayed too. */
  static void await(
      String description, Duration timeout, Duration poll, BooleanSupplier condition) {
    long deadline = System.nanoTime() + timeout.toNanos();
    do {
      if (System.nanoTime() - deadline > 0) {
        throw new LaunchException(
            "timed out after " + timeout.toSeconds() + " s waiting until " + description);
      }
      LockSupport.parkNanos(poll.toNanos());
      if (Thread.currentThread().isInterrupted()) {
        throw new LaunchException("interrupted while waiting until " + description);
      }
    } while (!condition.getAsBoolean());
  }
}
