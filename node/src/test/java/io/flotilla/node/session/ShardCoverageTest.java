package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.shard.InMemoryShard;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that each keyless command presents the shards that a node leads as one keyspace. */
class ShardCoverageTest {
  private static void fill(RespClient client, int keys) {
    for (int i = 0; i < keys; i++) {
      client.expect("SET key" + i + " v", "OK");
    }
  }

  /** The keys in a rendered SCAN reply. */
  private static List<String> keys(String reply) {
    String keys = reply.substring(reply.indexOf(", [") + 3, reply.length() - 2);
    return keys.isEmpty() ? List.of() : List.of(keys.split(", ", -1));
  }

  private static List<String> scan(RespClient client) {
    List<String> found = new ArrayList<>();
    String cursor = "0";
    do {
      String reply = client.call("SCAN " + cursor + " COUNT 7");
      cursor = reply.substring(2, reply.indexOf('"', 2));
      found.addAll(keys(reply));
    } while (!cursor.equals("0"));
    return found;
  }

  @Test
  void countsAndListsCoverAllShards() {
    try (TestNode node = TestNode.leading(3);
        RespClient client = node.connect()) {
      client.expect("DBSIZE", "0").expect("RANDOMKEY", "nil");
      assertThat(scan(client)).isEmpty();
      fill(client, 60);
      client.expect("DBSIZE", "60");
      assertThat(client.call("KEYS *").split(", ", -1)).hasSize(60);
      assertThat(client.call("RANDOMKEY")).startsWith("\"key");
      client.expect("SCAN x", "(error) ERR invalid cursor");
      client.expect("FLUSHALL", "OK").expect("DBSIZE", "0");
      client.expect("FLUSHALL now", "(error) ERR syntax error");
    }
  }

  @Test
  void scanReturnsEveryKeyOfEveryShardOnce() {
    try (TestNode node = TestNode.leading(3);
        RespClient client = node.connect()) {
      fill(client, 100);
      List<String> found = scan(client);
      assertThat(found).hasSize(100);
      assertThat(new TreeSet<>(found)).hasSize(100);
    }
  }

  @Test
  void onlyLedShardsAreQueried() {
    try (TestNode node = new TestNode(2, 1, SessionSettings.DEFAULTS);
        RespClient client = node.connect()) {
      client.expect("SET b 1", "OK").expect("DBSIZE", "1");
      assertThat(scan(client)).containsExactly("\"b\"");
    }
    try (TestNode node = new TestNode(1, 0, SessionSettings.DEFAULTS);
        RespClient client = node.connect()) {
      client
          .expect("DBSIZE", "0")
          .expect("KEYS *", "[]")
          .expect("RANDOMKEY", "nil")
          .expect("SCAN 0", "[\"0\", []]");
      client.expect("FLUSHALL", "(error) READONLY You can't write against a read only replica.");
    }
  }

  /**
   * If a node that just lost leadership returned cursor 0, the client would end the scan and miss
   * all remaining keys. Clients also do not expect MOVED, since SCAN has no key.
   */
  @Test
  void scanContinuesOnReplicaAfterLeadershipLoss() {
    try (TestNode node = TestNode.leading(3);
        RespClient client = node.connect()) {
      fill(client, 100);
      String first = client.call("SCAN 0 COUNT 5");
      node.hints.offer(TestNode.group(0), new LeaderHint(2, TestNode.B));
      node.hints.offer(TestNode.group(2), new LeaderHint(2, TestNode.B));
      String cursor = first.substring(2, first.indexOf('"', 2));
      List<String> found = new ArrayList<>();
      found.addAll(keys(first));
      while (!cursor.equals("0")) {
        String reply = client.call("SCAN " + cursor + " COUNT 7");
        found.addAll(keys(reply));
        cursor = reply.substring(2, reply.indexOf('"', 2));
      }
      assertThat(found).doesNotHaveDuplicates().hasSize(100);
    }
  }

  /** The client may have scanned the new leader already, or may not know it. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void newScanCoversTheShardsThatTheNodeHasLed(int lost) {
    try (TestNode node = TestNode.leading(3);
        RespClient client = node.connect()) {
      fill(client, 100);
      IntStream.range(0, lost)
          .forEach(i -> node.hints.offer(TestNode.group(i), new LeaderHint(2, TestNode.B)));
      assertThat(scan(client)).doesNotHaveDuplicates().hasSize(100);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"DBSIZE", "KEYS *", "RANDOMKEY"})
  void formerMasterDoesNotClaimToBeEmpty(String command) {
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      client.expect("SET a 1", "OK");
      node.hints.offer(TestNode.group(0), new LeaderHint(2, TestNode.B));
      assertThat(client.call(command)).startsWith("(error) CLUSTERDOWN This node no longer leads");
    }
  }

  /** The node's view is outdated: the shard has given slot 0 to one that the node does not know. */
  @ParameterizedTest
  @ValueSource(strings = {"DBSIZE", "KEYS *", "SCAN 0"})
  void listingFailsRatherThanMissSlotsThatHaveMoved(String command) {
    try (TestNode node = TestNode.leading(2);
        RespClient client = node.connect()) {
      MoveStep.Builder step = MoveStep.newBuilder().setNumber(1);
      MoveStep.Freeze.Builder freeze =
          MoveStep.Freeze.newBuilder().addAllSlots(EntryCodec.ranges(SlotSet.of(IntStream.of(0))));
      node.shards.getFirst().apply(new LogEntry.Move(0, step.setFreeze(freeze).build()));
      node.shards
          .getFirst()
          .apply(
              new LogEntry.Move(
                  0, step.setFinish(MoveStep.Finish.newBuilder().setEpoch(2)).build()));

      client.pipeline(command);
      node.awaitReceived(client, command.split(" ", -1)[0].toLowerCase(Locale.ROOT));
      node.nanos.addAndGet(Duration.ofSeconds(6).toNanos());
      assertThat(client.reply()).startsWith("(error) TRYAGAIN ");
    }
  }

