package io.flotilla.node.pubsub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Messages that are published between a transaction's entry and its reply. */
final class ReservationsTest {
  private final TestNode node = TestNode.leading(1);
  private final RespClient client = node.connect();
  private final RespClient other = node.connect();

  @AfterEach
  void close() {
    client.close();
    other.close();
    node.close();
  }

  private void startExec(String... commands) {
    client.expect("MULTI", "OK").expect("GET c", "QUEUED");
    for (String command : commands) {
      client.expect(command, "QUEUED");
    }
    node.shards.getFirst().hold();
    client.pipeline("EXEC");
    await().until(() -> node.shards.getFirst().held() == 1);
  }

  private String finishExec() {
    node.shards.getFirst().releaseAll();
    String reply = client.reply();
    assertThat(node.broker.hasReservations()).isFalse();
    return reply;
  }

  @ParameterizedTest
  @CsvSource({"subscribe,PUBLISH", "psubscribe,PUBLISH", "ssubscribe,SPUBLISH"})
  void messageAfterTheEntryFollowsTheReply(String subscribe, String publish) {
    startExec(publish + " c before", subscribe + " c", "EXISTS c");
    other.call(publish + " c after");
    assertThat(finishExec()).isEqualTo("[nil, 0, [\"" + subscribe + "\", \"c\", 1], 0]");
    other.expect(publish + " c later", "1");
    assertThat(client.reply()).endsWith("\"after\"]");
    assertThat(client.reply()).endsWith("\"later\"]");
  }

  @Test
  void heldMessagesAreReserved() {
    startExec("SUBSCRIBE c");
    other.call("PUBLISH c " + "x".repeat(50_000));
    other.call("PUBLISH c " + "x".repeat(50_000));
    await().until(() -> node.heap.pool().reservedBytes(MemoryUse.PUBSUB) > 100_000);
    finishExec();
    await().until(() -> node.heap.pool().reservedBytes(MemoryUse.PUBSUB) == 0);
  }

  @Test
  void receivesTheNotificationsOfLaterCommands() {
    other.expect("CONFIG SET notify-keyspace-events KA", "OK");
    startExec("SET c 1", "SUBSCRIBE __keyspace@0__:c", "DEL c");
    finishExec();
    assertThat(client.reply()).endsWith("\"del\"]");
  }

  @ParameterizedTest
  @CsvSource({"subscribe,PUBLISH", "psubscribe,PUBLISH", "ssubscribe,SPUBLISH"})
  void messagesAfterASubscriptionKeepTheirOrder(String subscribe, String publish) {
    other.call(subscribe + " c");
    startExec(subscribe + " c", publish + " c 1", "EVAL redis.call('" + publish + "','c',2) 1 c");
    assertThat(finishExec()).endsWith("1], 2, nil]");
    for (RespClient each : List.of(other, client)) {
      assertThat(each.reply()).endsWith("\"1\"]");
      assertThat(each.reply()).endsWith("\"2\"]");
    }
  }

  @Test
  void abortedTransactionReceivesNothing() {
    client.expect("WATCH c", "OK");
    other.expect("SET c 1", "OK");
    startExec("SUBSCRIBE c");
    other.expect("PUBLISH c x", "0");
    assertThat(finishExec()).doesNotContain("subscribe");
    client.expect("PING", "PONG");
  }

  @Test
  void revokedChannelReceivesNothing() {
    startExec("SUBSCRIBE c");
    other.expect("PUBLISH c x", "0").expect("ACL SETUSER default resetchannels", "OK");
    assertThat(finishExec()).contains("NOPERM");
    client.expect("PING", "PONG");
  }

  @Test
  void heldMessagesAreLimited() {
    startExec("SUBSCRIBE c");
    byte[] payload = new byte[1 << 20];
    for (int i = 0; i < 40; i++) {
      node.broker.publish(new byte[] {'c'}, payload);
    }
    assertThat(client.isClosedByServer()).isTrue();
    await().until(() -> !node.broker.hasReservations());
  }
}
