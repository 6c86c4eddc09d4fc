package io.flotilla.chaos.history;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Records the operations of one workload as its client threads invoke and complete them.
 *
 * <p>An operation that is still in flight when the history is read counts as indeterminate, so no
 * request is ever omitted. Thread-safe.
 */
public final class History<A, R> {
  private final List<Operation<A, R>> completed = new ArrayList<>();
  private final Set<Pending> pending = new HashSet<>();
  private final AtomicInteger processes;

  /**
   * @param processes the source of new process IDs; shared by histories that are checked together
   */
  public History(AtomicInteger processes) {
    this.processes = processes;
  }

  /** Returns an unused process ID. */
  public int newProcess() {
    return processes.incrementAndGet();
  }

  /** An operation in flight. */
  public final class Pending {
    private final int process;
    private final A action;
    private final long invokedNanos;

    private Pending(int process, A action, long invokedNanos) {
      this.process = process;
      this.action = action;
      this.invokedNanos = invokedNanos;
    }

    /** Completes the operation as ok. Call after the whole reply has been read. */
    public void ok(R result) {
      complete(Operation.ok(process, invokedNanos, System.nanoTime(), action, result));
    }

    /** Completes the operation as failed: it definitely did not take effect. */
    public void fail(String reason) {
      complete(Operation.fail(process, invokedNanos, System.nanoTime(), action, reason));
    }

    /**
     * Completes the operation as indeterminate. The client must continue as a {@link #newProcess}.
     */
    public void info(String reason) {
      complete(Operation.info(process, invokedNanos, action, reason));
    }

    private void complete(Operation<A, R> operation) {
      synchronized (History.this) {
        if (!pending.remove(this)) {
          throw new IllegalStateException("operation already completed: " + operation);
        }
        completed.add(operation);
      }
    }
  }

  /** Records an invocation. Call before the first byte is written. */
  public Pending invoke(int process, A action) {
    synchronized (this) {
      // Read the clock last, but before the request is sent: an interval that starts too late would
      // be unsound.
      Pending operation = new Pending(process, action, System.nanoTime());
      pending.add(operation);
      return operation;
    }
  }

  /** Returns all operations so far, sorted by invocation time. */
  public synchronized List<Operation<A, R>> operations() {
    List<Operation<A, R>> all = new ArrayList<>(completed);
    for (Pending each : pending) {
      all.add(Operation.info(each.process, each.invokedNanos, each.action, "still in flight"));
    }
    all.sort(Comparator.comparingLong(Operation::invokedNanos));
    requireWellFormed(all);
    return all;
  }

  /**
   * Rejects a history in which a process has two concurrent operations or continues after an
   * indeterminate one. Checking such a history would be meaningless.
   */
  public static <A, R> void requireWellFormed(List<Operation<A, R>> byInvocation) {
    Map<Integer, Operation<A, R>> last = new HashMap<>();
    for (Operation<A, R> operation : byInvocation) {
      Operation<A, R> before = last.put(operation.process(), operation);
      if (before != null && before.completedNanos() > operation.invokedNanos()) {
        throw new IllegalArgumentException(
            "process "
                + operation.process()
                + " has two concurrent operations: "
                + before
                + ", "
                + operation);
      }
    }
  }
}
