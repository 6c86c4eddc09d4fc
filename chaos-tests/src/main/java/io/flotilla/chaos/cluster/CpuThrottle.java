package io.flotilla.chaos.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Limits a process to a share of one core, like a container's CPU quota but without privileges: it
 * is frozen whenever it has used its quota, until its average is back at the share.
 */
public final class CpuThrottle implements AutoCloseable {
  /** The default period of a container's quota. */
  static final Duration PERIOD = Duration.ofMillis(100);

  /** The kernel reports CPU time in steps of this size. */
  private static final Duration POLL_INTERVAL = Duration.ofMillis(10);

  private final ProcessHandle process;
  private final double cores;
  private final long startNanos = System.nanoTime();
  private final long startCpuNanos;
  private final CompletableFuture<Void> limiting;
  private volatile boolean closed;

  /** Starts to throttle the process. */
  public CpuThrottle(ProcessHandle process, double cores) {
    this.process = process;
    this.cores = cores;
    startCpuNanos = cpuNanos();
    limiting =
        CompletableFuture.runAsync(
            this::limit, task -> Thread.ofPlatform().name("throttle").daemon(true).start(task));
  }

  /** One shell sends all signals, because a process for each would cost as much as the quota. */
  private void limit() {
    ProcessBuilder shell = new ProcessBuilder("sh").redirectError(ProcessBuilder.Redirect.DISCARD);
    try {
      Process signals = shell.start();
      try (OutputStream commands = signals.getOutputStream()) {
        limit(commands);
      }
      signals.onExit().join();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void limit(OutputStream commands) throws IOException {
    double quotaNanos = cores * PERIOD.toNanos();
    double creditNanos = quotaNanos;
    long lastNanos = startNanos;
    long lastCpuNanos = startCpuNanos;
    while (!closed && process.isAlive()) {
      PeerNetwork.pause(POLL_INTERVAL);
      long now = System.nanoTime();
      long cpu = cpuNanos();
      creditNanos =
          Math.min(quotaNanos, creditNanos + cores * (now - lastNanos) - (cpu - lastCpuNanos));
      lastNanos = now;
      lastCpuNanos = cpu;
      if (creditNanos <= 0) {
        signal(commands, "STOP");
        PeerNetwork.pause(Duration.ofNanos((long) ((quotaNanos - creditNanos) / cores)));
        signal(commands, "CONT");
      }
    }
  }

  private void signal(OutputStream commands, String name) throws IOException {
    commands.write(("kill -" + name + " " + process.pid() + "\n").getBytes(US_ASCII));
    commands.flush();
  }

  private long cpuNanos() {
    return process.info().totalCpuDuration().orElse(Duration.ZERO).toNanos();
  }

  /** The cores that the process has used on average since the throttle started. */
  public double usedCores() {
    return (double) (cpuNanos() - startCpuNanos) / (System.nanoTime() - startNanos);
  }

  /** Lets the process run freely. */
  @Override
  public void close() {
    closed = true;
    limiting.join();
  }
}
