package io.flotilla.chaos.history;

/**
 * One operation of one process, from before its first byte was written until after its reply was
 * read.
 *
 * <p>All processes use the same clock ({@link System#nanoTime}). The interval is closed: operations
 * that share an instant are concurrent.
 *
 * @param process the invoking process; it has one operation in flight at a time, and an operation
 *     that completes as {@link Completion.Info} is its last
 * @param action the requested action
 * @param invokedNanos before the first byte was written
 * @param completedNanos after the whole reply was read; {@link #NEVER} if the operation is
 *     indeterminate
 */
public record Operation<A, R>(
    int process, A action, Completion<R> completion, long invokedNanos, long completedNanos) {
  /** Completion time of an indeterminate operation, which may take effect at any time. */
  public static final long NEVER = Long.MAX_VALUE;

  public Operation {
    if (completedNanos < invokedNanos) {
      throw new IllegalArgumentException(
          "completed at " + completedNanos + ", before its invocation at " + invokedNanos);
    }
    if (completion instanceof Completion.Info<R> && completedNanos != NEVER) {
      throw new IllegalArgumentException(
          "an indeterminate operation must not have a completion time");
    }
  }

  /** Returns a successful operation. */
  public static <A, R> Operation<A, R> ok(
      int process, long invokedNanos, long completedNanos, A action, R result) {
    return new Operation<>(
        process, action, new Completion.Ok<>(result), invokedNanos, completedNanos);
  }

  /** Returns an operation that definitely did not take effect. */
  public static <A, R> Operation<A, R> fail(
      int process, long invokedNanos, long completedNanos, A action, String reason) {
    return new Operation<>(
        process, action, new Completion.Fail<>(reason), invokedNanos, completedNanos);
  }

  /** Returns an indeterminate operation. */
  public static <A, R> Operation<A, R> info(
      int process, long invokedNanos, A action, String reason) {
    return new Operation<>(process, action, new Completion.Info<>(reason), invokedNanos, NEVER);
  }

  /** Returns the same operation shifted later in time. */
  public Operation<A, R> shifted(long nanos) {
    return new Operation<>(
        process,
        action,
        completion,
        invokedNanos + nanos,
        completedNanos == NEVER ? NEVER : completedNanos + nanos);
  }
}