  /** The first attempt cannot check an old dependency on a shard that the node does not list. */
  @Test
  void slowListingIsStillRepeated() {
    try (TestNode node = TestNode.leading(2);
        RespClient client = node.connect()) {
      fill(client, 10);
      MoveStep.Finish.Builder finish =
          MoveStep.Finish.newBuilder()
              .addAllAfter(Dependencies.on(new ShardId("f".repeat(40)), 1).toProto());
      InMemoryShard shard = node.shards.getFirst();
      shard.apply(new LogEntry.Move(0, MoveStep.newBuilder().setFinish(finish).build()));

      shard.hold();
      client.pipeline("DBSIZE");
      node.awaitReceived(client, "dbsize");
      node.nanos.addAndGet(Duration.ofSeconds(6).toNanos());
      shard.releaseAll();
      client.expectNext("10");
    }
  }

  @Test
  void slotCommandsAreEmptyForSlotsLedElsewhere() {
    try (TestNode node = new TestNode(2, 1, SessionSettings.DEFAULTS);
        RespClient client = node.connect()) {
      client.expect("SET b 1", "OK");
      client
          .expect("CLUSTER COUNTKEYSINSLOT 3300", "1")
          .expect("CLUSTER GETKEYSINSLOT 3300 10", "[\"b\"]");
      client
          .expect("CLUSTER COUNTKEYSINSLOT 15495", "0")
          .expect("CLUSTER GETKEYSINSLOT 15495 10", "[]");
      client.expect("CLUSTER COUNTKEYSINSLOT 99999", "(error) ERR Invalid slot");
    }
  }

  @Test
  void transactionAllowsKeylessCommandsOnlyWithOneLedShard() {
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      client
          .expect("MULTI", "OK")
          .expect("SET a 1", "QUEUED")
          .expect("DBSIZE", "QUEUED")
          .expect("FLUSHALL", "QUEUED");
      client.expect("EXEC", "[OK, 1, OK]").expect("DBSIZE", "0");
    }
    try (TestNode node = TestNode.leading(2);
        RespClient client = node.connect()) {
      client.expect("MULTI", "OK");
      assertThat(client.call("DBSIZE"))
          .startsWith("(error) ERR 'dbsize' spans several shards on this node");
      client.expect("EXEC", "(error) EXECABORT Transaction discarded because of previous errors.");
    }
  }

  @ParameterizedTest
  @CsvSource({"FLUSHALL, 0", "FLUSHALL, 1", "FLUSHDB, 1"})
  void partiallyRejectedFlushHasUnknownOutcome(String command, int rejecting) {
    try (TestNode node = TestNode.leading(2);
        RespClient client = node.connect()) {
      node.shards.get(rejecting).failWith(new Failure.Overloaded("the log is full"));
      assertThat(client.call(command))
          .startsWith("(error) TIMEOUT partially applied: ")
          .contains("the log is full");
    }
  }

  @Test
  void flushDuringALeadershipTransferHasAnUnknownOutcome() {
    try (TestNode node = TestNode.leading(2);
        RespClient client = node.connect()) {
      node.shards.get(1).failWith(new Failure.NotLeader(null));
      client.pipeline("FLUSHALL");
      node.awaitReceived(client, "flushall");
      node.hints.offer(TestNode.group(1), new LeaderHint(2, TestNode.B));
      assertThat(client.reply()).startsWith("(error) TIMEOUT partially applied: ");
    }
  }

  @Test
  void flushIsRejectedOnlyIfEveryShardRejects() {
    try (TestNode node = TestNode.leading(2);
        RespClient client = node.connect()) {
      node.shards.forEach(shard -> shard.failWith(new Failure.Overloaded("the log is full")));
      assertThat(client.call("FLUSHALL")).startsWith("(error) TRYAGAIN ");
      node.shards.get(1).failWith(new Failure.Unknown("not applied in time"));
      client.expect("FLUSHALL", "(error) TIMEOUT outcome unknown: not applied in time");
    }
  }

  @Test
  void queuedFlushIsAbortedIfTheNodeLeadsSeveralShardsAtExec() {
    try (TestNode node = new TestNode(2, 1, SessionSettings.DEFAULTS);
        RespClient client = node.connect()) {
      client.expect("SET b 1", "OK").expect("MULTI", "OK").expect("FLUSHALL", "QUEUED");
      node.hints.offer(TestNode.group(1), new LeaderHint(2, TestNode.A));
      assertThat(client.call("EXEC")).startsWith("(error) EXECABORT ").contains("several shards");
      client.expect("GET b", "\"1\"");
    }
  }

  @Test
  void keylessCommandsWaitForEarlierWrites() {
    try (TestNode node = TestNode.leading(2);
        RespClient client = node.connect()) {
      client.pipeline("SET a 1", "SET b 1", "DBSIZE", "FLUSHALL", "DBSIZE", "SET a 1", "DBSIZE");
      client
          .expectNext("OK")
          .expectNext("OK")
          .expectNext("2")
          .expectNext("OK")
          .expectNext("0")
          .expectNext("OK")
          .expectNext("1");
    }
  }
}
