package io.flotilla.node.peer;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests which nodes a task waits for, and for how long. */
final class AckWaitersTest {
  private static final NodeId A = new NodeId("a".repeat(40));
  private static final NodeId B = new NodeId("b".repeat(40));

  private long nowNanos;
  private final List<Runnable> timers = new ArrayList<>();
  private final List<Long> released = new ArrayList<>();
  private final AckWaiters waiters = new AckWaiters(new Timers(), () -> nowNanos);

  AckWaitersTest() {
    waiters.acknowledged(A, 0);
    waiters.acknowledged(B, 0);
  }

  @Test
  void taskWaitsForEveryConnectedNode() {
    awaitB(1);
    awaitB(2);
    assertThat(released).isEmpty();
    waiters.acknowledged(B, 1);
    assertThat(released).containsExactly(1L);
    waiters.disconnected(B);
    assertThat(released).containsExactly(1L, 2L);
  }

  @Test
  void silentNodeIsNotAwaitedAgainUntilItCatchesUp() {
    awaitB(1);
    advance(AckWaiters.TIMEOUT_NANOS - 1);
    assertThat(released).isEmpty();
    advance(1);
    awaitB(2);
    assertThat(released).containsExactly(1L, 2L);

    waiters.acknowledged(B, 2);
    awaitB(3);
    assertThat(released).containsExactly(1L, 2L);
  }

  @Test
  void timerOfAnEarlierTaskDoesNotEndALaterWait() {
    awaitB(1);
    nowNanos = AckWaiters.TIMEOUT_NANOS - 1;
    awaitB(2);
    waiters.acknowledged(B, 1);
    advance(1);
    assertThat(released).containsExactly(1L);
    advance(AckWaiters.TIMEOUT_NANOS);
    assertThat(released).containsExactly(1L, 2L);
  }

  private void awaitB(long position) {
    waiters.await(position, () -> released.add(position));
    waiters.acknowledged(A, position);
  }

  private void advance(long nanos) {
    nowNanos += nanos;
    timers.removeFirst().run();
  }

  private final class Timers implements ConnectionLoop {
    @Override
    public void execute(Runnable task) {
      task.run();
    }

    @Override
    public void schedule(Runnable task, long delayNanos) {
      timers.add(task);
    }

    @Override
    public boolean isOnLoop() {
      return true;
    }
  }
}
