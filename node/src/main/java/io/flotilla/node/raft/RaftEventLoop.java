package io.flotilla.node.raft;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the short Raft tasks of all groups on the event loop that carries their messages, in
 * <i>passes</i>. A pass runs all queued tasks and may apply only a limited number of commands. More
 * work than that goes to the groups' own threads, so it spreads over the cores and does not delay
 * heartbeats.
 */
final class RaftEventLoop {
  private static final Logger log = LoggerFactory.getLogger(RaftEventLoop.class);

  /** The cost that one pass may apply: a few hundred microseconds. */
  static final int APPLY_BUDGET = 512;

  private final Executor loop;
  private final Halt halt;
  private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
  private final AtomicBoolean passPosted = new AtomicBoolean();

  /** Accessed on the loop only. */
  private int remainingBudget;

  RaftEventLoop(Executor loop, Halt halt) {
    this.loop = loop;
    this.halt = halt;
  }

  /** Runs the task, which must not block, in the next pass. Thread-safe. */
  void execute(Runnable task) {
    tasks.add(task);
    if (passPosted.compareAndSet(false, true)) {
      loop.execute(this::pass);
    }
  }

  /** Whether the current pass can afford to apply an entry of this cost; if so, it is charged. */
  boolean tryCharge(int cost) {
    if (cost > remainingBudget) {
      return false;
    }
    remainingBudget -= cost;
    return true;
  }

  private void pass() {
    passPosted.set(false);
    remainingBudget = APPLY_BUDGET;
    for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
      try {
        task.run();
      } catch (Error e) {
        halt.halt("a fatal JVM error occurred in a Raft task on the event loop", e);
      } catch (RuntimeException e) {
        log.error("a Raft task failed unexpectedly on the event loop. Report this as a bug", e);
      }
    }
  }
}
