package io.flotilla.node.tracking;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import java.io.IOException;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A redirect to another node never loses an invalidation silently. */
final class RemoteInvalidationsTest implements RemoteInvalidations.TargetNode {
  private record Delivery(List<List<String>> messages, CompletableFuture<Boolean> response) {}

  private final TestNode node = TestNode.leading(1);
  private final RespClient client = node.connect();
  private final Queue<Delivery> deliveries = new ConcurrentLinkedQueue<>();
  private final AtomicLong bytes = new AtomicLong();
  private final AtomicInteger releases = new AtomicInteger();
  private final RemoteInvalidations sender;

  RemoteInvalidationsTest() {
    client.call("HELLO 3");
    sender = new RemoteInvalidations(node.context.clients().all().getFirst(), 7, this, bytes);
  }

  @AfterEach
  void close() {
    client.close();
    node.close();
  }

  @Override
  public CompletableFuture<Boolean> deliver(List<List<String>> messages) {
    Delivery delivery = new Delivery(messages, new CompletableFuture<>());
    deliveries.add(delivery);
    return delivery.response();
  }

  @Override
  public void release() {
    releases.incrementAndGet();
  }

  private CompletableFuture<Boolean> expectDelivery(String messages) {
    await().until(() -> !deliveries.isEmpty());
    assertThat(deliveries.element().messages()).hasToString(messages);
    return deliveries.remove().response();
  }

  @Test
  void lostBatchBreaksTheRedirectUntilEverythingIsInvalidated() {
    sender.invalidate(List.of("a"));
    expectDelivery("[[a]]").completeExceptionally(new IOException());
    client.expectNext("push[\"tracking-redir-broken\", 7]");
    assertThat(sender.isBroken()).isTrue();
    assertThat(sender.delivered()).isDone();

    expectDelivery("[[]]").complete(true);
    await().until(() -> !sender.isBroken());
    assertThat(bytes).hasValue(0);
  }

  @Test
  void backlogIsBoundedAndOutlivesItsOwner() {
    sender.invalidate(List.of("a"));
    CompletableFuture<Boolean> first = expectDelivery("[[a]]");
    List.of("b".repeat(2 << 20), "c".repeat(2 << 20), "d")
        .forEach(key -> sender.invalidate(List.of(key)));
    CompletableFuture<Boolean> delivered = sender.delivered();
    sender.close();
    first.complete(true);

    CompletableFuture<Boolean> second = expectDelivery("[[], [d]]");
    assertThat(delivered).isNotDone();
    second.complete(true);
    await().until(delivered::isDone);
    assertThat(releases).hasValue(1);
    assertThat(bytes).hasValue(0);
  }
}
