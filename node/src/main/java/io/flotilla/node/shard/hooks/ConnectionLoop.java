package io.flotilla.node.shard.hooks;

import java.util.concurrent.atomic.AtomicReference;

/**
 * The single thread that serves a set of connections: an abstraction of Netty's event loop.
 *
 * <p>Connection state ({@link ConnectionListener}, {@code Strand}, {@code Request}) is accessed
 * only on its loop and needs no lock. A task posted by another task runs after the currently ready
 * sockets have been read, so one pass over the ready sockets forms one batch.
 */
public interface ConnectionLoop {
  /**
   * Runs the task on the loop soon, in submission order. Thread-safe and non-blocking. A stopped
   * loop drops the task.
   */
  void execute(Runnable task);

  /**
   * Runs the task on the loop after the delay, or slightly later. Thread-safe and non-blocking. The
   * loop keeps the task until then, so a client's long delay needs {@link #scheduleCancelable}.
   */
  void schedule(Runnable task, long delayNanos);

  /** Like {@link #schedule}. Running the result on the loop cancels the task and releases it. */
  default Runnable scheduleCancelable(Runnable task, long delayNanos) {
    AtomicReference<Runnable> current = new AtomicReference<>(task);
    schedule(() -> current.get().run(), delayNanos);
    return () -> current.set(() -> {});
  }

  /** Schedules the next run of a periodic task, which may be early in order to share a wakeup. */
  default void scheduleTick(Runnable task, long periodNanos) {
    schedule(task, periodNanos);
  }

  /** Whether the caller is on the loop. */
  boolean isOnLoop();
}
