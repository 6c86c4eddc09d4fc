package io.flotilla.chaos.cluster;

import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.util.concurrent.CompletableFuture;

/** Keeps a share of one core busy, in the periods of a {@link CpuThrottle}. */
public final class CpuLoad implements AutoCloseable {
  private final CompletableFuture<Void> running;
  private volatile boolean closed;

  /** Starts to use this share of a core. */
  public CpuLoad(double cores) {
    running =
        CompletableFuture.runAsync(
            () -> run(cores), task -> Thread.ofPlatform().name("load").daemon(true).start(task));
  }

  private void run(double cores) {
    ThreadMXBean threads = ManagementFactory.getThreadMXBean();
    long startNanos = System.nanoTime();
    while (!closed) {
      PeerNetwork.pause(CpuThrottle.PERIOD);
      long dueNanos = (long) (cores * (System.nanoTime() - startNanos));
      while (threads.getCurrentThreadCpuTime() < dueNanos) {
        Thread.onSpinWait();
      }
    }
  }

  @Override
  public void close() {
    closed = true;
    running.join();
  }
}
