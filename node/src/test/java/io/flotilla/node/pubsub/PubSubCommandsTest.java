package io.flotilla.node.pubsub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * A subscriber gets a confirmation, receives exactly what it subscribed to, and cannot harm other
 * clients by not reading. Replies must match Redis's, because clients depend on them.
 */
final class PubSubCommandsTest {
  private final TestNode node = TestNode.leading(2);

  @AfterEach
  void close() {
    node.close();
  }

  @Test
  void messagesAreDeliveredOncePerSubscription() {
    try (RespClient listener = node.connect();
        RespClient publisher = node.connect()) {
      listener.pipeline("SUBSCRIBE a b a", "PSUBSCRIBE a*");
      listener
          .expectNext("[\"subscribe\", \"a\", 1]")
          .expectNext("[\"subscribe\", \"b\", 2]")
          .expectNext("[\"subscribe\", \"a\", 2]")
          .expectNext("[\"psubscribe\", \"a*\", 3]");
      publisher.expect("PUBLISH a 1", "2").expect("PUBLISH c 1", "0").expect("PUBLISH ab 2", "1");
      listener
          .expectNext("[\"message\", \"a\", \"1\"]")
          .expectNext("[\"pmessage\", \"a*\", \"a\", \"1\"]")
          .expectNext("[\"pmessage\", \"a*\", \"ab\", \"2\"]");
      publisher
          .expect("PUBSUB NUMSUB a c", "[\"a\", 1, \"c\", 0]")
          .expect("PUBSUB NUMPAT", "1")
          .expect("PUBSUB CHANNELS b*", "[\"b\"]");
      assertThat(publisher.call("PUBSUB CHANNELS")).contains("\"a\"").contains("\"b\"");
      assertThat(publisher.call("INFO stats"))
          .contains("pubsub_channels:2")
          .contains("pubsub_patterns:1");
      assertThat(publisher.call("CLIENT LIST TYPE pubsub"))
          .contains(" flags=P ")
          .contains(" sub=2 psub=1 ssub=0 ");
      listener
          .expect("UNSUBSCRIBE a", "[\"unsubscribe\", \"a\", 2]")
          .expect("UNSUBSCRIBE", "[\"unsubscribe\", \"b\", 1]")
          .expect("UNSUBSCRIBE", "[\"unsubscribe\", nil, 1]")
          .expect("PUNSUBSCRIBE", "[\"punsubscribe\", \"a*\", 0]")
          .expect("GET a", "nil");
      publisher.expect("PUBLISH a 1", "0").expect("PUBSUB CHANNELS", "[]");
    }
  }

  @Test
  void costlyPatternsAreRejectedOrCloseTheirSubscribers() {
    String channel = "a".repeat(50_000);
    String costly = "*" + "a".repeat(5000) + "b*";
    try (RespClient plain = node.connect();
        RespClient greedy = node.connect();
        RespClient client = node.connect()) {
      plain.call("SUBSCRIBE " + channel);
      plain.call("PSUBSCRIBE *a");
      greedy.call("PSUBSCRIBE " + costly);
      String longClass = "*[" + "!".repeat(50_000) + "]";
      for (String command :
          new String[] {
            "PUBSUB CHANNELS " + costly,
            "CONFIG GET " + longClass,
            "COMMAND LIST FILTERBY PATTERN " + longClass
          }) {
        assertThat(client.call(command)).contains("ERR the pattern takes too long to match");
      }

      client.expect("PUBLISH " + channel + " 1", "2");

      assertThat(greedy.isClosedByServer()).isTrue();
      assertThat(plain.reply()).startsWith("[\"message\"");
      assertThat(plain.reply()).startsWith("[\"pmessage\"");
    }
  }

