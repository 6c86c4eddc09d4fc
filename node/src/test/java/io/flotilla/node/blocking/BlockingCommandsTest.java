package io.flotilla.node.blocking;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.resp.SocketTransport;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * A blocked client must get its reply in order and regain its connection however the wait ends: by
 * a push, a timeout, another client or its own disconnect.
 */
@ParameterizedClass
@MethodSource("io.flotilla.node.resp.SocketTransport#available")
final class BlockingCommandsTest {
  private final TestNode node;

  BlockingCommandsTest(SocketTransport transport) {
    node = TestNode.leading(1, transport);
  }

  @AfterEach
  void close() {
    node.close();
  }

  private void awaitBlocked(int count) {
    await().until(() -> node.shards.get(0).blocked() == count);
  }

  @Test
  void pushUnblocksClientAndPipelineResumes() {
    try (RespClient worker = node.connect();
        RespClient producer = node.connect()) {
      worker.pipeline("SET before 1", "BLPOP jobs 0", "GET before");
      worker.expectNext("OK");
      awaitBlocked(1);
      assertThat(producer.call("INFO clients")).contains("blocked_clients:1");
      assertThat(producer.call("CLIENT LIST")).contains("flags=b");
      producer.expect("RPUSH jobs a", "1");
      assertThat(worker.reply()).contains("jobs").contains("a");
      worker.expectNext("\"1\"");
      assertThat(producer.call("INFO clients")).contains("blocked_clients:0");
    }
  }

