package io.flotilla.node.forwarding;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.ids.NodeId;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** A plain client's ID identifies its node, however many connections the node has accepted. */
final class ClientIdsTest {
  private static final NodeId NODE = new NodeId("ff".repeat(20));

  @Test
  void counterWrapsAroundAndSkipsConnectedClients() {
    AtomicLong counter = new AtomicLong();
    long connected = ClientIds.next(NODE, counter::incrementAndGet, id -> false);
    counter.set((1L << 32) - 2);

    for (int i = 0; i < 4; i++) {
      long next = ClientIds.next(NODE, counter::incrementAndGet, id -> id == connected);

      assertThat(ClientIds.belongsTo(next, NODE)).as("%x belongs to its node", next).isTrue();
      assertThat(next).isNotEqualTo(connected).isLessThan(1L << 53);
    }
  }
}
