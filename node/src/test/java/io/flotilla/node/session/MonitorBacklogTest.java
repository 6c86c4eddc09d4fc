package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.heap.MemoryUse;
import io.flotilla.statemachine.bytes.Ascii;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The lines that wait for a monitor's event loop are reserved and limited. */
final class MonitorBacklogTest {
  private static final String TEXT = "x".repeat(30_000);

  private final TestNode node = TestNode.leading(1);
  private final RespClient monitor = node.connect().expect("MONITOR", "OK");
  private final Session session = node.context.clients().monitors().getFirst();

  @AfterEach
  void stop() {
    monitor.close();
    node.close();
  }

  @Test
  void linesAreReservedUntilTheyAreSentInOrder() {
    assertThat(reservedAfterBurst(100)).isBetween(3_000_000L, 3_100_000L);

    for (int i = 0; i < 100; i++) {
      assertThat(monitor.reply()).endsWith("\"ECHO\" \"" + i + TEXT + '"');
    }
    await().until(() -> reservedBytes() == 0);
  }

  @Test
  void monitorThatFallsTooFarBehindIsDisconnected() {
    assertThat(reservedAfterBurst(1200)).isLessThanOrEqualTo(32L << 20);

    assertThat(monitor.readToEnd()).isEmpty();
    assertThat(node.context.counters().outputLimitDisconnections.sum()).isOne();
    await().until(() -> reservedBytes() == 0);
  }

  /** Shows commands while the monitor's loop is busy, as a client on another loop would. */
  private long reservedAfterBurst(int commands) {
    return CompletableFuture.supplyAsync(
            () -> {
              for (int i = 0; i < commands; i++) {
                byte[][] argv = {Ascii.bytes("ECHO"), Ascii.bytes(i + TEXT)};
                Monitor.feed(session, 0, argv);
              }
              return reservedBytes();
            },
            session.connection().loop()::execute)
        .join();
  }

  private long reservedBytes() {
    return node.heap.pool().reservedBytes(MemoryUse.DIAGNOSTICS);
  }
}
