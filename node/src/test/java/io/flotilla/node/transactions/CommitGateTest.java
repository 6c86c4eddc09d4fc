package io.flotilla.node.transactions;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

final class CommitGateTest {
  private final List<Runnable> timers = new ArrayList<>();
  private final CommitGate gate = newGate();

  private CommitGate newGate() {
    return new CommitGate((task, nanos) -> timers.add(task));
  }

  @Test
  void pauseWaitsForCommittingTransactionsAndHoldsLaterOnes() {
    CommitGate.Passage committing = gate.enter();
    CompletableFuture<Void> quiet = gate.pause(7, 1, 1);
    CommitGate.Passage later = gate.enter();
    assertThat(committing.admitted).isDone();
    assertThat(quiet).isNotDone();

    committing.close();
    assertThat(quiet).isDone();
    assertThat(later.admitted).isNotDone();
    gate.resume(7);
    assertThat(later.admitted).isDone();
  }

  @Test
  void pauseEndsWithItsLease() {
    gate.enter();
    CompletableFuture<Void> quiet = gate.pause(7, 1, 1);
    CommitGate.Passage held = gate.enter();
    timers.forEach(Runnable::run);
    assertThat(List.of(quiet, held.admitted)).allMatch(CompletableFuture::isDone);
  }

  @Test
  void pausesOfAGenerationShareTheWaitAndLaterOnesLetTransactionsPass() {
    var unused = gate.pause(7, 1, 1);
    CommitGate.Passage held = gate.enter();
    assertThat(gate.pause(8, 1, 1)).isDone();
    CompletableFuture<Void> next = gate.pause(9, 2, 1);

    gate.resume(7);
    assertThat(held.admitted).isNotDone();
    gate.resume(8);
    assertThat(held.admitted).isDone();
    assertThat(next).isNotDone();
    held.close();
    assertThat(next).isDone();
  }

  /** Pauses reach the gates in any order, and no lease ends. */
  @Test
  void gatesOfSeveralNodesDoNotDeadlock() {
    for (int seed = 0; seed < 300; seed++) {
      Random random = new Random(seed);
      List<CommitGate> gates = List.of(newGate(), newGate(), newGate());
      List<Runnable> events = new ArrayList<>();
      List<CompletableFuture<?>> ends = new ArrayList<>();
      for (int i = 0; i < 6; i++) {
        ends.add(list(gates, i, 1 + random.nextInt(3), events));
        ends.add(commit(gates.get(random.nextInt(gates.size())), events));
      }
      while (!events.isEmpty()) {
        events.remove(random.nextInt(events.size())).run();
      }
      assertThat(ends).as("seed %d", seed).allMatch(CompletableFuture::isDone);
    }
  }

  private static CompletableFuture<?> list(
      List<CommitGate> gates, long id, long generation, List<Runnable> events) {
    CompletableFuture<?> quiet = CompletableFuture.completedFuture(null);
    for (CommitGate each : gates) {
      CompletableFuture<Void> arrived = new CompletableFuture<>();
      events.add(() -> arrived.complete(null));
      quiet =
          CompletableFuture.allOf(
              quiet, arrived.thenCompose(none -> each.pause(id, generation, 1)));
    }
    return quiet.thenRun(() -> gates.forEach(each -> events.add(() -> each.resume(id))));
  }

  private static CompletableFuture<?> commit(CommitGate at, List<Runnable> events) {
    CompletableFuture<CommitGate.Passage> entered = new CompletableFuture<>();
    events.add(() -> entered.complete(at.enter()));
    return entered.thenCompose(
        passage -> passage.admitted.thenRun(() -> events.add(passage::close)));
  }
}
