package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestTimeouts;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** One at a time, in order of arrival. */
class SerialExecutorTest {
  @Test
  void whoFindsItFreeEntersAndOthersWaitInOrder() {
    Queue<Runnable> threads = new ArrayDeque<>();
    SerialExecutor lane = new SerialExecutor(threads::add);
    List<String> ran = new ArrayList<>();
    assertThat(lane.tryEnter()).isTrue();
    lane.execute(() -> ran.add("first"));
    lane.execute(() -> ran.add("second"));
    assertThat(lane.tryEnter()).isFalse();
    assertThat(threads).isEmpty();
    lane.leave();
    assertThat(lane.tryEnter()).as("before those who wait").isFalse();
    assertThat(threads).hasSize(1);
    threads.remove().run();
    assertThat(ran).containsExactly("first", "second");
    assertThat(threads).isEmpty();
    assertThat(lane.tryEnter()).isTrue();
  }

  @Test
  void manyThreadsNeverMeetInside() throws Exception {
    int tasks = 20_000;
    CountDownLatch done = new CountDownLatch(tasks);
    AtomicInteger inside = new AtomicInteger();
    Queue<Integer> met = new ConcurrentLinkedQueue<>();
    Runnable task =
        () -> {
          int others = inside.getAndIncrement();
          if (others > 0) {
            met.add(others);
          }
          inside.decrementAndGet();
          done.countDown();
        };
    try (ExecutorService threads = Executors.newFixedThreadPool(6)) {
      SerialExecutor lane = new SerialExecutor(threads);
      for (int i = 0; i < tasks; i++) {
        threads.execute(() -> {
          if (lane.tryEnter()) {
            task.run();
            lane.leave();
          } else {
            lane.execute(task);
          }
        });
      }
      assertThat(done.await(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    }
    assertThat(met).isEmpty();
  }
}
