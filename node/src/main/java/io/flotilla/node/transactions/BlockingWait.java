package io.flotilla.node.transactions;

import io.flotilla.node.forwarding.StepRun;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The waits of one blocking command between its attempts. Confined to the request's thread, except
 * for {@link #withdraw}.
 */
final class BlockingWait {
  /** A client that a shard has no room for polls at this interval instead. */
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private final WaitQueues queues;
  private final CoordinatorRuntime runtime;

  /** Released whenever a condition that the thread waits for may have changed. */
  private final CoordinatorRuntime.Permits changes;

  private WaitQueues.@Nullable Position position;
  private boolean retried;
  private volatile boolean withdrawn;
  private volatile boolean clientLeft;

  BlockingWait(WaitQueues queues, CoordinatorRuntime runtime) {
    this.runtime = runtime;
    this.changes = runtime.newPermits(0);
    this.queues = queues;
  }

  /** Ends the current wait and all later ones. Thread-safe. */
  void withdraw(boolean hasClientLeft) {
    if (hasClientLeft) {
      clientLeft = true;
    }
    withdrawn = true;
    changes.release();
  }

  boolean isWithdrawn() {
    return withdrawn;
  }

  /** Records that the command's first attempt is over. */
  void retries() {
    retried = true;
  }

  /**
   * Whether the command must not take an element any more. Its first attempt still may, because a
   * client can close its sending side and then read the reply.
   */
  boolean isAbandoned() {
    return retried && clientLeft;
  }

  /**
   * Returns when another attempt is worthwhile, or the client no longer waits.
   *
   * @param sender sends a step; returns null if this node does not know the shard
   */
  void await(
      Map<ShardId, TransactionStep.Await> steps,
      boolean consumes,
      long maxNanos,
      BiFunction<ShardId, TransactionStep, @Nullable StepRun> sender)
      throws InterruptedException {
    retries();
    long startNanos = runtime.nanoTime();
    if (consumes && position == null) {
      position = queues.join(WaitQueues.Key.of(steps.values()), changes::release);
    }
    if (!waitUntil(() -> position == null || position.isFirst(), startNanos, maxNanos)) {
      return;
    }
    List<StepRun> runs = new ArrayList<>(steps.size());
    steps.forEach((shard, step) -> {
      StepRun run = sender.apply(shard, step);
      if (run != null) {
        runs.add(run);
        var unused = run.result().thenRun(changes::release);
      }
    });
    boolean refused = runs.size() < steps.size();
    if (!refused) {
      waitUntil(() -> runs.stream().anyMatch(run -> run.result().isDone()), startNanos, maxNanos);
      refused = runs.stream().anyMatch(BlockingWait::wasRefused);
    }
    runs.forEach(StepRun::withdraw);
    if (refused) {
      waitUntil(() -> false, runtime.nanoTime(), POLL_NANOS);
    }
  }

  private static boolean wasRefused(StepRun run) {
    if (!run.result().isDone()) {
      return false;
    }
    StepRun.Result result = run.result().resultNow();
    return result.failure() == null
        ? result.replies().getFirst() instanceof Reply.Error
        : result.failure().definitelyNotApplied();
  }

  /** Returns false if the client was withdrawn or the time ran out first. */
  private boolean waitUntil(BooleanSupplier condition, long startNanos, long maxNanos)
      throws InterruptedException {
    while (!withdrawn && !condition.getAsBoolean()) {
      if (!changes.tryAcquire(maxNanos - (runtime.nanoTime() - startNanos))) {
        return false;
      }
    }
    return !withdrawn;
  }

  /** Lets the next client of its queue wait. Called when a run of the command ends. */
  void close() {
    if (position != null) {
      position.leave();
      position = null;
    }
  }
}
