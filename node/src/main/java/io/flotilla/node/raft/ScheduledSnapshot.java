package io.flotilla.node.raft;

import io.flotilla.node.raft.storage.PinnedSnapshot;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/**
 * A snapshot scheduled to start at a specific future log entry.
 *
 * <pre>
 *   scheduled ──the entry is applied──▶ started ──written, durable──▶ pinned
 * </pre>
 *
 * <p>It blocks the replica's other snapshots until it starts, so it expires after a timeout. On
 * failure, all remaining stages fail.
 */
public final class ScheduledSnapshot {
  private final BooleanSupplier due;
  private final long deadlineNanos;
  private final CompletableFuture<Void> scheduled = new CompletableFuture<>();
  private final CompletableFuture<Void> started = new CompletableFuture<>();
  private final CompletableFuture<PinnedSnapshot> pinned = new CompletableFuture<>();

  /**
   * @param due whether the last applied entry is the target entry; called on the replica's loop
   */
  public ScheduledSnapshot(BooleanSupplier due, long deadlineNanos) {
    this.due = due;
    this.deadlineNanos = deadlineNanos;
  }

  /** Completes once the snapshot is scheduled, after which the entry may be applied. */
  public CompletableFuture<Void> scheduled() {
    return scheduled;
  }

  /** Completes once the entry has been applied and the state at that point is captured. */
  public CompletableFuture<Void> started() {
    return started;
  }

  /** Completes with the snapshot, which the receiver must close. */
  public CompletableFuture<PinnedSnapshot> pinned() {
    return pinned;
  }

  boolean isDue() {
    return due.getAsBoolean();
  }

  boolean isExpired(long nowNanos) {
    return nowNanos - deadlineNanos >= 0 || pinned.isDone();
  }

  void fail(Throwable cause) {
    scheduled.completeExceptionally(cause);
    started.completeExceptionally(cause);
    pinned.completeExceptionally(cause);
  }

  /** Cancels the snapshot. If it is already written, its receiver must still close it. */
  public void cancel() {
    fail(new IOException("the snapshot was canceled"));
  }
}
