package io.flotilla.node.raft.transport;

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

/** Tasks run one at a time, in arrival order. */
class SerialExecutorTest {
  @Test
  void callerEntersWhenIdleAndOthersQueueInOrder() {
    Queue<Runnable> threads = new ArrayDeque<>();
    SerialExecutor serial = new SerialExecutor(threads::add);
    List<String> ran = new ArrayList<>();
    assertThat(serial.tryEnter()).isTrue();
    serial.execute(() -> ran.add("first"));
    serial.execute(() -> ran.add("second"));
    assertThat(serial.tryEnter()).isFalse();
    assertThat(threads).isEmpty();
    serial.leave();
    assertThat(serial.tryEnter()).as("ahead of queued tasks").isFalse();
    assertThat(threads).hasSize(1);
    threads.remove().run();
    assertThat(ran).containsExactly("first", "second");
    assertThat(threads).isEmpty();
    assertThat(serial.tryEnter()).isTrue();
  }

  @Test
  void concurrentTasksNeverOverlap() throws Exception {
    int tasks = 20_000;
    CountDownLatch done = new CountDownLatch(tasks);
    AtomicInteger inside = new AtomicInteger();
    Queue<Integer> overlaps = new ConcurrentLinkedQueue<>();
    Runnable task =
        () -> {
          int others = inside.getAndIncrement();
          if (others > 0) {
            overlaps.add(others);
          }
          inside.decrementAndGet();
          done.countDown();
        };
    try (ExecutorService threads = Executors.newFixedThreadPool(6)) {
      SerialExecutor serial = new SerialExecutor(threads);
      for (int i = 0; i < tasks; i++) {
        threads.execute(() -> {
          if (serial.tryEnter()) {
            task.run();
            serial.leave();
          } else {
            serial.execute(task);
          }
        });
      }
      assertThat(done.await(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    }
    assertThat(overlaps).isEmpty();
  }
}
