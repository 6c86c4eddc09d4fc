package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.ShardLog.LeaderHint;
import org.junit.jupiter.api.Test;

/**
 * Regression: a replica replied "no such key" while it was starting, and "no keys" to scans.
 * Clients cannot distinguish such an empty reply from a correct one.
 */
final class ReplicaKeysTest {
  /** A node with one key in each of two shards, neither of which it still leads. */
  private static TestNode replica() {
    TestNode node = TestNode.leading(2);
    try (RespClient client = node.connect()) {
      client.expect("SET a 1", "OK").expect("SET b 2", "OK");
    }
    node.shards.forEach(shard -> node.hints.offer(shard.group(), new LeaderHint(2, TestNode.B)));
    return node;
  }

  @Test
  void replicaReportsItsKeysAfterReadonly() {
    try (TestNode node = replica();
        RespClient client = node.connect()) {
      client
          .expect("DBSIZE", "(error) " + ErrorReplies.NO_LONGER_MASTER.text())
          .expect("READONLY", "OK")
          .expect("DBSIZE", "2")
          .expect("KEYS *", "[\"b\", \"a\"]")
          .expect("CLUSTER COUNTKEYSINSLOT 15495", "1")
          .expect("CLUSTER GETKEYSINSLOT 15495 9", "[\"a\"]");
      assertThat(client.call("RANDOMKEY")).isIn("\"a\"", "\"b\"");
      String first = client.call("SCAN 0");
      assertThat(first).endsWith("[\"b\"]]");
      client.expect("SCAN " + first.split("\"", -1)[1], "[\"0\", [\"a\"]]");
      assertThat(client.call("FLUSHALL")).startsWith("(error) READONLY");
    }
  }

  /** Clients also send READONLY to masters, and add up their results. */
  @Test
  void masterReportsOnlyShardsItLeads() {
    try (TestNode node = replica();
        RespClient client = node.connect()) {
      node.hints.offer(TestNode.group(0), new LeaderHint(3, TestNode.A));
      client.expect("READONLY", "OK").expect("DBSIZE", "1").expect("KEYS *", "[\"b\"]");
    }
  }

  @Test
  void startingReplicaServesNoReads() {
    try (TestNode node = replica();
        RespClient client = node.connect()) {
      node.shards.get(1).starting(true);
      client
          .expect("READONLY", "OK")
          .expect("GET a", "(error) MOVED 15495 127.0.0.1:7001")
          .expect("GET b", "\"2\"");
      assertThat(client.call("SCAN 0")).startsWith("(error) LOADING");
      node.shards.get(1).starting(false);
      client.expect("GET a", "\"1\"");
    }
  }
}
