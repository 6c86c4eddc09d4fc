package io.flotilla.node.search;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** The cancellation of calls. */
final class SearchCallsTest {
  private static final NodeId NODE = new NodeId("f".repeat(40));

  private final MemoryPool pool = new MemoryPool(16 << 20);
  private final ResultMemory memory = new ResultMemory(pool);
  private final SearchCalls calls = new SearchCalls(NODE, memory, new HeldViews(memory, () -> 0));

  @Test
  void cancellationThatOvertakesItsCallStopsIt() {
    calls.cancel(NODE, 7);
    assertThat(startsCancelled(8)).isFalse();
    assertThat(startsCancelled(7)).isTrue();
  }

  @Test
  void transferThatOutlivesItsQueryKeepsItsPartOfTheReservation() {
    ResultMemory.Reservation query = memory.new Reservation();
    query.add(300_000);

    long afterQuery =
        query.pinning(
            100_000,
            () -> {
              query.close();
              return pool.reservedBytes();
            });

    assertThat(afterQuery).isEqualTo(100_000);
    assertThat(pool.reservedBytes()).isZero();
  }

  private boolean startsCancelled(long id) {
    AtomicBoolean isCancelled = new AtomicBoolean();
    return calls
        .cancellable(
            id, () -> isCancelled.set(true), () -> isCancelled.get() ? Reply.ONE : Reply.ZERO)
        .equals(Reply.ONE);
  }
}
