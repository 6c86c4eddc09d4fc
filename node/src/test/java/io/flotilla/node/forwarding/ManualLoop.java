package io.flotilla.node.forwarding;

import io.flotilla.node.shard.hooks.ConnectionLoop;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.TimeUnit;

/** A loop whose tasks the test runs. Timers below a second count as tasks. */
final class ManualLoop implements ConnectionLoop {
  final Queue<Runnable> tasks = new ArrayDeque<>();
  private final Queue<Runnable> timers = new ArrayDeque<>();

  /** Turns the pending timers into tasks. */
  void expireTimers() {
    tasks.addAll(timers);
    timers.clear();
  }

  @Override
  public void execute(Runnable task) {
    tasks.add(task);
  }

  @Override
  public void schedule(Runnable task, long delayNanos) {
    (delayNanos < TimeUnit.SECONDS.toNanos(1) ? tasks : timers).add(task);
  }

  @Override
  public boolean isOnLoop() {
    return true;
  }
}