  /**
   * Clients unsubscribe defensively; it must not affect other subscriptions or close the
   * connection.
   */
  @Test
  void unsubscribeWithoutSubscriptionSucceeds() {
    try (RespClient client = node.connect()) {
      for (String kind : new String[] {"", "p", "s"}) {
        String prefix = "[\"" + kind + "unsubscribe\", ";
        client
            .expect(kind + "unsubscribe a b", prefix + "\"a\", 0]")
            .expectNext(prefix + "\"b\", 0]")
            .expect(kind + "unsubscribe", prefix + "nil, 0]");
      }
      client
          .expect("SUBSCRIBE a", "[\"subscribe\", \"a\", 1]")
          .expect("UNSUBSCRIBE b", "[\"unsubscribe\", \"b\", 1]");
    }
  }

  @Test
  void resp2SubscriberCannotRunOtherCommands() {
    try (RespClient listener = node.connect()) {
      listener
          .expect("SUBSCRIBE a", "[\"subscribe\", \"a\", 1]")
          .expect(
              "GET a",
              "(error) ERR Can't execute 'get': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in"
                  + " this context")
          .expect("PING", "[\"pong\", \"\"]")
          .expect("PING hi", "[\"pong\", \"hi\"]")
          .expect("RESET", "RESET")
          .expect("PING", "PONG")
          .expect("PUBLISH a 1", "0")
          .expect("SUBSCRIBE a", "[\"subscribe\", \"a\", 1]")
          .expect("QUIT", "OK");
      assertThat(listener.isClosedByServer()).isTrue();
    }
  }

  @Test
  void resp3InterleavesMessagesAndDeliversOwnAfterReply() {
    try (RespClient client = node.connect()) {
      client.call("HELLO 3");
      client
          .expect("SUBSCRIBE a", "push[\"subscribe\", \"a\", 1]")
          .expect("SET k v", "OK")
          .expect("PUBLISH a 1", "1")
          .expectNext("push[\"message\", \"a\", \"1\"]")
          .expect("MULTI", "OK")
          .expect("PUBLISH a 2", "QUEUED")
          .expect("GET k", "QUEUED")
          .expect("EXEC", "[1, \"v\"]")
          .expectNext("push[\"message\", \"a\", \"2\"]")
          .expect("PING", "PONG");
    }
  }

  @Test
  void transactionMaySubscribe() {
    try (RespClient client = node.connect()) {
      client
          .expect("MULTI", "OK")
          .expect("SUBSCRIBE a b", "QUEUED")
          .expect("EXEC", "[[\"subscribe\", \"a\", 1]]")
          .expectNext("[\"subscribe\", \"b\", 2]");
    }
  }

  /** As in Redis 8.8. Redis 7.2 and Valkey reply CROSSSLOT. */
  @Test
  void sunsubscribeAcceptsChannelsOfDifferentSlots() {
    try (RespClient listener = node.connect()) {
      listener
          .expect("SUNSUBSCRIBE foo bar", "[\"sunsubscribe\", \"foo\", 0]")
          .expectNext("[\"sunsubscribe\", \"bar\", 0]");
    }
  }

  @Test
  void shardSubscriptionEndsWhenLeaderMoves() {
    try (RespClient listener = node.connect();
        RespClient publisher = node.connect()) {
      listener
          .expect("SSUBSCRIBE {b}1 {b}2", "[\"ssubscribe\", \"{b}1\", 1]")
          .expectNext("[\"ssubscribe\", \"{b}2\", 2]")
          .expect("SSUBSCRIBE a b", "(error) CROSSSLOT Keys in request don't hash to the same slot")
          .expect("SUNSUBSCRIBE {b}2", "[\"sunsubscribe\", \"{b}2\", 1]");
      publisher
          .expect("SPUBLISH {b}1 hi", "1")
          .expect("PUBLISH {b}1 hi", "0")
          .expect("PUBSUB SHARDCHANNELS", "[\"{b}1\"]")
          .expect("PUBSUB SHARDNUMSUB {b}1", "[\"{b}1\", 1]");
      listener.expectNext("[\"smessage\", \"{b}1\", \"hi\"]");
      node.hints.offer(TestNode.group(0), new LeaderHint(2, TestNode.B));
      listener
          .expectNext("[\"sunsubscribe\", \"{b}1\", 0]")
          .expect("SSUBSCRIBE {b}1", "(error) MOVED 3300 127.0.0.1:7001")
          .expect("READONLY", "OK")
          .expect("SSUBSCRIBE {b}1", "(error) MOVED 3300 127.0.0.1:7001");
      publisher.expect("SPUBLISH {b}1 hi", "(error) MOVED 3300 127.0.0.1:7001");
    }
  }

