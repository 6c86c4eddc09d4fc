package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.testing.TestTimeouts;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tasks run one at a time and in order, whichever thread runs them. */
class CallerRunsLoopTest {
  private final List<Throwable> failures = new CopyOnWriteArrayList<>();
  private final CallerRunsLoop loop = new CallerRunsLoop("loop-under-test", failures::add);

  @AfterEach
  void close() {
    loop.close();
  }

  @Test
  void idleLoopRunsTaskOnCaller() {
    Thread[] ran = new Thread[1];
    assertThat(
            loop.tryRun(() -> {
              ran[0] = Thread.currentThread();
              assertThat(loop.isOnLoop()).isTrue();
            }))
        .isTrue();
    assertThat(ran[0]).isSameAs(Thread.currentThread());
    assertThat(loop.isOnLoop()).isFalse();
    assertThat(failures).isEmpty();
  }

  @Test
  void busyLoopDoesNotRunTaskOnCaller() throws Exception {
    CountDownLatch started = new CountDownLatch(1);
    CountDownLatch end = new CountDownLatch(1);
    loop.execute(() -> {
      started.countDown();
      awaitQuietly(end);
    });
    started.await();
    assertThat(loop.tryRun(() -> {})).isFalse();
    end.countDown();
  }

  @Test
  void tryRunIsNotReentrant() {
    boolean[] nested = new boolean[1];
    loop.tryRun(() -> nested[0] = loop.tryRun(() -> {}));
    assertThat(nested[0]).isFalse();
  }

  @Test
  void concurrentTasksRunSeriallyInPerThreadOrder() throws Exception {
    int threads = 4;
    int each = 20_000;
    int[] unguarded = new int[1];
    AtomicInteger inside = new AtomicInteger();
    List<List<Integer>> seen = new ArrayList<>();
    List<Thread> workers = new ArrayList<>();
    for (int t = 0; t < threads; t++) {
      List<Integer> mine = new ArrayList<>();
      seen.add(mine);
      int seed = t;
      workers.add(
          new Thread(() -> {
            for (int i = 0; i < each; i++) {
              int n = i;
              Runnable task =
                  () -> {
                    if (inside.incrementAndGet() != 1) {
                      throw new AssertionError("two at once");
                    }
                    unguarded[0]++;
                    mine.add(n);
                    inside.decrementAndGet();
                  };
              if ((i + seed) % 3 != 0 || !loop.tryRun(task)) {
                loop.execute(task);
              }
            }
          }));
    }
    workers.forEach(Thread::start);
    for (Thread w : workers) {
      w.join();
    }
    assertThat(loop.call(() -> unguarded[0])).isEqualTo(threads * each);
    for (List<Integer> one : seen) {
      assertThat(one).hasSize(each).isSorted();
    }
    assertThat(failures).isEmpty();
  }

  /** Blocks the thread that adds a given task, before or after adding it. */
  private static final class HoldingQueue extends ConcurrentLinkedQueue<Runnable> {
    private static final long serialVersionUID = 1;

    private final transient Runnable held;
    private final boolean before;
    private final transient CountDownLatch reached = new CountDownLatch(1);
    private final transient CountDownLatch release = new CountDownLatch(1);

    HoldingQueue(Runnable held, boolean before) {
      this.held = held;
      this.before = before;
    }

    @Override
    public boolean add(Runnable task) {
      if (!task.equals(held)) {
        return super.add(task);
      }
      if (!before) {
        super.add(task);
      }
      reached.countDown();
      awaitQuietly(release);
      return !before || super.add(task);
    }
  }

  /**
   * Raft's apply thread submits one entry while the loop is busy and the next when it seems idle.
   * While another thread was in the middle of submitting a task, the loop used to run that task
   * against the entry's count, seem idle, and let the next entry run first.
   */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void orderIsPreservedDuringConcurrentAdd(boolean before) throws Exception {
    List<String> ran = new CopyOnWriteArrayList<>();
    Runnable third = () -> ran.add("third");
    HoldingQueue queue = new HoldingQueue(third, before);
    CallerRunsLoop loop = new CallerRunsLoop("loop-with-a-held-thread", failures::add, queue);
    CountDownLatch end = new CountDownLatch(1);
    loop.execute(() -> awaitQuietly(end));
    Thread other = new Thread(() -> loop.execute(third));
    other.start();
    queue.reached.await();
    loop.execute(() -> ran.add("first"));
    end.countDown();
    Runnable second = () -> ran.add("second");
    while (!loop.tryRun(second)) {
      if (ran.contains("first")) {
        loop.execute(second);
        break;
      }
      Thread.onSpinWait();
    }
    queue.release.countDown();
    other.join();
    loop.call(() -> true);
    loop.close();
    assertThat(ran).hasSize(3).containsSubsequence("first", "second");
    assertThat(failures).isEmpty();
  }

  @Test
  void callWaitsForLoopAndRethrows() throws Exception {
    CountDownLatch end = new CountDownLatch(1);
    loop.execute(() -> awaitQuietly(end));
    end.countDown();
    assertThat(loop.call(() -> "answer")).isEqualTo("answer");
    assertThatThrownBy(() ->
            loop.call(() -> {
              throw new java.io.IOException("thrown");
            }))
        .isInstanceOf(java.io.IOException.class)
        .hasMessage("thrown");
    assertThat(failures).isEmpty();
  }

  @Test
  void failureIsReportedAndLoopContinues() throws Exception {
    loop.execute(() -> {
      throw new IllegalStateException("a bug");
    });
    assertThat(loop.call(() -> 1)).isEqualTo(1);
    assertThat(failures).singleElement().satisfies(f -> assertThat(f).hasMessage("a bug"));
  }

  @Test
  void closeDrainsQueueThenRejectsTasks() {
    AtomicInteger ran = new AtomicInteger();
    for (int i = 0; i < 1000; i++) {
      loop.execute(ran::incrementAndGet);
    }
    loop.close();
    assertThat(ran).hasValue(1000);
    assertThatThrownBy(() -> loop.execute(() -> {})).isInstanceOf(RejectedExecutionException.class);
    assertThat(loop.tryRun(() -> {})).isFalse();
    loop.close();
  }

  @Test
  void stoppedLoopDropsTasks() throws Exception {
    AtomicInteger ran = new AtomicInteger();
    loop.stop();
    loop.execute(ran::incrementAndGet);
    loop.tryRun(ran::incrementAndGet);
    loop.close();
    assertThat(ran).hasValue(0);
  }

  private static void awaitQuietly(CountDownLatch latch) {
    try {
      if (!latch.await(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS)) {
        throw new AssertionError("the latch did not open");
      }
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }
}
