package io.flotilla.chaos.clients;

import static io.flotilla.chaos.resp.RespValue.text;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.chaos.ledger.SlotClient;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.proto.admin.ListOperationsRequest;
import io.flotilla.proto.admin.MoveSlotsRequest;
import io.flotilla.proto.admin.OperationState;
import io.flotilla.proto.admin.SlotRange;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * While its slot moves, a client sees only MOVED, whatever it is doing, and sees nothing if one
 * node leads both shards. Four shards on three nodes cover both cases.
 */
@Tag("cluster")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class MovingSlotsTest {
  private final ProcessCluster cluster = ProcessCluster.startStable(3, "--shards", "4");

  /**
   * A shard with the same leader as {@link #sameLeader}; {@link #otherLeader} has a different
   * leader.
   */
  private int home;

  private int sameLeader;
  private int otherLeader;

  @BeforeEach
  void findShards() {
    cluster.awaitSettled();
    List<List<Integer>> byLeader =
        IntStream.range(0, 4)
            .boxed()
            .collect(Collectors.groupingBy(cluster::leaderOf))
            .values()
            .stream()
            .sorted(Comparator.comparingInt(List::size))
            .toList();
    home = byLeader.getLast().getFirst();
    sameLeader = byLeader.getLast().getLast();
    otherLeader = byLeader.getFirst().getFirst();
  }

  @AfterAll
  void replicasAgree() throws Exception {
    try (cluster) {
      cluster.run(cluster::assertReplicasAgree);
    }
  }

  private void move(String key, int shard) {
    int slot = SlotClient.slotOf(key);
    cluster.call(admin ->
        admin.moveSlots(
            MoveSlotsRequest.newBuilder()
                .addSlots(SlotRange.newBuilder().setFirst(slot).setLast(slot))
                .setToShard("" + shard)
                .build()));
    awaitMoves();
  }

  private void awaitMoves() {
    await()
        .pollInterval(Duration.ofMillis(20))
        .untilAsserted(() ->
            assertThat(
                    cluster
                        .call(admin ->
                            admin.listOperations(ListOperationsRequest.getDefaultInstance()))
                        .getOperationsList())
                .allMatch(each -> each.getState() == OperationState.OPERATION_STATE_DONE));
  }

  private int port(int shard) {
    return cluster.client(cluster.leaderOf(shard)).getPort();
  }

  private RespConnection connectTo(int shard) throws IOException {
    return RespConnection.open("127.0.0.1", port(shard), TestTimeouts.WAIT);
  }

  private RespValue moved(String key, int shard) {
    return new RespValue.Failure("MOVED " + SlotClient.slotOf(key) + " 127.0.0.1:" + port(shard));
  }

  @Test
  void pipelineKeepsOrder() throws IOException {
    move("count", home);
    move("stays", home);
    CompletableFuture<Void> moves =
        CompletableFuture.runAsync(() ->
            IntStream.range(0, 10).forEach(i -> move("count", i % 2 == 0 ? sameLeader : home)));
    try (RespConnection client = connectTo(home)) {
      for (long sent = 0, read = 0; !moves.isDone(); ) {
        for (; sent < read + 20; sent++) {
          client.write("INCR", "count");
          client.write("INCR", "stays");
          client.flush();
        }
        assertThat(List.of(client.read(), client.read()))
            .containsOnly(new RespValue.Number(++read));
      }
    }
    moves.join();
  }

  @Test
  void blockedClientFollowsSlot() throws IOException {
    move("jobs", home);
    try (RespConnection worker = connectTo(home);
        RespConnection other = connectTo(home)) {
      waitForJobs(worker, other);
      move("jobs", sameLeader);
      other.call("RPUSH", "jobs", "one");
      assertThat(RespValue.elements(worker.read()))
          .map(RespValue::text)
          .containsExactly("jobs", "one");

      String id = Long.toString(RespValue.number(worker.call("CLIENT", "ID")));
      waitForJobs(worker, other);
      move("jobs", home);
      other.call("CLIENT", "UNBLOCK", id);
      assertThat(worker.read()).isEqualTo(new RespValue.Null());

      waitForJobs(worker, other);
      move("jobs", otherLeader);
      assertThat(worker.read()).isEqualTo(moved("jobs", otherLeader));
    }
  }

  private static void waitForJobs(RespConnection worker, RespConnection other) throws IOException {
    worker.write("BLPOP", "jobs", "0");
    worker.flush();
    await().until(() -> text(other.call("INFO", "clients")).contains("blocked_clients:1"));
  }

  @Test
  void movedWatchedKeyCountsAsModified() throws IOException {
    try (RespConnection client = connectTo(home)) {
      for (List<Integer> route : List.of(List.of(sameLeader), List.of(otherLeader, home))) {
        move("watched", home);
        client.call("WATCH", "watched");
        route.forEach(shard -> move("watched", shard));
        client.call("MULTI");
        client.call("SET", "watched", "1");
        assertThat(client.call("EXEC")).isEqualTo(new RespValue.Null());
      }
    }
  }

  @Test
  void subscribersAndCachesAreNotified() throws IOException {
    move("news", home);
    try (RespConnection subscriber = connectTo(home);
        RespConnection cache = connectTo(home);
        RespConnection reader = connectTo(home)) {
      subscriber.call("SSUBSCRIBE", "news");
      reader.call(
          "CLIENT",
          "TRACKING",
          "ON",
          "REDIRECT",
          Long.toString(RespValue.number(cache.call("CLIENT", "ID"))));
      cache.call("SUBSCRIBE", "__redis__:invalidate");
      reader.call("GET", "news");
      move("news", otherLeader);
      assertThat(text(RespValue.elements(subscriber.read()).getFirst())).isEqualTo("sunsubscribe");
      assertThat(text(RespValue.elements(cache.read()).get(1))).isEqualTo("__redis__:invalidate");
    }
  }

  /** Expiring a key that is larger than a log entry also needs a chunked command. */
  @Test
  void largeKeyMovesViaCliAndExpiresAtDestination() throws IOException {
    String key = "{large}" + "k".repeat(3 << 20);
    String slot = Integer.toString(SlotClient.slotOf(key));
    move(key, home);
    try (RespConnection from = connectTo(home);
        RespConnection to = connectTo(otherLeader)) {
      from.call("SET", key, "v".repeat(5 << 20), "EX", "1000");
      assertThat(cluster.flotilla("slots", "move", slot, "--to", "" + otherLeader).output())
          .contains("done: 1 of 1 slots moved to shard " + otherLeader + ", with 1 keys");
      assertThat(from.call("STRLEN", key)).isEqualTo(moved(key, otherLeader));
      assertThat(to.call("STRLEN", key)).isEqualTo(new RespValue.Number(5 << 20));
      assertThat(to.call("PEXPIRE", key, "1", "XX")).isEqualTo(new RespValue.Number(1));
      await().until(() -> RespValue.number(to.call("CLUSTER", "COUNTKEYSINSLOT", slot)) == 0);
    }
  }

  @Test
  void abandonedSetslotLeavesNoOpenMigration() throws IOException {
    String slot = Integer.toString(SlotClient.slotOf("tool"));
    move("tool", home);
    try (RespConnection from = connectTo(home);
        RespConnection to = connectTo(otherLeader)) {
      from.call("SET", "tool", "v");
      assertThat(
              text(
                  from.call(
                      "CLUSTER", "SETSLOT", slot, "MIGRATING", text(to.call("CLUSTER", "MYID")))))
          .isEqualTo("OK");
      awaitMoves();
      assertThat(text(to.call("GET", "tool"))).isEqualTo("v");
      assertThat(
              text(
                  from.call(
                      "MIGRATE",
                      "127.0.0.1",
                      "" + port(otherLeader),
                      "",
                      "0",
                      "1000",
                      "KEYS",
                      "tool")))
          .isEqualTo("OK");

      assertThat(
              text(
                  to.call(
                      "CLUSTER",
                      "MIGRATESLOTS",
                      "SLOTSRANGE",
                      slot,
                      slot,
                      "NODE",
                      text(from.call("CLUSTER", "MYID")))))
          .isEqualTo("OK");
      await()
          .until(() ->
              RespValue.elements(
                      RespValue.elements(to.call("CLUSTER", "GETSLOTMIGRATIONS")).getFirst())
                  .contains(new RespValue.Bulk("success")));
      assertThat(text(from.call("GET", "tool"))).isEqualTo("v");
    }
  }

  /** Each shard replies at a different instant, so a moving key could be missed by both. */
  @Test
  void leaderOfBothShardsAlwaysListsMovingKey() throws IOException {
    move("listed", home);
    try (RespConnection client = connectTo(home)) {
      client.call("SET", "listed", "v");
      CompletableFuture<Void> moves =
          CompletableFuture.runAsync(() ->
              IntStream.range(0, 10).forEach(i -> move("listed", i % 2 == 0 ? sameLeader : home)));
      while (!moves.isDone()) {
        assertThat(client.call("KEYS", "listed"))
            .isEqualTo(new RespValue.Array(List.of(new RespValue.Bulk("listed"))));
      }
      moves.join();
    }
  }

  /** An element cannot be split, so a restore must support commands as large as a client's. */
  @Test
  void largeElementIsRestoredDuringSlotMove(@TempDir Path directory) throws IOException {
    String file = directory.resolve("large.rdb").toString();
    move("element", home);
    try (RespConnection from = connectTo(home);
        RespConnection to = connectTo(otherLeader)) {
      from.call("HSET", "element", "field", "v".repeat(17 << 20));
      assertThat(
              cluster
                  .flotilla("backup", file, "--slots", "" + SlotClient.slotOf("element"))
                  .exitCode())
          .isZero();
      from.call("DEL", "element");
      CompletableFuture<Launcher.Result> restore =
          CompletableFuture.supplyAsync(() -> cluster.flotilla("import", file));
      do {
        move("element", home);
        move("element", otherLeader);
      } while (!restore.isDone());
      assertThat(restore.join().exitCode()).as(restore.join().output()).isZero();
      assertThat(to.call("HSTRLEN", "element", "field")).isEqualTo(new RespValue.Number(17 << 20));
      to.call("DEL", "element");
    }
  }
}
