package io.flotilla.chaos.amplification;

import static java.util.Collections.nCopies;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.chaos.amplification.DrainingClient.Outcome;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * Data, requests, forwarded runs, replies and transactions use every node's heap at the same time.
 * A script keeps keys locked, so that requests accumulate until the nodes accept no more.
 */
@Tag("cluster")
final class AllAccountsTest {
  private static final int HEAP_MEBIBYTES = 512;
  private static final int HOT_KEYS = 8;

  /** With the bitmaps, three quarters of the data that this heap accepts. */
  private static final int DATA_KEYS = 1500;

  private static final int DATA_BYTES = 100_000;
  private static final int BITMAPS = 144;
  private static final int BITMAP_BYTES = 450_000;

  /** Forwarded runs have separate accounts below and above 512 KiB. */
  private static final String SMALL_VALUE = "x".repeat(400_000);

  private static final String LARGE_VALUE = "x".repeat(1_100_000);

  /** The highest limit, so that the script which holds the locks cannot reach it. */
  private static final long MAX_STEPS = 1_000_000_000_000L;

  /** Lets the requests that have got memory reach their leaders. */
  private static final Duration ACCUMULATION = Duration.ofSeconds(10);

  private static final String HOLD =
      """
      while redis.call('PUBSUB', 'NUMSUB', 'release')[2] == 0 do redis.call('EXISTS', KEYS[1]) end
      return 'released'
      """;
  private static final String GROW =
      "redis.call('EXISTS', KEYS[1]) return redis.call('SETRANGE', KEYS[2], ARGV[1], 'x')";
  private static final String WRITE_AND_READ =
      "redis.call('SETBIT', KEYS[1], 0, 1) return redis.call('GET', KEYS[1])";

  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  private Path directory = Path.of("");

  private final List<DrainingClient> idle = new ArrayList<>();
  private final Map<String, List<CompletableFuture<Outcome>>> outcomes = new TreeMap<>();
  private List<InetSocketAddress> ports = List.of();

  @Test
  void threeShardsSurviveAndRestart() {
    fillAndRestart(3);
  }

  @Test
  void sixteenShardsSurviveAndRestart() {
    fillAndRestart(16);
  }

  private void fillAndRestart(int shards) {
    try (SmallHeapCluster cluster = SmallHeapCluster.start(directory, HEAP_MEBIBYTES, shards)) {
      ports = cluster.plainPorts();
      cluster.plain(0).load(data());

      System.out.println(cluster.step("filling all accounts", () -> fill(cluster, shards)));

      cluster.assertAgreesAndRestarts();
    }
  }

  private static List<List<String>> data() {
    List<List<String>> all = new ArrayList<>();
    for (int i = 0; i < DATA_KEYS + BITMAPS; i++) {
      all.add(List.of("SETRANGE", "data" + i, "" + (i < BITMAPS ? BITMAP_BYTES : DATA_BYTES), "x"));
      all.add(List.of("PING")); // The pipeline is too large for one transaction.
    }
    return all;
  }

