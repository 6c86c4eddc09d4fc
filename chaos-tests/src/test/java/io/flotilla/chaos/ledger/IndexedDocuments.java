package io.flotilla.chaos.ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;

/** A search index whose documents are spread over all shards, and grow in number. */
public final class IndexedDocuments {
  private static final String INDEX = "documents";
  private static final String SEARCH =
      "FT.SEARCH " + INDEX + " running SORTBY rank NOCONTENT LIMIT 0 10000";
  private static final int BATCH = 20;

  private final List<InetSocketAddress> nodes;
  private int count;

  /** Creates the index, with its first documents. */
  public IndexedDocuments(List<InetSocketAddress> nodes) throws IOException {
    this.nodes = List.copyOf(nodes);
    assertThat(call(nodes.getFirst(), "FT.CREATE " + INDEX + " SCHEMA title TEXT rank NUMERIC"))
        .isEqualTo(new RespValue.Simple("OK"));
    add();
  }

  /** Writes further documents. A majority of the nodes must run. */
  public void add() {
    try (SlotClient client = new SlotClient(nodes, TestTimeouts.WAIT, new Random(TestSeed.get()))) {
      for (int end = count + BATCH; count < end; count++) {
        String[] write = {"HSET", key(count), "title", "it runs", "rank", Integer.toString(count)};
        await("the write of " + key(count))
            .atMost(TestTimeouts.WAIT)
            .pollDelay(Duration.ZERO)
            .until(() -> client.send(write) instanceof Outcome.Done);
      }
    }
  }

  /** Verifies that each node finds every document. An error is retried, a wrong result is not. */
  public void assertAllFound() {
    List<String> keys = IntStream.range(0, count).mapToObj(IndexedDocuments::key).toList();
    for (InetSocketAddress node : nodes) {
      RespValue reply =
          await("a search at " + node)
              .atMost(TestTimeouts.WAIT)
              .until(() -> call(node, SEARCH), value -> !(value instanceof RespValue.Failure));
      assertThat(RespValue.elements(reply).stream().skip(1).map(RespValue::text))
          .as("the documents at %s", node)
          .containsExactlyElementsOf(keys);
    }
  }

  private static RespValue call(InetSocketAddress node, String command) throws IOException {
    try (RespConnection connection =
        RespConnection.open(node.getHostString(), node.getPort(), TestTimeouts.WAIT)) {
      return connection.call(command.split(" ", -1));
    }
  }

  private static String key(int number) {
    return "document:" + number;
  }
}
