package io.flotilla.node.timing;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs periodic tasks on one thread. A task can have a longer period for an idle node; when the
 * node wakes, the tasks that are overdue by their normal period run at once. A task that fails is
 * logged and runs again. Thread-safe.
 *
 * <p>On an idle node, the tasks share their wakeups at aligned {@link Ticks}. On an active one,
 * each has its own random phase, because together they would keep the CPUs from requests for
 * several milliseconds.
 */
public final class Ticker implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Ticker.class);

  private static final long MAX_SLEEP_NANOS = Duration.ofMinutes(1).toNanos();

  /** Tasks with a shorter period are always aligned. */
  public static final Duration MIN_SPREAD_PERIOD = Duration.ofMillis(50);

  /** The work of one run. */
  public interface Task {
    void run() throws Exception;
  }

  private final Activity activity;
  private final LongSupplier nanoTime;
  private final List<Scheduled> tasks = new CopyOnWriteArrayList<>();
  private final Thread thread = Thread.ofPlatform().daemon().unstarted(this::run);

  /** Keeps a wakeup whose permit is consumed by a task that parks. */
  private volatile boolean woken;

  private volatile boolean closed;

  Ticker(Activity activity, LongSupplier nanoTime) {
    this.activity = activity;
    this.nanoTime = nanoTime;
  }

  /** Starts a ticker without tasks. */
  public static Ticker start(String threadName, Activity activity) {
    Ticker ticker = new Ticker(activity, System::nanoTime);
    activity.onWake(ticker::wake);
    ticker.thread.setName(threadName);
    ticker.thread.start();
    return ticker;
  }

  /** Runs the task now and then periodically, whether or not the node is idle. */
  public void every(Duration period, String description, Task task) {
    every(period, period, description, task);
  }

  /** The same for a task that has little to do on an idle node. */
  public void every(Duration period, Duration idlePeriod, String description, Task task) {
    tasks.add(new Scheduled(period, idlePeriod, description, task));
    wake();
  }

  private void wake() {
    woken = true;
    LockSupport.unpark(thread);
  }

  private void run() {
    while (!closed) {
      woken = false;
      long nextNanos = runDueTasks();
      if (!woken && !Thread.interrupted()) {
        LockSupport.parkNanos(this, nextNanos - nanoTime.getAsLong());
      }
    }
  }

  /** Returns the time at which the next task is due. */
  long runDueTasks() {
    boolean idle = activity.isIdle();
    long nowNanos = nanoTime.getAsLong();
    long sleepNanos = MAX_SLEEP_NANOS;
    for (Scheduled each : tasks) {
      if (!closed && nowNanos - each.dueNanos(idle) >= 0) {
        each.run();
      }
      sleepNanos = Math.min(sleepNanos, each.dueNanos(idle) - nowNanos);
    }
    return nowNanos + sleepNanos;
  }

  /** Interrupts a running task, and does not wait for it. */
  @Override
  public void close() {
    closed = true;
    woken = true;
    thread.interrupt();
  }

  private final class Scheduled {
    private final long periodNanos;
    private final long idlePeriodNanos;
    private final String description;
    private final Task task;
    private final long phaseNanos;
    private long activeDueNanos = nanoTime.getAsLong();
    private long idleDueNanos = activeDueNanos;

    Scheduled(Duration period, Duration idlePeriod, String description, Task task) {
      this.periodNanos = period.toNanos();
      this.idlePeriodNanos = idlePeriod.toNanos();
      this.description = description;
      this.task = task;
      this.phaseNanos =
          period.compareTo(MIN_SPREAD_PERIOD) < 0
              ? 0
              : ThreadLocalRandom.current().nextLong(periodNanos);
    }

    long dueNanos(boolean idle) {
      return idle ? idleDueNanos : activeDueNanos;
    }

    void run() {
      try {
        task.run();
      } catch (Exception | Error e) {
        if (!closed) {
          log.error("periodic task failed, retrying at its next run: task={}", description, e);
        }
      }
      long endNanos = nanoTime.getAsLong();
      activeDueNanos = Ticks.next(endNanos - phaseNanos, periodNanos) + phaseNanos;
      idleDueNanos = Ticks.next(endNanos, idlePeriodNanos);
    }
  }
}
