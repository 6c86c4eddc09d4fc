package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * maxmemory-clients disconnects the clients that hold the most memory, of whatever kind, and no
 * others.
 */
final class ClientMemoryTest {
  /** Leaves a request unfinished, and waits until the node holds it. */
  private static void hold(TestNode node, RespClient client, int bytes) {
    client.raw("*2\r\n$6\r\nEXISTS\r\n$" + bytes + "\r\n" + "x".repeat(bytes));
    await()
        .until(() ->
            node.context.clients().all().stream()
                .anyMatch(each ->
                    each.connection().remote().endsWith(":" + client.localPort())
                        && each.heldBytes() >= bytes));
  }

  @Test
  void evictsLargestClientsUntilWithinLimit() {
    try (TestNode node = TestNode.leading(1);
        RespClient admin = node.connect();
        RespClient small = node.connect();
        RespClient large = node.connect();
        RespClient spared = node.connect()) {
      spared.expect("CLIENT NO-EVICT ON", "OK");
      hold(node, small, 100_000);
      hold(node, large, 400_000);
      hold(node, spared, 500_000);
      admin.expect("CONFIG SET maxmemory 8m maxmemory-clients 10%", "OK");
      assertThat(large.isClosedByServer()).isTrue();
      for (RespClient each : List.of(small, spared)) {
        each.raw("\r\n");
        each.expectNext("0");
      }
      assertThat(admin.call("INFO stats")).contains("evicted_clients:1\r");
    }
  }

  @Test
  void watchedSubscribedAndTrackedNamesCount() {
    for (List<String> args :
        List.of(
            List.of("WATCH", " {a}"),
            List.of("SUBSCRIBE", " "),
            List.of("CLIENT TRACKING ON BCAST", " PREFIX "))) {
      try (TestNode node = TestNode.leading(1);
          RespClient client = node.connect()) {
        client.expect("CONFIG SET maxmemory-clients 1", "OK");
        client.pipeline(
            args.get(0)
                + IntStream.range(1000, 1500)
                    .mapToObj(i -> args.get(1) + i)
                    .collect(Collectors.joining()));
        assertThat(client.readToEnd()).as("the request itself was within the limit").isNotEmpty();
        assertThat(node.context.counters().evictedClients.sum()).isOne();
      }
    }
  }
}
