package io.flotilla.node.work;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The order and the limits of a queue, on a fake clock and fake threads. */
final class WorkQueueTest {
  private final Queue<Runnable> workers = new ArrayDeque<>();
  private final List<Integer> ran = new ArrayList<>();
  private long nowNanos;
  private final WorkQueue queue = new WorkQueue(2, 3, workers::add, () -> nowNanos);

  private List<CompletableFuture<Boolean>> submit(int count) {
    return IntStream.range(0, count).mapToObj(i -> queue.submit(() -> ran.add(i))).toList();
  }

  private void work() {
    while (!workers.isEmpty()) {
      workers.remove().run();
    }
  }

  @Test
  void tasksRunInArrivalOrderOnBoundedThreads() {
    for (int round = 0; round < 2; round++) {
      submit(3);
      assertThat(workers).hasSize(2);
      work();
    }
    assertThat(ran).containsExactly(0, 1, 2, 0, 1, 2);
  }

  @Test
  void overloadedQueueRunsContinuationsAndThenTheNewestTask() {
    queue.servesNewestFirstAfter(Duration.ofSeconds(1));
    submit(3);
    var unused = queue.submitContinuation(() -> ran.add(9));
    nowNanos += Duration.ofSeconds(1).toNanos();
    work();
    assertThat(ran).containsExactly(9, 2, 1, 0);
  }

  @Test
  void tasksWithoutDeadlinesStayInOrderHoweverLongTheyWait() {
    submit(3);
    nowNanos += Duration.ofHours(1).toNanos();
    work();
    assertThat(ran).containsExactly(0, 1, 2);
  }

  @Test
  void fullQueueRejectsItsOldestTask() {
    List<CompletableFuture<Boolean>> results = submit(4);
    work();
    assertThat(ran).containsExactly(1, 2, 3);
    assertThat(results.getFirst().exceptionNow()).isInstanceOf(RejectedExecutionException.class);
  }

  @Test
  void droppedTaskNeverRuns() {
    List<CompletableFuture<Boolean>> results = submit(2);
    assertThat(queue.drop(results.getFirst())).isTrue();
    work();
    assertThat(ran).containsExactly(1);
    assertThat(results.getFirst()).isCancelled();
    assertThat(queue.drop(results.getLast())).isFalse();
  }

  @Test
  void failureReachesOnlyItsOwnResult() {
    CompletableFuture<Integer> failed = queue.submit(ran::getFirst);
    submit(1);
    workers.remove().run();
    assertThat(failed).isCompletedExceptionally();
    assertThat(ran).containsExactly(0);
  }

  /** Clients arrive three times as fast as they are served, and each waits for two seconds. */
  @Test
  void everyResultIsInTimeWhileOverloadLasts() {
    long timeoutNanos = Duration.ofSeconds(2).toNanos();
    long taskNanos = Duration.ofMillis(5).toNanos();
    WorkQueue large =
        new WorkQueue(1, 10_000, workers::add, () -> nowNanos)
            .servesNewestFirstAfter(Duration.ofMillis(100));
    List<Long> waitsNanos = new ArrayList<>();
    var clients =
        new Object() {
          void arrive() {
            long arrivalNanos = nowNanos;
            var unused = large.submit(() -> serve(arrivalNanos));
          }

          boolean serve(long arrivalNanos) {
            nowNanos += taskNanos;
            if (waitsNanos.size() < 2_000) {
              waitsNanos.add(nowNanos - arrivalNanos);
              IntStream.range(0, 3).forEach(i -> arrive());
            }
            return true;
          }
        };
    clients.arrive();
    work();
    assertThat(waitsNanos).hasSize(2_000).allMatch(nanos -> nanos < timeoutNanos);
  }
}
