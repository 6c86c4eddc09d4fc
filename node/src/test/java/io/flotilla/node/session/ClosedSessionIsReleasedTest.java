package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.shard.InMemoryShard;
import java.lang.ref.WeakReference;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Nothing refers to the session of a closed connection, whatever it was waiting for. Otherwise
 * clients that reconnect would fill the heap, outside the pool and the limit on clients.
 */
final class ClosedSessionIsReleasedTest {
  private final TestNode node = TestNode.leading(1).freezeClock();
  private final RespClient client = node.connect();

  @AfterEach
  void stop() {
    client.close();
    node.close();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "GET k",
        "SET k v",
        "BLPOP k 86400",
        "RPUSH a x;BLPOP a 86400;BLPOP k 3600",
        "XREAD BLOCK 86400000 STREAMS k $",
        "WAIT 9 86400000",
        "CLIENT PAUSE 86400000 WRITE;SET k v",
        "MONITOR",
        "SUBSCRIBE news",
        "PSUBSCRIBE n*",
        "SSUBSCRIBE news",
        "HELLO 3;CLIENT TRACKING ON;GET k",
        "HELLO 3;CLIENT TRACKING ON BCAST;GET k",
        "WATCH k;MULTI;SET k v"
      })
  void afterCommands(String requests) {
    send(requests.split(";", -1));
    WeakReference<Session> session = disconnect();
    try (RespClient other = node.connect()) {
      // The fake shard keeps its last request.
      await().until(() -> other.call("EXISTS other").equals("0") && isCollected(session));
    }
  }

  @Test
  void whileTheShardHasNoLeader() {
    node.hints.rejected(TestNode.group(0), new LeaderHint(1, TestNode.A));
    node.router.refresh();
    send("GET k");
    WeakReference<Session> session = disconnect();
    await().until(() -> isCollected(session));
  }

  @Test
  void whileItsRequestIsParked() {
    node.shards.getFirst().failWith(new Failure.NotLeader(null));
    send("SET k v");
    await().until(() -> node.context.parked().get() == 1);
    WeakReference<Session> session = disconnect();
    await().until(() -> isCollected(session));
  }

  /** A session can outlive its connection for a moment, and then no reply of it is reserved. */
  @Test
  void closedSessionKeepsNoRetriedRequest() {
    InMemoryShard shard = node.shards.getFirst();
    shard.failWith(new Failure.NotReady("just elected"));
    send("GET k");
    await().until(() -> node.context.parked().get() == 1);
    Session session = node.context.clients().all().iterator().next();
    WeakReference<ClientRequest> request =
        new WeakReference<>(session.replyQueue().requests().iterator().next());
    shard.hold();
    shard.failWith(null);
    node.nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(100));
    await().until(() -> shard.held() == 1);

    session.kill();
    await().until(() -> node.context.clients().all().isEmpty());
    shard.releaseAll();

    try (RespClient other = node.connect()) {
      await().until(() -> other.call("EXISTS other").equals("0") && isCollected(request));
    }
    assertThat(session.isClosed()).as("the session, which is still reachable").isTrue();
  }

  /** Returns once the node has received the last request, which may never get a reply. */
  private void send(String... requests) {
    for (int i = 0; i < requests.length - 1; i++) {
      client.call(requests[i]);
    }
    String last = requests[requests.length - 1];
    client.pipeline(last);
    node.awaitReceived(client, last.split(" ", -1)[0].toLowerCase(Locale.ROOT));
  }

  private WeakReference<Session> disconnect() {
    Session session = node.context.clients().all().iterator().next();
    session.kill();
    return new WeakReference<>(session);
  }

  private static boolean isCollected(WeakReference<?> reference) {
    System.gc();
    return reference.refersTo(null);
  }
}