  /** Returns the number of clients by their kind and outcome. */
  private Map<String, Integer> fill(SmallHeapCluster cluster, int shards) throws IOException {
    cluster.maxSteps(MAX_STEPS);
    List<String> hold = new ArrayList<>(List.of("EVAL", HOLD, "" + HOT_KEYS));
    IntStream.range(0, HOT_KEYS).forEach(i -> hold.add(hot(i)));
    start("holder", 1, i -> List.of(hold));
    await("the locks").atMost(TestTimeouts.WAIT).until(() -> cluster.openTransactions() > 0);

    startTransactions(shards);
    await("transactions that hold locks while they wait")
        .atMost(TestTimeouts.WAIT)
        .until(() -> cluster.openTransactions() > HOT_KEYS);
    start("small SET", 240, i -> List.of(List.of("SET", hot(i), SMALL_VALUE)));
    List<CompletableFuture<Outcome>> large =
        start("large SET", 180, i -> List.of(List.of("SET", hot(i), LARGE_VALUE)));
    // A request may wait for memory as long as the holder's deadline before it is refused.
    await("large requests that wait or are refused at every node")
        .atMost(TestTimeouts.WAIT)
        .pollInterval(Duration.ofSeconds(1))
        .during(ACCUMULATION)
        .until(() -> {
          Set<Integer> full = new HashSet<>(cluster.nodesWithWaiters("large_requests"));
          IntStream.range(0, large.size())
              .filter(i -> large.get(i).isDone())
              .forEach(i -> full.add(i % ports.size()));
          return full.size() == ports.size();
        });
    // Replies come last, because a heap that they have filled admits no write that could wait.
    for (int i = 0; i < 24; i++) {
      sendWithoutReading(i, nCopies(100, List.of("GETRANGE", "data" + (BITMAPS + i), "1", "-1")));
      sendWithoutReading(
          i, nCopies(100, List.of("EVAL", WRITE_AND_READ, "1", "data" + (DATA_KEYS - i))));
    }
    // The requests keep waiting while other clients store as much as the nodes accept.
    List<CompletableFuture<Outcome>> filling =
        start(
            "filling", 300, i -> List.of(List.of("SETRANGE", "more" + i, "" + BITMAP_BYTES, "x")));
    await("the data")
        .atMost(TestTimeouts.WAIT)
        .until(() -> filling.stream().anyMatch(CompletableFuture::isDone));

    sendWithoutReading(0, List.of(List.of("SUBSCRIBE", "release")));
    Map<String, Integer> counts = new TreeMap<>();
    outcomes.forEach((kind, all) ->
        all.forEach(each -> counts.merge(kind + ": " + code(each.join()), 1, Integer::sum)));
    closeIdleClients();
    assertThat(counts).containsKey("holder: OK");
    assertThat(counts.keySet())
        .allMatch(each -> each.matches(".*: (OK|OOM|TRYAGAIN|TIMEOUT|CLUSTERDOWN)"));
    return counts;
  }

  private void startTransactions(int shards) {
    String growth = "" + (24 << 20) / shards; // within the budget of one command
    start("growth", 30, i -> List.of(List.of("EVAL", GROW, "2", hot(i), "grown" + i, growth)));
    start(
        "copy",
        BITMAPS,
        i ->
            List.of(
                List.of("MULTI"),
                List.of("SETBIT", "data" + i, "1", "1"),
                List.of("GET", "data" + i),
                List.of("DEL", hot(i)),
                List.of("EXEC")));
    start(
        "MSET",
        60,
        i ->
            List.of(
                List.of("MSET", hot(i), "1", "set" + i, i % 10 == 0 ? LARGE_VALUE : SMALL_VALUE)));
  }

  private static String hot(int client) {
    return "hot" + client % HOT_KEYS;
  }

  private static String code(Outcome outcome) {
    String error = outcome.error();
    return error == null ? "OK" : error.replaceAll(".*(OOM|TRYAGAIN|TIMEOUT|CLUSTERDOWN) .*", "$1");
  }

  /** Starts clients at the nodes in turn. */
  private List<CompletableFuture<Outcome>> start(
      String kind, int clients, IntFunction<List<List<String>>> requests) {
    List<CompletableFuture<Outcome>> started =
        IntStream.range(0, clients)
            .mapToObj(i ->
                CompletableFuture.supplyAsync(
                    () -> exchange(i, requests.apply(i)), Thread::startVirtualThread))
            .toList();
    outcomes.put(kind, started);
    return started;
  }

  private Outcome exchange(int client, List<List<String>> requests) {
    try {
      return DrainingClient.exchange(ports.get(client % ports.size()), requests);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void sendWithoutReading(int client, List<List<String>> requests) throws IOException {
    idle.add(new DrainingClient(ports.get(client % ports.size())));
    idle.getLast().send(requests);
  }

  @AfterEach
  void closeIdleClients() throws IOException {
    for (DrainingClient client : idle) {
      client.close();
    }
  }
}
