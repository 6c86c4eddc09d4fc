package io.flotilla.node.shard;

import io.flotilla.node.consensus.ShardLoop;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.BooleanSupplier;

/**
 * A shard loop without a thread: the test runs the queued tasks explicitly. As with the real loop,
 * any thread may queue tasks; the snapshot writer does.
 */
final class ManualShardLoop implements ShardLoop {
  private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
  private final BooleanSupplier mayRunInline;
  private boolean running;
  private Runnable afterTryRun = () -> {};

  /** Creates a loop that lets callers run their tasks inline when the supplier returns true. */
  ManualShardLoop(BooleanSupplier mayRunInline) {
    this.mayRunInline = mayRunInline;
  }

  @Override
  public void execute(Runnable task) {
    tasks.add(task);
  }

  @Override
  public boolean tryRun(Runnable task) {
    if (running || !tasks.isEmpty() || !mayRunInline.getAsBoolean()) {
      return false;
    }
    runExclusively(task);
    Runnable next = afterTryRun;
    afterTryRun = () -> {};
    next.run();
    return true;
  }

  /**
   * Simulates another thread that gets exclusive access just before the next {@link #tryRun}
   * returns.
   */
  void afterNextTryRun(Runnable otherThread) {
    afterTryRun = otherThread;
  }

  private void runExclusively(Runnable task) {
    running = true;
    try {
      task.run();
    } finally {
      running = false;
    }
  }

  /** Runs the queued tasks, then this one, as Raft's apply thread does. */
  void runNow(Runnable task) {
    pass();
    if (running) {
      throw new AssertionError("tasks must not nest");
    }
    runExclusively(task);
  }

  boolean isRunning() {
    return running;
  }

  /** Runs the queued tasks. */
  void pass() {
    if (running) {
      return;
    }
    Runnable task = tasks.poll();
    while (task != null) {
      runExclusively(task);
      task = tasks.poll();
    }
  }

  /** Runs the queued tasks, but not those that they post. */
  void runQueued() {
    for (int n = tasks.size(); n > 0; n--) {
      runExclusively(tasks.remove());
    }
  }

  @Override
  public boolean isOnLoop() {
    return running;
  }

  @Override
  public void close() {
    pass();
  }
}
