package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.resp.SocketTransport;
import io.flotilla.node.shard.InMemoryShard;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests reply order, MULTI edge cases, and the errors for commands that cannot run. */
@ParameterizedClass
@MethodSource("io.flotilla.node.resp.SocketTransport#available")
class SessionTest {
  private TestNode node;

  SessionTest(SocketTransport transport) {
    node = TestNode.leading(1, transport).freezeClock();
  }

  private TestNode use(TestNode other) {
    node.close();
    node = other.freezeClock();
    return other;
  }

  /**
   * Advances the clock far enough for one retry of the parked commands, but not to their timeout.
   */
  private void advancePastRetry() {
    node.nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(100));
  }

  @AfterEach
  void stop() {
    node.close();
  }

  // ------------------------------------------------------------------ order

  @Test
  void writeOfAKilledClientStaysReservedUntilItCompletes() {
    MemoryPool pool = node.heap.pool();
    node.shards.get(0).hold();
    try (RespClient client = node.connect();
        RespClient operator = node.connect()) {
      client.pipeline("SET a " + "x".repeat(200_000));
      await().until(() -> node.shards.get(0).held() == 1);

      operator.expect("CLIENT KILL TYPE normal", "1");
      await().until(() -> pool.reservedBytes(MemoryUse.CONNECTIONS) < 10_000);
      operator.expect("PING", "PONG");
      assertThat(pool.reservedBytes(MemoryUse.LARGE_REQUESTS)).isGreaterThan(200_000);

      node.shards.get(0).releaseAll();
      await().until(() -> pool.reservedBytes(MemoryUse.LARGE_REQUESTS) == 0);
    }
  }

  @Test
  void rejectedExecReportsThatItsTransactionIsDiscarded() {
    String aborted = "(error) EXECABORT Transaction discarded because of: ";
    try (RespClient client = node.connect()) {
      client
          .expect("MULTI", "OK")
          .expect("EXEC x", aborted + "wrong number of arguments for 'exec' command")
          .expect("PING", "PONG");
      client.call("SUBSCRIBE c");
      assertThat(client.call("EXEC")).startsWith(aborted + "Can't execute 'exec'");
    }
  }

  @Test
  void repliesFollowRequestOrderRegardlessOfCompletionOrder() {
    node.shards.get(0).hold();
    try (RespClient client = node.connect()) {
      client.pipeline("SET a 1", "GET a", "PING", "SET b 2", "PING two");
      await().until(() -> node.shards.get(0).held() == 3);
      node.shards.get(0).release(2);
      node.shards.get(0).release(1);
      node.shards.get(0).release(0);
      client
          .expectNext("OK")
          .expectNext("\"1\"")
          .expectNext("PONG")
          .expectNext("OK")
          .expectNext("\"two\"");
    }
  }

  @Test
  void observingCommandWaitsForEarlierReplies() {
    node.shards.get(0).hold();
    try (RespClient client = node.connect()) {
      client.pipeline("SET a 1", "CLIENT SETNAME x", "CLIENT GETNAME", "GET a");
      await().until(() -> node.shards.get(0).held() == 1);
      node.shards.get(0).releaseAll();
      client.expectNext("OK").expectNext("OK").expectNext("\"x\"").expectNext("\"1\"");
    }
  }

  @Test
  void backpressurePausesReadingUntilReleased() {
    node.shards.get(0).setBackpressure(true);
    try (RespClient client = node.connect()) {
      client.pipeline("SET a 1", "SET b 2", "GET a");
      client.expectNext("OK").expectNext("OK").expectNext("\"1\"");
    }
  }

  // ------------------------------------------------------------------ errors before anything runs

  @Test
  void errorsMatchRedis() {
    try (RespClient client = node.connect()) {
      client
          .expect(
              "FOO bar baz",
              "(error) ERR unknown command 'FOO', with args beginning with: 'bar' 'baz' ")
          .expect("GET", "(error) ERR wrong number of arguments for 'get' command")
          .expect("CLIENT KILL", "(error) ERR wrong number of arguments for 'client|kill' command")
          .expect("CLIENT", "(error) ERR wrong number of arguments for 'client' command")
          .expect("CLIENT FOO", "(error) ERR unknown subcommand 'FOO'. Try CLIENT HELP.")
          .expect("COMMAND foo", "(error) ERR unknown subcommand 'foo'. Try COMMAND HELP.")
          .expect("MSET a 1 b 2", "(error) CROSSSLOT Keys in request don't hash to the same slot")
          .expect(
              "MSETEX 2 a a b a", "(error) CROSSSLOT Keys in request don't hash to the same slot")
          .expect("MSETEX 2 {t}a 1 {t}b 2 EX 100", "1")
          .expect("MSETEX 3 {t}a 1", "(error) ERR wrong number of key-value pairs")
          .expect("MSETEX 0 a 1", "(error) ERR invalid numkeys value")
          .expect("MSET {t}a 1 {t}b 2", "OK");
    }
  }

  @Test
  void unknownCommandNameIsTruncatedLikeRedis() {
    try (RespClient client = node.connect()) {
      assertThat(client.call("F".repeat(300) + " " + "b".repeat(300) + " c"))
          .isEqualTo(
              "(error) ERR unknown command '"
                  + "F".repeat(128)
                  + "', with args beginning with: '"
                  + "b".repeat(128)
                  + "' ");
    }
  }

  @Test
  void unsupportedCommandErrorNamesAlternative() {
    try (RespClient client = node.connect()) {
      assertThat(client.call("FAILOVER"))
          .startsWith("(error) ERR FAILOVER is not supported on Flotilla: ");
      assertThat(client.call("CLUSTER MEET h 1"))
          .contains("CLUSTER MEET is not supported on Flotilla")
          .contains("flotilla node");
    }
  }

  // ------------------------------------------------------------------ a full node

  private static final Reply.Error OUT_OF_MEMORY =
      new Reply.Error("OOM command not allowed when used memory > 'maxmemory'.");

  @Test
  void fullNodeRejectsOnlyCommandsThatAddData() {
    try (RespClient client = node.connect()) {
      client.expect("SET a 1", "OK");
      node.admission = (command, shard) -> OUT_OF_MEMORY;
      String rejected = "(error) " + OUT_OF_MEMORY.text();
      client
          .expect("SET a 2", rejected)
          .expect("INCR a", rejected)
          .expect("LPUSH l x", rejected)
          .expect("MSET {t}a 1 {t}b 2", rejected)
          .expect("GET a", "\"1\"")
          .expect("EXPIRE a 100", "1")
          .expect("PERSIST a", "1")
          .expect("DEL a", "1")
          .expect("FLUSHALL", "OK")
          .expect("CONFIG SET maxmemory 0", "OK");
      assertThat(client.call("INFO errorstats")).contains("errorstat_OOM:count=4");
      node.admission = WriteAdmission.OPEN;
      client.expect("SET a 3", "OK");
    }
  }

  /**
   * As in Redis: a command is rejected when it is queued, and already queued commands are rejected
   * at EXEC.
   */
  @Test
  void fullNodeRejectsOnlyTransactionsThatAddData() {
    try (RespClient client = node.connect()) {
      client.expect("SET a 1", "OK");
      client.expect("MULTI", "OK").expect("SET a 2", "QUEUED").expect("GET a", "QUEUED");
      node.admission = (command, shard) -> OUT_OF_MEMORY;
      client
          .expect(
              "EXEC", "(error) EXECABORT Transaction discarded because of: " + OUT_OF_MEMORY.text())
          .expect("EXEC", "(error) ERR EXEC without MULTI")
          .expect("MULTI", "OK")
          .expect("SET a 2", "(error) " + OUT_OF_MEMORY.text())
          .expect("EXEC", "(error) EXECABORT Transaction discarded because of previous errors.")
          .expect("MULTI", "OK")
          .expect("GET a", "QUEUED")
          .expect("DEL a", "QUEUED")
          .expect("EXEC", "[\"1\", 1]");
    }
  }

  // ------------------------------------------------------------------ MULTI

  @Test
  void transactionRunsAllOrNothing() {
    try (RespClient client = node.connect()) {
      client
          .expect("MULTI", "OK")
          .expect("SET a 1", "QUEUED")
          .expect("INCR a", "QUEUED")
          .expect("PING", "QUEUED")
          .expect("GET a", "QUEUED")
          .expect("EXEC", "[OK, 2, PONG, \"2\"]")
          .expect("GET a", "\"2\"")
          .expect("MULTI", "OK")
          .expect("EXEC", "[]")
          .expect("MULTI", "OK")
          .expect("PING", "QUEUED")
          .expect("CLIENT GETNAME", "QUEUED")
          .expect("EXEC", "[PONG, nil]");
    }
  }

  @Test
  void runtimeErrorInTransactionIsOneElementOfReply() {
    try (RespClient client = node.connect()) {
      client.expect("MULTI", "OK").expect("SET a x", "QUEUED").expect("INCR a", "QUEUED");
      client.expect("EXEC", "[OK, (error) ERR value is not an integer or out of range]");
    }
  }

  @Test
  void errorWhileQueuingAbortsTransaction() {
    try (RespClient client = node.connect()) {
      String aborted = "(error) EXECABORT Transaction discarded because of previous errors.";
      client
          .expect("MULTI", "OK")
          .expect("SET a", "(error) ERR wrong number of arguments for 'set' command");
      client.expect("SET a 1", "QUEUED").expect("EXEC", aborted).expect("GET a", "nil");
      client.expect("MULTI", "OK").call("NOSUCH");
      client.expect("EXEC", aborted);
      client.expect("MULTI", "OK").call("MSET a 1 b 2");
      client.expect("EXEC", aborted).expect("EXEC", "(error) ERR EXEC without MULTI");
    }
  }

  @Test
  void misplacedTransactionCommandsAreRejected() {
    try (RespClient client = node.connect()) {
      client
          .expect("EXEC", "(error) ERR EXEC without MULTI")
          .expect("DISCARD", "(error) ERR DISCARD without MULTI")
          .expect("MULTI", "OK")
          .expect("MULTI", "(error) ERR MULTI calls can not be nested")
          .expect("WATCH a", "(error) ERR WATCH inside MULTI is not allowed")
          .expect("SET a 1", "QUEUED")
          .expect("EXEC", "[OK]")
          .expect("MULTI", "OK")
          .expect("SET a 2", "QUEUED")
          .expect("DISCARD", "OK")
          .expect("GET a", "\"1\"");
    }
  }

  @Test
  void transactionIsLimitedToOneSlot() {
    try (RespClient client = node.connect()) {
      client.expect("MULTI", "OK").expect("SET a 1", "QUEUED").expect("SET b 1", "QUEUED");
      client.expect("EXEC", "(error) CROSSSLOT Keys in request don't hash to the same slot");
      client.expect("GET a", "nil").expect("EXEC", "(error) ERR EXEC without MULTI");
    }
  }

  @Test
  void resetAndQuitAreNotQueued() {
    try (RespClient client = node.connect()) {
      client
          .expect("MULTI", "OK")
          .expect("RESET", "RESET")
          .expect("EXEC", "(error) ERR EXEC without MULTI");
      client.expect("MULTI", "OK").expect("QUIT", "OK");
      assertThat(client.isClosedByServer()).isTrue();
    }
  }

  @Test
  void transactionSizeIsLimitedLikeRequest() {
    String value = "x".repeat(10 << 20);
    try (RespClient client = node.connect()) {
      client.expect("MULTI", "OK");
      for (int i = 0; i < 3; i++) {
        client.expect("SET a " + value, "QUEUED");
      }
      assertThat(client.call("SET a " + value)).startsWith("(error) ERR the request is larger");
      client.expect("EXEC", "(error) EXECABORT Transaction discarded because of previous errors.");
      await().until(() -> node.context.requestMemory().heldBytes() == 0);
    }
  }

  // ------------------------------------------------------------------ WATCH

  @Test
  void changedWatchedKeyAbortsTransaction() {
    try (RespClient client = node.connect();
        RespClient other = node.connect()) {
      client.expect("WATCH a", "OK");
      other.expect("SET a 1", "OK");
      client
          .expect("MULTI", "OK")
          .expect("SET a 2", "QUEUED")
          .expect("EXEC", "nil array")
          .expect("GET a", "\"1\"");
      client.expect("MULTI", "OK").expect("SET a 2", "QUEUED").expect("EXEC", "[OK]");
    }
  }

  @Test
  void unchangedWatchedKeyDoesNotAbort() {
    try (RespClient client = node.connect()) {
      client
          .expect("WATCH {a}1 {a}2", "OK")
          .expect("MULTI", "OK")
          .expect("SET {a}3 2", "QUEUED")
          .expect("EXEC", "[OK]");
    }
  }

  @Test
  void watchingAgainDoesNotForgetAChange() {
    try (RespClient client = node.connect();
        RespClient other = node.connect()) {
      client.expect("WATCH a", "OK");
      other.expect("SET a 1", "OK");
      client
          .expect("WATCH a", "OK")
          .expect("MULTI", "OK")
          .expect("PING", "QUEUED")
          .expect("EXEC", "nil array");
    }
  }

  @Test
  void unwatchAndDiscardClearWatchedKeys() {
    try (RespClient client = node.connect();
        RespClient other = node.connect()) {
      client.expect("WATCH a", "OK");
      other.expect("SET a 1", "OK");
      client
          .expect("UNWATCH", "OK")
          .expect("MULTI", "OK")
          .expect("GET a", "QUEUED")
          .expect("EXEC", "[\"1\"]");
      client.expect("WATCH a", "OK");
      other.expect("SET a 2", "OK");
      client
          .expect("MULTI", "OK")
          .expect("DISCARD", "OK")
          .expect("MULTI", "OK")
          .expect("GET a", "QUEUED");
      client.expect("EXEC", "[\"2\"]");
    }
  }

  @Test
  void pipelinedExecWaitsForWatchVersions() {
    node.shards.get(0).hold();
    try (RespClient client = node.connect()) {
      client.pipeline("WATCH a", "MULTI", "SET a 1", "EXEC");
      await().until(() -> node.shards.get(0).held() == 1);
      node.shards.get(0).releaseAll();
      client.expectNext("OK").expectNext("OK").expectNext("QUEUED").expectNext("[OK]");
    }
  }

  @Test
  void watchedKeysMustBelongToTransactionShard() {
    use(TestNode.leading(2));
    try (RespClient client = node.connect()) { // slots: a 15495, b 3300
      client.expect("WATCH a", "OK").expect("MULTI", "OK").expect("SET b 1", "QUEUED");
      client.expect("EXEC", "(error) CROSSSLOT Keys in request don't hash to the same slot");
    }
  }

  // ------------------------------------------------------------------ routing

  @Test
  void slotOfOtherNodeGetsMoved() {
    use(new TestNode(2, 1, SessionSettings.DEFAULTS));
    try (RespClient client = node.connect()) {
      client.expect("SET b 1", "OK").expect("SET a 1", "(error) MOVED 15495 127.0.0.1:7001");
      client.expect("MULTI", "OK").expect("SET a 1", "(error) MOVED 15495 127.0.0.1:7001");
      client.expect("EXEC", "(error) EXECABORT Transaction discarded because of previous errors.");
    }
  }

  @Test
  void readOnlyConnectionReadsReplicaAndRedirectsWrites() {
    use(new TestNode(1, 0, SessionSettings.DEFAULTS));
    try (RespClient client = node.connect()) {
      client
          .expect("GET a", "(error) MOVED 15495 127.0.0.1:7001")
          .expect("READONLY", "OK")
          .expect("GET a", "nil");
      client.expect("SET a 1", "(error) MOVED 15495 127.0.0.1:7001");
      client.expect("READWRITE", "OK").expect("GET a", "(error) MOVED 15495 127.0.0.1:7001");
    }
  }

  @Test
  void requestWaitsForLeader() {
    try (RespClient client = node.connect()) {
      node.hints.rejected(TestNode.group(0), new LeaderHint(1, TestNode.A));
      node.router.refresh();
      client.pipeline("SET a 1", "GET a");
      node.awaitReceived(client, "set");
      assertThat(node.context.registry().entries()).noneMatch(e -> e.calls() > 0);
      node.hints.offer(TestNode.group(0), new LeaderHint(2, TestNode.A));
      client.expectNext("OK").expectNext("\"1\"");
      node.hints.offer(TestNode.group(0), new LeaderHint(3, TestNode.C));
      client.expect("GET a", "(error) MOVED 15495 127.0.0.1:7002");
    }
  }

  @Test
  void leaderlessShardTimesOutWithClusterDown() {
    try (RespClient client = node.connect()) {
      node.hints.rejected(TestNode.group(0), new LeaderHint(1, TestNode.A));
      node.router.refresh();
      client.pipeline("SET a 1", "PING");
      node.awaitReceived(client, "set");
      node.advancePastLeaderWait();
      client.expectNext("(error) CLUSTERDOWN The cluster is down").expectNext("PONG");
    }
  }

  @Test
  void rejectionWithHintRedirectsToNewLeader() {
    node.shards.get(0).failWith(new Failure.NotLeader(new LeaderHint(5, TestNode.C)));
    try (RespClient client = node.connect()) {
      client.expect("SET a 1", "(error) MOVED 15495 127.0.0.1:7002");
      client.expect("GET a", "(error) MOVED 15495 127.0.0.1:7002");
    }
  }

  @Test
  void rejectionWithoutHintRedirectsOnceLeaderIsKnown() {
    node.shards.get(0).failWith(new Failure.NotLeader(null));
    node.shards.get(0).leader(null);
    try (RespClient client = node.connect()) {
      client.pipeline("SET a 1", "PING");
      await().until(() -> node.hints.leader(TestNode.group(0)) == null);
      node.hints.offer(TestNode.group(0), new LeaderHint(2, TestNode.B));
      client.expectNext("(error) MOVED 15495 127.0.0.1:7001").expectNext("PONG");
    }
  }

  /** Sessions cannot reach an elected replica until the node has loaded all of its other ones. */
  @Test
  void requestDuringStartupDoesNotWithdrawOwnLeadership() {
    node.local.clear();
    try (RespClient client = node.connect()) {
      client.pipeline("GET a");
      await().until(() -> node.context.parkedNow() == 1);
      node.advancePastLeaderWait();
      client.expectNext("(error) CLUSTERDOWN The cluster is down");

      assertThat(node.hints.leader(TestNode.group(0))).isEqualTo(new LeaderHint(1, TestNode.A));
      node.local.put(TestNode.group(0), node.shards.get(0));
      client.expect("SET a 1", "OK");
    }
  }

  /**
   * Regression: a leaderless follower's rejection arrived just after the node was elected and
   * withdrew its leader hint, so the node replied CLUSTERDOWN for the whole term.
   */
  @Test
  void staleRejectionDoesNotWithdrawNewerHint() {
    InMemoryShard shard = node.shards.get(0);
    LeaderHint elected = new LeaderHint(2, TestNode.A);
    shard.hold();
    shard.failWith(new Failure.NotLeader(null));
    try (RespClient client = node.connect()) {
      client.pipeline("SET a 1", "PING");
      await().until(() -> shard.held() == 1);
      shard.failWith(null);
      shard.leader(elected);
      node.hints.confirmed(TestNode.group(0), elected);
      shard.releaseAll();
      await().until(() -> node.context.parkedNow() == 1);
      advancePastRetry();
      client.expectNext("OK").expectNext("PONG");
      assertThat(node.hints.leader(TestNode.group(0))).isEqualTo(elected);
    }
  }

  @Test
  void onlyUnknownOutcomeMapsToTimeout() {
    try (RespClient client = node.connect()) {
      node.shards.get(0).failWith(new Failure.Unknown("no answer in 5000 ms"));
      client.expect("SET a 1", "(error) TIMEOUT outcome unknown: no answer in 5000 ms");
      node.shards.get(0).failWith(new Failure.Overloaded("too many writes wait"));
      client.expect(
          "SET a 1", "(error) TRYAGAIN overloaded: too many writes wait; the command was not run");
      node.shards.get(0).failWith(new Failure.TooLarge("nothing holds so much"));
      client.expect("SET a 1", "(error) ERR nothing holds so much; it was not run");
      node.shards.get(0).failWith(new Failure.Unconfirmed("no majority"));
      assertThat(client.call("GET a")).startsWith("(error) CLUSTERDOWN ");
    }
  }

  // ------------------------------------------------------------------ waiting for a leader

  @Test
  void parkedCommandsRunOnceLeaderIsReady() {
    InMemoryShard shard = node.shards.get(0);
    shard.failWith(new Failure.NotReady("just elected"));
    try (RespClient client = node.connect()) {
      client.pipeline("INCR a", "GET a", "INCR a", "PING", "MULTI", "INCR a", "GET a", "EXEC");
      await().until(() -> node.context.parkedNow() == 4);
      // A retry that is rejected again must not count as another parked command.
      shard.hold();
      advancePastRetry();
      await().until(() -> shard.held() == 4);
      shard.releaseAll();
      await().until(() -> node.context.parkedNow() == 4);
      shard.failWith(null);
      advancePastRetry();
      client
          .expectNext("1")
          .expectNext("\"1\"")
          .expectNext("2")
          .expectNext("PONG")
          .expectNext("OK")
          .expectNext("QUEUED")
          .expectNext("QUEUED")
          .expectNext("[3, \"3\"]");
      assertThat(node.context.parkedNow()).isZero();
      assertThat(node.context.counters().parked.sum()).isEqualTo(4);
      assertThat(node.context.counters().leaderWaitTimeouts.sum()).isZero();
    }
  }

  @Test
  void laterCommandsDoNotOvertakeParkedCommand() {
    InMemoryShard shard = node.shards.get(0);
    shard.failWith(new Failure.NotReady("just elected"));
    try (RespClient client = node.connect()) {
      client.pipeline("APPEND a 1");
      await().until(() -> node.context.parkedNow() == 1);
      client.pipeline("APPEND a 2", "DBSIZE", "APPEND a 3", "GET a");
      shard.failWith(null);
      advancePastRetry();
      client.expectNext("1").expectNext("2").expectNext("1").expectNext("3").expectNext("\"123\"");
    }
  }

  @Test
  void parkedCommandIsRedirectedOnceNewLeaderIsKnown() {
    node.shards.get(0).failWith(new Failure.NotLeader(new LeaderHint(1, TestNode.A)));
    try (RespClient client = node.connect()) {
      client.pipeline("SET a 1", "GET a", "MULTI", "SET a 2", "EXEC");
      await().until(() -> node.context.parkedNow() == 3);
      assertThat(node.hints.leader(TestNode.group(0)))
          .as("a transferring leader may keep its leadership, so its hint remains")
          .isEqualTo(new LeaderHint(1, TestNode.A));
      node.hints.offer(TestNode.group(0), new LeaderHint(2, TestNode.B));
      String moved = "(error) MOVED 15495 127.0.0.1:7001";
      client.expectNext(moved).expectNext(moved).expectNext("OK").expectNext("QUEUED");
      client.expectNext(moved);
    }
  }

  @Test
  void failedTransferLeavesLeaderServing() {
    InMemoryShard shard = node.shards.get(0);
    shard.failWith(new Failure.NotLeader(new LeaderHint(1, TestNode.A)));
    try (RespClient client = node.connect()) {
      client.pipeline("SET a 1");
      await().until(() -> node.context.parkedNow() == 1);
      shard.failWith(null);
      advancePastRetry();
      client.expectNext("OK").expect("GET a", "\"1\"");
    }
  }

  @Test
  void parkedCommandTimesOutIfLeaderIsNeverReady() {
    node.shards.get(0).failWith(new Failure.NotReady("just elected"));
    try (RespClient client = node.connect()) {
      client.pipeline("SET a 1", "MULTI", "GET a", "EXEC", "DBSIZE", "PING");
      await().until(() -> node.context.parkedNow() == 2);
      node.advancePastLeaderWait();
      String down = "(error) CLUSTERDOWN The shard's leader is not ready: just elected";
      client.expectNext(down).expectNext("OK").expectNext("QUEUED").expectNext(down);
      await().until(() -> node.context.parkedNow() == 1);
      node.advancePastLeaderWait();
      client.expectNext(down).expectNext("PONG");
      assertThat(node.context.counters().leaderWaitTimeouts.sum()).isEqualTo(3);
    }
  }

  /**
   * The later command may have reached a leader that was ready in between. Running the earlier one
   * now would reverse the connection's order.
   */
  @Test
  void parkedCommandIsNotRetriedAfterLaterCommandRan() {
    InMemoryShard shard = node.shards.get(0);
    shard.hold();
    try (RespClient client = node.connect()) {
      shard.failWith(new Failure.NotReady("just elected"));
      client.pipeline("SET a 1");
      await().until(() -> shard.held() == 1);
      shard.failWith(null);
      client.pipeline("SET a 2");
      await().until(() -> shard.held() == 2);
      shard.release(1);
      shard.releaseAll();
      client
          .expectNext("(error) CLUSTERDOWN The shard's leader is not ready: just elected")
          .expectNext("OK")
          .expect("GET a", "\"2\"");
    }
  }

  @Test
  void clientIsNotRedirectedToLeaderOfOlderTerm() {
    use(new TestNode(1, 0, SessionSettings.DEFAULTS)); // B leads, at term 1
    try (RespClient client = node.connect()) {
      client.expect("GET a", "(error) MOVED 15495 127.0.0.1:7001");
      node.shards.get(0).term(2);
      client.pipeline("GET a", "SET a 1");
      node.hints.offer(TestNode.group(0), new LeaderHint(2, TestNode.C));
      client
          .expectNext("(error) MOVED 15495 127.0.0.1:7002")
          .expectNext("(error) MOVED 15495 127.0.0.1:7002");
      node.shards.get(0).term(3);
      client.pipeline("GET a");
      node.awaitReceived(client, "get");
      node.advancePastLeaderWait();
      client.expectNext("(error) CLUSTERDOWN The cluster is down");
    }
  }

  @Test
  @Tag("slow")
  void disconnectDiscardsParkedCommands() {
    InMemoryShard shard = node.shards.get(0);
    shard.failWith(new Failure.NotReady("just elected"));
    try (RespClient client = node.connect()) {
      client.pipeline("SET a 1", "SET b 1");
      await().until(() -> node.context.parkedNow() == 2);
    }
    await().until(() -> node.context.clients().count() == 0);
    assertThat(node.context.parkedNow()).isZero();
    await().until(() -> node.context.requestMemory().heldBytes() == 0);
    shard.failWith(null);
    try (RespClient next = node.connect()) {
      next.expect("EXISTS a", "0");
    }
  }

  @Test
  void parkingCanBeDisabled() {
    use(new TestNode(1, 1, SessionSettings.DEFAULTS.withParkMillis(0)));
    node.shards.get(0).failWith(new Failure.NotReady("just elected"));
    try (RespClient client = node.connect()) {
      client.expect("SET a 1", "(error) CLUSTERDOWN The shard's leader is not ready: just elected");
    }
  }

  // ------------------------------------------------------------------ authentication and client
  // limits

  @Test
  void passwordIsRequired() {
    use(new TestNode(1, 1, SessionSettings.DEFAULTS.withPassword("secret")));
    try (RespClient client = node.connect()) {
      client
          .expect("GET a", "(error) NOAUTH Authentication required.")
          .expect("PING", "(error) NOAUTH Authentication required.")
          .expect(
              "AUTH wrong", "(error) WRONGPASS invalid username-password pair or user is disabled.")
          .expect(
              "AUTH someone secret",
              "(error) WRONGPASS invalid username-password pair or user is disabled.")
          .expect("AUTH secret", "OK")
          .expect("GET a", "nil")
          .expect("RESET", "RESET")
          .expect("GET a", "(error) NOAUTH Authentication required.")
          .expect("AUTH default secret", "OK")
          .expect("GET a", "nil");
      assertThat(client.call("HELLO 3 AUTH default secret")).startsWith("{\"server\": \"redis\"");
    }
    try (RespClient unauthenticated = node.connect()) {
      unauthenticated.raw("*11\r\n");
      unauthenticated.expectNext("(error) ERR Protocol error: unauthenticated multibulk length");
      assertThat(unauthenticated.isClosedByServer()).isTrue();
    }
  }

  @Test
  void clientsBeyondMaxclientsAreRejected() {
    use(new TestNode(1, 1, SessionSettings.DEFAULTS.withMaxClients(1)));
    try (RespClient first = node.connect()) {
      first.expect("PING", "PONG");
      try (RespClient second = node.connect()) {
        second.expectNext("(error) ERR max number of clients reached");
        assertThat(second.isClosedByServer()).isTrue();
      }
      first.expect("PING", "PONG");
    }
    await().until(() -> node.context.clients().count() == 0);
    try (RespClient third = node.connect()) {
      third.expect("PING", "PONG");
    }
  }

  @Test
  void idleClientIsClosed() {
    use(new TestNode(1, 1, SessionSettings.DEFAULTS.withTimeoutSeconds(60)));
    try (RespClient client = node.connect()) {
      client.expect("PING", "PONG");
      node.nanos.addAndGet(TimeUnit.SECONDS.toNanos(61));
      assertThat(client.isClosedByServer()).isTrue();
    }
  }

  /** More than the socket buffers at both ends hold, so most of such a reply stays in the node. */
  private static final int LARGE_BYTES = 32 << 20;

  /** A client that has requested a large reply and reads none of it. */
  private Socket stalledClient() throws IOException {
    try (RespClient client = node.connect()) {
      client.expect("SETRANGE large " + (LARGE_BYTES - 1) + " x", Integer.toString(LARGE_BYTES));
    }
    await().until(() -> node.context.clients().count() == 0);
    Socket socket = new Socket();
    socket.setReceiveBufferSize(64 << 10);
    socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), node.port()));
    socket.getOutputStream().write("GET large\r\n".getBytes(StandardCharsets.US_ASCII));
    return socket;
  }

  /** Counts the bytes that a client still receives until its connection is closed or reset. */
  private static long remainingBytes(Socket socket) throws IOException {
    socket.setSoTimeout(Math.toIntExact(TestTimeouts.WAIT.toMillis()));
    byte[] buffer = new byte[64 << 10];
    long bytes = 0;
    try {
      for (int n = socket.getInputStream().read(buffer); n >= 0; ) {
        bytes += n;
        n = socket.getInputStream().read(buffer);
      }
    } catch (SocketException e) {
      return bytes; // a connection whose replies are discarded ends with a reset
    }
    return bytes;
  }

  /**
   * Unread replies use the node's memory, which one stalled client must not take from all others.
   */
  @Test
  void onlyStalledClientIsClosedAboveHardLimit() throws IOException {
    try (Socket stalledClient = stalledClient();
        RespClient other = node.connect()) {
      await().until(() -> node.context.replyMemory().bytes() > 8 << 20);
      other.expect("PING", "PONG");
      assertThat(node.context.counters().outputLimitDisconnections.sum()).isZero();

      String limit = "normal 1mb 0 0";
      other.raw(
          "*4\r\n$6\r\nCONFIG\r\n$3\r\nSET\r\n$26\r\nclient-output-buffer-limit\r\n$"
              + limit.length()
              + "\r\n"
              + limit
              + "\r\n");
      other.expectNext("OK");
      await().until(() -> node.context.counters().outputLimitDisconnections.sum() == 1);
      await().until(() -> node.context.clients().count() == 1);
      assertThat(remainingBytes(stalledClient))
          .as("bytes received of the reply")
          .isLessThan(LARGE_BYTES);
      other.expect("PING", "PONG");
      await("its reply memory is released").until(() -> node.context.replyMemory().bytes() == 0);
    }
  }

  @Test
  void softLimitClosesClientAfterGracePeriod() throws IOException {
    use(
        new TestNode(
            1,
            1,
            SessionSettings.DEFAULTS.withOutputLimit(
                ClientType.NORMAL, new OutputLimit(0, 1 << 20, 60))));
    try (Socket stalledClient = stalledClient();
        RespClient other = node.connect()) {
      await().until(() -> node.context.replyMemory().bytes() > 8 << 20);
      // The grace period must have started before the clock advances.
      for (Session session : node.context.clients().all()) {
        CompletableFuture.runAsync(session::tick, session.connection().loop()::execute).join();
      }
      node.nanos.addAndGet(TimeUnit.SECONDS.toNanos(30));
      other.expect("PING", "PONG");
      assertThat(node.context.counters().outputLimitDisconnections.sum()).isZero();
      node.nanos.addAndGet(TimeUnit.SECONDS.toNanos(31));
      await().until(() -> node.context.counters().outputLimitDisconnections.sum() == 1);
      await().until(() -> node.context.clients().count() == 1);
      assertThat(remainingBytes(stalledClient))
          .as("bytes received of the reply")
          .isLessThan(LARGE_BYTES);
    }
  }

  @Test
  void protocolErrorFollowsPendingReplies() {
    node.shards.get(0).hold();
    try (RespClient client = node.connect()) {
      client.pipeline("SET a 1");
      client.raw("*1\r\n+x\r\n");
      await().until(() -> node.shards.get(0).held() == 1);
      node.shards.get(0).releaseAll();
      client.expectNext("OK").expectNext("(error) ERR Protocol error: expected '$', got '+'");
      assertThat(client.isClosedByServer()).isTrue();
    }
  }

  @Test
  void quitClosesAfterPendingReplies() {
    node.shards.get(0).hold();
    try (RespClient client = node.connect()) {
      client.pipeline("SET a 1", "QUIT", "SET a 2");
      await().until(() -> node.shards.get(0).held() == 1);
      node.shards.get(0).releaseAll();
      client.expectNext("OK").expectNext("OK");
      assertThat(client.isClosedByServer()).isTrue();
    }
    try (RespClient client = node.connect()) {
      client.expect("GET a", "\"1\"");
    }
  }

  @Test
  @Tag("slow") // Waits for the timeout of a half-closed connection.
  void disconnectWithRequestsInFlightReleasesClient() {
    node.shards.get(0).hold();
    try (RespClient client = node.connect()) {
      client.pipeline("SET a 1", "CLIENT LIST", "SET b 1");
      await().until(() -> node.shards.get(0).held() == 1);
    }
    await().until(() -> node.context.clients().count() == 0);
    node.shards.get(0).releaseAll();
    await().until(() -> node.context.requestMemory().heldBytes() == 0);
    try (RespClient next = node.connect()) {
      next.expect("GET a", "\"1\"");
    }
  }
}
