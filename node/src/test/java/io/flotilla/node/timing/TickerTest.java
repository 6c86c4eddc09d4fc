package io.flotilla.node.timing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;

final class TickerTest {
  private static final Duration PERIOD = Duration.ofNanos(100);

  private long now = 30;
  private final Activity activity = new Activity();
  private final Ticker ticker = new Ticker(activity, () -> now);
  private final List<Long> runs = new ArrayList<>();

  @Test
  void runsAreAlignedAndMissedOnesAreNotRepeated() {
    ticker.every(PERIOD, "test", () -> runs.add(now));

    runUntil(200);
    now = 990;
    runUntil(1200);

    assertThat(runs).containsExactly(30L, 100L, 200L, 990L, 1040L, 1100L, 1200L);
  }

  @Test
  void slowTasksShareWakeupsOnlyOnAnIdleNode() {
    long second = Duration.ofSeconds(1).toNanos();
    for (int i = 0; i < 20; i++) {
      ticker.every(Duration.ofSeconds(1), "test", () -> runs.add(now));
    }
    runUntil(3 * second);
    runs.clear();
    runUntil(5 * second);
    assertThat(runs).hasSize(40);
    assertThat(runs.stream().map(nanos -> nanos % second).distinct().count()).isBetween(15L, 20L);

    becomeIdle();
    runUntil(8 * second);
    runs.clear();
    runUntil(9 * second);
    assertThat(runs).hasSize(20).containsOnly(9 * second);
  }

  @Test
  void idleNodeRunsRarelyAndResumesAtOnce() {
    ticker.every(PERIOD, Duration.ofNanos(1000), "test", () -> runs.add(now));
    becomeIdle();

    runUntil(2000);
    now = 2310;
    activity.record();
    runUntil(2500);

    assertThat(runs).containsExactly(30L, 1000L, 2000L, 2310L, 2400L, 2500L);
  }

  @Test
  void onlyAnIdleNodeIsWoken() {
    activity.onWake(() -> runs.add(now));
    activity.recordQuietCheck();
    activity.record();
    assertThat(runs).isEmpty();

    becomeIdle();
    activity.record();
    activity.record();

    assertThat(runs).hasSize(1);
  }

  @Test
  void failedTaskRunsAgain() {
    ticker.every(
        PERIOD,
        "test",
        () -> {
          runs.add(now);
          throw new IOException("expected");
        });

    runUntil(100);

    assertThat(runs).containsExactly(30L, 100L);
  }

  @Test
  void blockingRunsDoNotOverlapAndReportFailures() throws Exception {
    Semaphore gate = new Semaphore(0);
    try (ExecutorService thread = Executors.newSingleThreadExecutor()) {
      BlockingTask task =
          new BlockingTask(
              thread,
              () -> true,
              () -> {
                gate.acquireUninterruptibly();
                throw new IllegalStateException("expected");
              });
      task.run();
      task.run();
      gate.release(3);
      thread.submit(() -> {}).get();

      assertThat(gate.availablePermits()).isEqualTo(2);
      assertThatThrownBy(task::run).hasRootCauseMessage("expected");
    }
  }

  private void becomeIdle() {
    for (int i = 0; i < Activity.QUIET_CHECKS_UNTIL_IDLE; i++) {
      activity.recordQuietCheck();
    }
  }

  private void runUntil(long endNanos) {
    while (now <= endNanos) {
      now = ticker.runDueTasks();
    }
  }
}
