package io.flotilla.bench.server;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Temporary directories and wait helpers for a run. All targets store their data on one file
 * system, so that an fsync costs the same for each. The data is deleted and the targets are stopped
 * when the run ends, even on a signal.
 */
public final class Workspace implements AutoCloseable {

  private final Path directory;
  private final List<Target> detached = new CopyOnWriteArrayList<>();
  private final Thread onSignal = new Thread(this::abandon, "bench-abandon");
  private volatile @Nullable Path keptLogs;

  public Workspace() {
    try {
      directory = Files.createTempDirectory("flotilla-bench-").toRealPath();
    } catch (IOException e) {
      throw new BenchException("cannot create a temporary directory: " + e, e);
    }
    Runtime.getRuntime().addShutdownHook(onSignal);
  }

  /**
   * Registers a target whose processes are not children of this one and would otherwise survive a
   * signal.
   */
  void closeOnSignal(Target target) {
    detached.add(target);
  }

  private void abandon() {
    ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly);
    detached.forEach(Target::close);
    removeFiles();
  }

  /** Sets the directory that receives the log files when the run ends, or null to delete them. */
  public void keepLogsIn(@Nullable Path destination) {
    keptLogs = destination;
  }

  /** Creates a directory for a target. */
  public Path directory(String name) {
    try {
      return Files.createDirectories(directory.resolve(name));
    } catch (IOException e) {
      throw new BenchException("cannot create a directory for " + name + ": " + e, e);
    }
  }

  /** Waits until the condition holds. */
  public static void await(String description, Duration timeout, BooleanSupplier condition) {
    long deadline = System.nanoTime() + timeout.toNanos();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() > deadline) {
        throw new BenchException(
            "timed out after " + timeout.toSeconds() + " s waiting until " + description);
      }
      pause(Duration.ofMillis(20));
    }
  }

  /** Waits until a process has exited, which need not be a child of this one. */
  public static void awaitExit(ProcessHandle process, Duration timeout) {
    await("process " + process.pid() + " has exited", timeout, () -> !process.isAlive());
  }

  public static void pause(Duration duration) {
    try {
      Thread.sleep(duration.toMillis());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new BenchException("interrupted", e);
    }
  }

  @Override
  public void close() {
    try {
      Runtime.getRuntime().removeShutdownHook(onSignal);
    } catch (IllegalStateException e) {
      return; // Shutting down on a signal: the hook still needs the files to find the nodes.
    }
    removeFiles();
  }

  private void copyLogs(Path destination) {
    try (Stream<Path> files = Files.walk(directory)) {
      Files.createDirectories(destination);
      for (Path log : files.filter(file -> file.toString().endsWith(".log")).toList()) {
        Path name = log.subpath(log.getNameCount() - 2, log.getNameCount());
        Files.copy(log, destination.resolve(name.toString().replace('/', '-')));
      }
      System.out.println("Logs kept in " + destination);
    } catch (IOException e) {
      System.err.println("bench: the logs could not be copied to " + destination + ": " + e);
    }
  }

  private void removeFiles() {
    Path destination = keptLogs;
    if (destination != null) {
      copyLogs(destination);
    }
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.deleteIfExists(file);
      }
    } catch (IOException e) {
      System.err.println("bench: " + directory + " could not be removed: " + e);
    }
  }
}
