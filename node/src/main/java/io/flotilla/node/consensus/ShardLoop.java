package io.flotilla.node.consensus;

/**
 * Serial executor that gives exclusive access to a group's state machine, for both apply and reads
 * (docs/internals/replication.md#threading).
 *
 * <p>Batches cross threads here, individual commands do not: a task is one batch's work. Tasks run
 * one at a time in submission order, and each sees the writes of earlier tasks. They do not always
 * run on the same thread: Raft's apply thread runs an entry itself if the loop is idle, and {@link
 * #tryRun} lets other threads do the same, because a context switch costs more than most batches.
 * After {@link #close}, tasks are rejected with a {@code RejectedExecutionException}.
 */
public interface ShardLoop extends AutoCloseable {
  /** Runs the task on the loop soon, on another thread. Thread-safe; never blocks. */
  void execute(Runnable task);

  /**
   * Runs the task immediately on the caller's thread if the loop is idle; otherwise does nothing.
   * Thread-safe; blocks only for the task itself.
   *
   * @return whether the task was run
   */
  default boolean tryRun(Runnable task) {
    return false;
  }

  /** Whether the caller currently has exclusive access. */
  boolean isOnLoop();

  /** Runs the queued tasks, then stops. */
  @Override
  void close();
}
