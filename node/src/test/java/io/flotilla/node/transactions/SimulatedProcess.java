package io.flotilla.node.transactions;

import io.flotilla.node.consensus.ShardLoop;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Executor;

/** The loops and clocks of a simulated node. The loops can be frozen together, as by SIGSTOP. */
final class SimulatedProcess implements Executor {
  private static final long MAX_DISPATCH_NANOS = 30_000;

  final SimulatedClock monotonic;
  final SimulatedClock wall;
  private final EventQueue events;
  private final Queue<Runnable> delayed = new ArrayDeque<>();
  private boolean frozen;

  SimulatedProcess(EventQueue events) {
    this.events = events;
    monotonic = new SimulatedClock(events, events.random.nextLong(1L << 50));
    wall = new SimulatedClock(events, events.wallMicros() * 1000);
  }

  long wallMillis() {
    return wall.nanos() / 1_000_000;
  }

  /** Runs the task now, or when the process resumes. */
  @Override
  public void execute(Runnable task) {
    if (frozen) {
      delayed.add(task);
    } else {
      task.run();
    }
  }

  boolean isFrozen() {
    return frozen;
  }

  void freeze() {
    frozen = true;
  }

  void resume() {
    frozen = false;
    while (!delayed.isEmpty()) {
      delayed.remove().run();
    }
  }

  /** An event loop or a shard loop. */
  final class Loop implements ConnectionLoop, ShardLoop, Executor {
    private final Executor tasks = events.channel(MAX_DISPATCH_NANOS, SimulatedProcess.this);
    private boolean running;
    private int queued;

    @Override
    public void execute(Runnable task) {
      queued++;
      tasks.execute(() -> {
        queued--;
        run(task);
      });
    }

    @Override
    public boolean tryRun(Runnable task) {
      boolean isIdle = queued == 0 && !running && events.random.nextInt(4) > 0;
      if (isIdle) {
        run(task);
      }
      return isIdle;
    }

    private void run(Runnable task) {
      running = true;
      task.run();
      running = false;
    }

    @Override
    public void schedule(Runnable task, long delayNanos) {
      monotonic.after(delayNanos, () -> execute(task));
    }

    @Override
    public boolean isOnLoop() {
      return running;
    }

    @Override
    public void close() {}
  }
}
