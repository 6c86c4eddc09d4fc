package io.flotilla.node.transactions;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Runs a coordinator's threads as events: each runs alone until it blocks, and in no time. */
final class SimulatedRuntime implements CoordinatorRuntime {
  private static final long MAX_WAKE_UP_NANOS = 100_000;

  private final EventQueue events;
  private final SimulatedProcess process;

  private final Semaphore simulationMayRun = new Semaphore(0);

  /** For each thread, the semaphore that lets it run. */
  private final Set<Semaphore> threads = new LinkedHashSet<>();

  private final List<FairPermits> limits = new ArrayList<>();
  private @Nullable Semaphore current;
  private @Nullable Throwable failure;
  private boolean closed;

  SimulatedRuntime(EventQueue events, SimulatedProcess process) {
    this.events = events;
    this.process = process;
  }

  void assertIdle() {
    assertThat(threads).as("coordinator threads").isEmpty();
    limits.forEach(each -> assertThat(each.free).as("free permits").isEqualTo(each.initial));
  }

  @Override
  public long nanoTime() {
    return process.monotonic.nanos();
  }

  @Override
  public long wallMicros() {
    return process.wall.nanos() / 1000;
  }

  @Override
  public RandomGenerator random() {
    return events.random;
  }

  @Override
  public Executor threads() {
    return this::start;
  }

  @Override
  public Executor scriptThreads() {
    return Runnable::run;
  }

  private void start(Runnable task) {
    Semaphore thread = new Semaphore(0);
    threads.add(thread);
    Thread.startVirtualThread(() -> {
      thread.acquireUninterruptibly();
      try {
        task.run();
      } catch (RuntimeException | Error e) {
        failure = e;
      } finally {
        threads.remove(thread);
        simulationMayRun.release();
      }
    });
    wake(thread);
  }

  private void wake(Semaphore thread) {
    events.after(
        events.random.nextLong(MAX_WAKE_UP_NANOS), () -> process.execute(() -> switchTo(thread)));
  }

  private void switchTo(Semaphore thread) {
    current = thread;
    thread.release();
    simulationMayRun.acquireUninterruptibly();
    current = null;
    if (failure != null && !closed) {
      throw new AssertionError("a coordinator thread has failed", failure);
    }
  }

  @Override
  public <T> T await(CompletableFuture<T> future) throws InterruptedException {
    if (!future.isDone() && !closed) {
      Semaphore thread = requireNonNull(current, "a loop must not block");
      var unused = future.whenComplete((value, error) -> wake(thread));
      simulationMayRun.release();
      thread.acquireUninterruptibly();
    }
    if (closed) {
      throw new InterruptedException();
    }
    return future.join();
  }

  @Override
  public void sleep(long nanos) throws InterruptedException {
    await(falseAfter(nanos));
  }

  private CompletableFuture<Boolean> falseAfter(long nanos) {
    CompletableFuture<Boolean> timeout = new CompletableFuture<>();
    process.monotonic.after(nanos, () -> timeout.complete(false));
    return timeout;
  }

  @Override
  public Permits newPermits(int count) {
    FairPermits permits = new FairPermits(count);
    if (count > 0) {
      limits.add(permits);
    }
    return permits;
  }

  @Override
  public boolean isClosed() {
    return closed;
  }

  @Override
  public void close() {
    closed = true;
    List.copyOf(threads).forEach(this::switchTo);
  }

  private final class FairPermits implements Permits {
    private final Queue<CompletableFuture<Boolean>> waiters = new ArrayDeque<>();
    private final int initial;
    private int free;

    FairPermits(int count) {
      initial = count;
      free = count;
    }

    @Override
    public boolean tryAcquire(long timeoutNanos) throws InterruptedException {
      if (free > 0) {
        free--;
        return true;
      }
      if (timeoutNanos <= 0) {
        return false;
      }
      CompletableFuture<Boolean> granted = falseAfter(timeoutNanos);
      waiters.add(granted);
      return await(granted);
    }

    @Override
    public void release() {
      while (!waiters.isEmpty()) {
        if (waiters.remove().complete(true)) {
          return;
        }
      }
      free++;
    }
  }
}
