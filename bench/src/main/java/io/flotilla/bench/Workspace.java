package io.flotilla.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/**
 * Directories, ports and waits of a run. The data of all targets is on one file system, so that one
 * fsync costs the same for all; it goes when the run ends, also by a signal, and the targets too.
 */
final class Workspace implements AutoCloseable {

  private final Path directory;
  private final List<Target> detached = new CopyOnWriteArrayList<>();
  private final Thread onSignal = new Thread(this::abandon, "bench-abandon");

  Workspace() {
    try {
      directory = Files.createTempDirectory("flotilla-bench-").toRealPath();
    } catch (IOException e) {
      throw new BenchException("no temporary directory: " + e, e);
    }
    Runtime.getRuntime().addShutdownHook(onSignal);
  }

  /** A target whose processes are no children of this one, and so would outlive a signal. */
  void closeOnSignal(Target target) {
    detached.add(target);
  }

  private void abandon() {
    ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly);
    detached.forEach(Target::close);
    removeFiles();
  }

  /** A directory of its own for a target. */
  Path directory(String name) {
    try {
      return Files.createDirectories(directory.resolve(name));
    } catch (IOException e) {
      throw new BenchException("no directory for " + name + ": " + e, e);
    }
  }

  /** Waits until something is so. */
  static void await(String what, Duration patience, BooleanSupplier condition) {
    long deadline = System.nanoTime() + patience.toNanos();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() > deadline) {
        throw new BenchException("waited " + patience.toSeconds() + " s in vain: " + what);
      }
      pause(Duration.ofMillis(20));
    }
  }

  static void pause(Duration duration) {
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
      return; // A signal has come: the hook still needs the files to find the nodes.
    }
    removeFiles();
  }

  private void removeFiles() {
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.deleteIfExists(file);
      }
    } catch (IOException e) {
      System.err.println("bench: " + directory + " could not be removed: " + e);
    }
  }
}
