package io.flotilla.node.clusterwide;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.session.TestNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests the end of a subscription, and a subscriber that does not answer. */
final class MonitorSenderTest {
  private record Batch(List<byte[]> lines, CompletableFuture<Boolean> answer) {}

  private final List<Batch> sent = new ArrayList<>();
  private boolean registered;
  private final MonitorSender sender =
      new MonitorSender(
          monitors -> registered = monitors != null,
          Runnable::run,
          (node, lines) -> {
            sent.add(new Batch(lines, new CompletableFuture<>()));
            return sent.getLast().answer();
          },
          new MemoryPool(1L << 30));

  @Test
  void subscriptionEndsUnlessItWasRenewed() {
    sender.subscribe(TestNode.B);
    sender.show("first");
    sender.subscribe(TestNode.B);
    sent.getLast().answer().complete(false);
    assertThat(registered).isTrue();

    sender.show("second");
    sent.getLast().answer().completeExceptionally(new IOException("connection lost"));
    assertThat(registered).isFalse();
  }

  @Test
  void nodeThatFallsBehindLearnsOfTheLoss() {
    sender.subscribe(TestNode.B);
    String line = "x".repeat(MonitorSender.MAX_QUEUED_BYTES / 500);
    for (int i = 0; i < 600; i++) {
      sender.show(line);
    }
    assertThat(sent).hasSize(16);

    List.copyOf(sent).forEach(batch -> batch.answer().complete(true));
    assertThat(sent).hasSize(17);
    assertThat(sent.getLast().lines()).isEmpty();
  }
}