  @Test
  void infoCountsBlockingKeysAndTimeouts() {
    try (RespClient admin = node.connect()) {
      admin.expect("XGROUP CREATE s g $ MKSTREAM", "OK");
      try (RespClient popper = node.connect();
          RespClient mover = node.connect();
          RespClient reader = node.connect()) {
        popper.pipeline("BLPOP {t}a {t}b {t}a 1000");
        mover.pipeline("BLMOVE {t}a {t}c LEFT LEFT 0");
        reader.pipeline("XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
        awaitBlocked(3);
        assertThat(admin.call("INFO clients"))
            .contains("total_blocking_keys:3", "keys_on_nokey:1", "clients_in_timeout_table:1");
      }
      await()
          .untilAsserted(() ->
              assertThat(admin.call("INFO clients"))
                  .contains(
                      "total_blocking_keys:0", "keys_on_nokey:0", "clients_in_timeout_table:0"));
    }
  }

  @Test
  void timeoutUnblocksClientButNotEarly() {
    try (RespClient worker = node.connect()) {
      worker.pipeline("BLPOP jobs 1000", "PING");
      awaitBlocked(1);
      node.nanos.addAndGet(TimeUnit.SECONDS.toNanos(999));
      assertThat(node.shards.get(0).blocked()).isOne();
    }
    awaitBlocked(0);
    try (RespClient worker = node.connect()) {
      worker
          .expect("BLPOP jobs 0.02", "nil array")
          .expect("BLMOVE {t}a {t}b LEFT LEFT 0.02", "nil array")
          .expect("BRPOPLPUSH {t}a {t}b 0.02", "nil array")
          .expect("MULTI", "OK")
          .expect("BRPOPLPUSH {t}a {t}b 0", "QUEUED")
          .expect("EXEC", "[nil]");
      worker.expect("XREAD BLOCK 20 STREAMS s $", "nil array").expect("PING", "PONG");
    }
  }

  @Test
  void clientUnblockReportsWhetherItEndedWait() {
    try (RespClient worker = node.connect();
        RespClient other = node.connect()) {
      String id = worker.call("CLIENT ID");
      other.expect("CLIENT UNBLOCK " + id, "0");
      worker.pipeline("BRPOP jobs 0");
      awaitBlocked(1);
      other.expect("CLIENT UNBLOCK " + id + " ERROR", "1");
      worker.expectNext("(error) UNBLOCKED client unblocked via CLIENT UNBLOCK");
      worker.pipeline("BRPOP jobs 0");
      awaitBlocked(1);
      other.expect("CLIENT UNBLOCK " + id + " TIMEOUT", "1");
      worker.expectNext("nil array");
      other
          .expect(
              "CLIENT UNBLOCK " + id + " NOW",
              "(error) ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
          .expect("CLIENT UNBLOCK x", "(error) ERR value is not an integer or out of range");
    }
  }

  @Test
  void disconnectedClientIsNotServed() {
    try (RespClient other = node.connect()) {
      try (RespClient worker = node.connect()) {
        worker.pipeline("BLPOP jobs 0");
        awaitBlocked(1);
      }
      awaitBlocked(0);
      other.expect("RPUSH jobs a", "1").expect("LLEN jobs", "1");
    }
  }

  @Test
  void disconnectIsNoticedBehindCommandsSentWhileBlocked() {
    try (RespClient other = node.connect()) {
      try (RespClient worker = node.connect()) {
        worker.pipeline("BLPOP jobs 0");
        awaitBlocked(1);
        worker.raw("INCR behind\r\n".repeat(20_000));
      }
      awaitBlocked(0);
      other.expect("RPUSH jobs a", "1").expect("LLEN jobs", "1").expect("GET behind", "nil");
    }
  }

  @Test
  void halfCloseEndsTheWait() {
    try (RespClient worker = node.connect()) {
      worker.pipeline("BLPOP jobs 0");
      awaitBlocked(1);
      worker.shutdownOutput();
      assertThat(worker.readToEnd()).isEmpty();
      awaitBlocked(0);
    }
  }

  @Test
  void halfCloseLosesNoElementThatIsAvailable() {
    try (RespClient producer = node.connect();
        RespClient worker = node.connect()) {
      producer.expect("RPUSH jobs a b", "2");
      node.shards.get(0).hold();
      worker.pipeline("BLPOP jobs 0", "BLPOP jobs 0", "SET k v", "BLPOP jobs 0", "SET behind v");
      worker.shutdownOutput();
      // The end of the input reaches the node before the first reply.
      await().during(Duration.ofMillis(200)).until(() -> node.shards.get(0).held() == 1);
      node.shards.get(0).releaseAll();

      worker.expectNext("[\"jobs\", \"a\"]").expectNext("[\"jobs\", \"b\"]").expectNext("OK");
      assertThat(worker.readToEnd()).isEmpty();
      producer.expect("RPUSH jobs c", "1").expect("LLEN jobs", "1").expect("GET behind", "nil");
    }
  }

  @Test
  void parkedCommandTakesNoElementAfterTheInputHasEnded() {
    node.freezeClock();
    try (RespClient producer = node.connect();
        RespClient worker = node.connect()) {
      node.shards.get(0).failWith(new Failure.NotReady("just elected"));
      worker.pipeline("SET before v", "BLPOP jobs 0", "SET behind v");
      await().until(() -> node.context.parkedNow() > 0);
      worker.shutdownOutput();
      // The end of the input reaches the node before the retry.
      await().during(Duration.ofMillis(200)).until(() -> node.context.parkedNow() > 0);
      node.shards.get(0).failWith(null);
      producer.expect("RPUSH jobs a", "1");

      node.nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(50));

      worker.expectNext("OK");
      assertThat(worker.readToEnd()).isEmpty();
      producer.expect("LLEN jobs", "1").expect("GET behind", "nil");
    }
  }

  @Test
  void pipelineBehindABlockedCommandIsBufferedAndRunsAfterwards() throws Exception {
    int commands = 100;
    String command = "SET k " + "v".repeat(40_000) + "\r\n";
    try (RespClient worker = node.connect();
        RespClient producer = node.connect()) {
      worker.pipeline("BLPOP jobs 0");
      awaitBlocked(1);
      Thread writer = Thread.ofVirtual().start(() -> worker.raw(command.repeat(commands)));
      await().until(() -> node.context.clientBytes() >= (long) commands * command.length());
      assertThat(node.context.requestMemory().heldBytes()).isLessThan(2 << 20);

      producer.expect("RPUSH jobs a", "1");
      worker.expectNext("[\"jobs\", \"a\"]");
      for (int i = 0; i < commands; i++) {
        worker.expectNext("OK");
      }
      writer.join();
    }
  }

  @Test
  void commandsDoNotBlockInTransaction() {
    try (RespClient client = node.connect()) {
      client
          .expect("MULTI", "OK")
          .expect("BLPOP {t}a 0", "QUEUED")
          .expect("XREAD BLOCK 0 STREAMS {t}s $", "QUEUED")
          .expect("SET {t}b 1", "QUEUED");
      assertThat(client.call("EXEC")).contains("nil").contains("OK");
    }
  }

  @Test
  void blockedClientsAreReservedAndRefusedWithoutMemory() {
    MemoryPool pool = node.heap.pool();
    try (RespClient blocked = node.connect();
        RespClient client = node.connect()) {
      blocked.pipeline("BLPOP jobs 0");
      await().until(() -> pool.reservedBytes(MemoryUse.WAITERS) > 0);

      try (Reservation others = pool.open(MemoryUse.WAITERS)) {
        others.add(pool.capacityBytes() / 2);
        assertThat(client.call("BLPOP mail 0")).contains("TRYAGAIN too many clients are blocked");
      }

      client.expect("RPUSH jobs 1", "1");
      blocked.expectNext("[\"jobs\", \"1\"]");
      assertThat(pool.reservedBytes(MemoryUse.WAITERS)).isZero();
    }
  }

  @Test
  void blockedClientLimitRejectsCommandAndKeepsConnection() {
    try (RespClient client = node.connect()) {
      assertThat(client.call("BLPOP " + "k".repeat(1 << 20) + " 0"))
          .contains("TRYAGAIN too many clients are blocked");
      client.expect("BLPOP jobs x", "(error) ERR timeout is not a float or out of range");
      client.expect("PING", "PONG");
    }
  }
}
