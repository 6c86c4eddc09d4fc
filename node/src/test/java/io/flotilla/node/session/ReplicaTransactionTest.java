package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.ShardLog.LeaderHint;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** As in Redis, a client that reads from replicas can also do so in transactions. */
class ReplicaTransactionTest {
  private static final String MOVED = "(error) MOVED 15495 127.0.0.1:7001";

  private final TestNode node = TestNode.leading(1);
  private long term = 1;

  @AfterEach
  void stop() {
    node.close();
  }

  /** Writes as the leader, then becomes a follower of B. */
  private void write(String... commands) {
    node.hints.offer(TestNode.group(0), new LeaderHint(++term, TestNode.A));
    try (RespClient writer = node.connect()) {
      for (String command : commands) {
        writer.expect(command, "OK");
      }
    }
    node.hints.offer(TestNode.group(0), new LeaderHint(++term, TestNode.B));
  }

  @Test
  void replicaServesReadOnlyTransaction() {
    write("SET a 1", "SET {a}b x");
    try (RespClient client = node.connect()) {
      client.expect("MULTI", "OK").expect("GET a", MOVED);
      assertThat(client.call("EXEC")).startsWith("(error) EXECABORT ");
      client
          .expect("READONLY", "OK")
          .expect("MULTI", "OK")
          .expect("GET a", "QUEUED")
          .expect("PING", "QUEUED")
          .expect("LLEN {a}b", "QUEUED")
          .expect("GET {a}b", "QUEUED");
      client.expect(
          "EXEC",
          "[\"1\", PONG, (error) WRONGTYPE Operation against a key holding the wrong kind of value,"
              + " \"x\"]");
    }
  }

  @Test
  void writingTransactionIsRedirectedToLeader() {
    write("SET a 1");
    try (RespClient client = node.connect()) {
      client.expect("READONLY", "OK").expect("MULTI", "OK").expect("GET a", "QUEUED");
      client.expect("SET a 2", MOVED);
      assertThat(client.call("EXEC")).startsWith("(error) EXECABORT ");
    }
  }

  @Test
  void changedWatchedKeyAbortsReplicaTransaction() {
    write("SET a 1");
    try (RespClient client = node.connect()) {
      client.expect("WATCH a", MOVED).expect("READONLY", "OK");
      client.expect("WATCH a", "OK").expect("MULTI", "OK").expect("GET a", "QUEUED");
      client.expect("EXEC", "[\"1\"]");
      client.expect("WATCH a", "OK").expect("MULTI", "OK").expect("GET a", "QUEUED");
      write("SET a 2");
      client.expect("EXEC", "nil array").expect("GET a", "\"2\"");
    }
  }
}
