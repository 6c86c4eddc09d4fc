package io.flotilla.node.shard.hooks;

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
   * Runs the task on the loop after the delay, or slightly later. Thread-safe and non-blocking.
   * Cannot be canceled.
   */
  void schedule(Runnable task, long delayNanos);

  /** Schedules the next run of a periodic task, which may be early in order to share a wakeup. */
  default void scheduleTick(Runnable task, long periodNanos) {
    schedule(task, periodNanos);
  }

  /** Whether the caller is on the loop. */
  boolean isOnLoop();
}