  /**
   * Uses Redis's output limits for the pubsub class; other subscribers still receive everything.
   */
  @Test
  void slowSubscriberIsClosedWithoutBlockingOthers() {
    String text = "x".repeat(1 << 20);
    try (RespClient slow = node.connect();
        RespClient quick = node.connect();
        RespClient publisher = node.connect()) {
      slow.expect("SUBSCRIBE a", "[\"subscribe\", \"a\", 1]");
      quick.expect("SUBSCRIBE a", "[\"subscribe\", \"a\", 1]");
      for (int i = 0; i < 60; i++) {
        publisher.call("PUBLISH a " + text);
        quick.expectNext("[\"message\", \"a\", \"" + text + "\"]");
      }
      await().until(() -> publisher.call("PUBSUB NUMSUB a").equals("[\"a\", 1]"));
      assertThat(publisher.call("INFO stats"))
          .contains("client_output_buffer_limit_disconnections:1");
    }
  }

  @Test
  void subscriptionsAreBounded() {
    try (RespClient client = node.connect()) {
      client
          .expect(
              "SUBSCRIBE " + "c".repeat(1 << 20),
              "(error) ERR too many subscriptions on this node; raise client.subscription-mebibytes or -Xmx")
          .expect("SUBSCRIBE c", "[\"subscribe\", \"c\", 1]");
    }
  }

  @Test
  void subscriptionsAreReservedAndRefusedWithoutMemory() {
    MemoryPool pool = node.heap.pool();
    try (RespClient client = node.connect()) {
      client.expect("SUBSCRIBE a", "[\"subscribe\", \"a\", 1]");
      long ownBytes = pool.reservedBytes(MemoryUse.SUBSCRIPTIONS);
      assertThat(ownBytes).isPositive();

      try (Reservation others = pool.open(MemoryUse.SUBSCRIPTIONS)) {
        others.add(pool.remainingBytes(MemoryUse.SUBSCRIPTIONS));
        assertThat(client.call("SUBSCRIBE b")).contains("ERR too many subscriptions");
      }

      client.expect("UNSUBSCRIBE a", "[\"unsubscribe\", \"a\", 0]");
      assertThat(pool.reservedBytes(MemoryUse.SUBSCRIPTIONS)).isZero();
    }
  }

  @Test
  void longMessageIsRefusedWithoutMemoryForItsCopies() {
    MemoryPool pool = node.heap.pool();
    String publish = "PUBLISH a " + "x".repeat(3 << 20);
    try (RespClient client = node.connect()) {
      pool.resize(8 << 20);
      assertThat(client.call(publish)).contains("OOM");
      client.expect("PUBLISH a short", "0");

      pool.resize(16 << 20);
      client.expect(publish, "0");
    }
  }

  @Test
  void disconnectRemovesSubscriptions() {
    try (RespClient other = node.connect()) {
      try (RespClient client = node.connect()) {
        client.expect("SUBSCRIBE a", "[\"subscribe\", \"a\", 1]");
        other.expect("CLIENT KILL TYPE pubsub", "1");
        assertThat(client.isClosedByServer()).isTrue();
      }
      await().until(() -> other.call("PUBSUB CHANNELS").equals("[]"));
    }
  }
}
