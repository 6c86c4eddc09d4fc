package io.flotilla.chaos.cluster;

import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/** Keeps a share of one core busy, in the periods of a {@link CpuThrottle}. */
public final class CpuLoad {
  private CpuLoad() {}

  /** Runs the task while another thread uses this share of a core. */
  public static <T> T during(double cores, Supplier<T> task) {
    AtomicBoolean ended = new AtomicBoolean();
    CompletableFuture<Void> running =
        CompletableFuture.runAsync(
            () -> run(cores, ended), Thread.ofPlatform().name("load").daemon(true)::start);
    try {
      return task.get();
    } finally {
      ended.set(true);
      running.join();
    }
  }

  private static void run(double cores, AtomicBoolean ended) {
    ThreadMXBean threads = ManagementFactory.getThreadMXBean();
    long startNanos = System.nanoTime();
    while (!ended.get()) {
      PeerNetwork.pause(CpuThrottle.PERIOD);
      long dueNanos = (long) (cores * (System.nanoTime() - startNanos));
      while (threads.getCurrentThreadCpuTime() < dueNanos) {
        Thread.onSpinWait();
      }
    }
  }
}
