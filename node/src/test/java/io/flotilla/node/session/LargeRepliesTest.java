package io.flotilla.node.session;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.resp.ReplyMemoryLimit;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests the memory that unread replies cost a node, and the work that waits for them. */
final class LargeRepliesTest {
  private static final int MIB = 1 << 20;

  /** More than a socket's buffers hold. */
  private static final int LARGE_BYTES = 16 * MIB;

  private final TestNode node = TestNode.leading(2);
  private final ReplyMemoryLimit memory = node.context.replyMemory();
  private final List<RespClient> clients = new ArrayList<>();

  @AfterEach
  void stop() {
    clients.forEach(RespClient::close);
    node.close();
  }

  private RespClient connect() {
    RespClient client = node.connect();
    clients.add(client);
    return client;
  }

  private Session sessionOf(RespClient client) {
    return requireNonNull(node.context.clients().find(Long.parseLong(client.call("CLIENT ID"))));
  }

  private static <T> T onLoop(Session session, Supplier<T> task) {
    return CompletableFuture.supplyAsync(task, session.connection().loop()::execute).join();
  }

  private static void push(Session session, Reply reply) {
    session.connection().loop().execute(() -> session.push(reply));
  }

  private static AtomicBoolean whenDrained(Session session) {
    return onLoop(
        session,
        () -> {
          AtomicBoolean ran = new AtomicBoolean();
          session.whenDrained(() -> ran.set(true));
          return ran;
        });
  }

  private static ClientRequest pendingRequest(Session session) {
    return new ClientRequest(session, null, ClientRequest.NO_ARGUMENTS, 0, false, 0);
  }

  private long disconnections() {
    return node.context.counters().outputLimitDisconnections.sum();
  }

  @Test
  void repeatedValueIsCountedOnce() {
    RespClient client = connect();
    Session session = sessionOf(client);
    push(session, Reply.array(Collections.nCopies(1000, Reply.bulk(new byte[10 * MIB]))));
    await().until(() -> session.connection().outputBytes() > 9_000L * MIB);
    assertThat(memory.bytes()).isBetween(10L * MIB, 11L * MIB);
    client.close();
    await().until(() -> memory.bytes() == 0);
  }

  @Test
  void maxmemoryClientsCountsARepeatedValueInFull() {
    connect().expect("CONFIG SET maxmemory-clients 30mb", "OK");
    Session session = sessionOf(connect());
    push(session, Reply.array(Collections.nCopies(100, Reply.bulk(new byte[MIB]))));
    await().until(() -> node.context.counters().evictedClients.sum() == 1);
  }

  @Test
  void outputBufferLimitClosesAClientBeforeAnyIsEvicted() {
    RespClient admin = connect().expect("CONFIG SET maxmemory-clients 2mb", "OK");
    admin.expect("SETRANGE k " + (8 * MIB - 1) + " x", Integer.toString(8 * MIB));
    admin.raw("CONFIG SET client-output-buffer-limit \"normal 3mb 0 0\"\r\n");
    admin.expectNext("OK");
    connect().pipeline("GET k");
    await().until(() -> disconnections() == 1);
    assertThat(node.context.counters().evictedClients.sum()).isZero();
  }

  @Test
  void subscribersShareAMessageAndAreNotClosedForIt() {
    node.context.pool().resize(5L * LARGE_BYTES);
    List<RespClient> subscribers = new ArrayList<>();
    for (int i = 0; i < 6; i++) {
      subscribers.add(connect().expect("SUBSCRIBE c", "[\"subscribe\", \"c\", 1]"));
    }
    String text = "m".repeat(LARGE_BYTES);
    assertThat(connect().call("PUBLISH c " + text)).isEqualTo("6");
    await()
        .until(() ->
            node.context.clients().all().stream()
                    .filter(each -> each.connection().outputBytes() > MIB)
                    .count()
                == 6);
    assertThat(memory.bytes()).isLessThan(LARGE_BYTES + 2L * MIB);
    for (RespClient subscriber : subscribers) {
      assertThat(subscriber.reply().equals("[\"message\", \"c\", \"" + text + "\"]")).isTrue();
    }
    assertThat(disconnections()).isZero();
    await().until(() -> memory.bytes() == 0);
  }

  @Test
  void smallAndLargeRepliesKeepTheirOrderUpToQuit() {
    RespClient client = connect();
    client.expect("SETRANGE k " + (LARGE_BYTES - 1) + " x", Integer.toString(LARGE_BYTES));
    client.pipeline("INCR n", "GET k", "INCR n", "GET k", "QUIT");
    String value = "$" + LARGE_BYTES + "\r\n" + "\0".repeat(LARGE_BYTES - 1) + "x\r\n";
    assertThat(client.readToEnd().equals(":1\r\n" + value + ":2\r\n" + value + "+OK\r\n")).isTrue();
  }

  @Test
  void taskWaitsUntilClientReads() {
    RespClient client = connect();
    Session session = sessionOf(client);
    assertThat(whenDrained(session)).isTrue();
    Reply large = Reply.bulk(new byte[LARGE_BYTES]);
    for (int i = 0; i < 5; i++) {
      push(session, large);
    }
    AtomicBoolean ran = whenDrained(session);
    assertThat(ran).isFalse();
    client.reply();
    client.reply();
    await().untilTrue(ran);
  }

  @Test
  void taskRunsWhenConnectionCloses() {
    RespClient client = connect();
    Session session = sessionOf(client);
    push(session, Reply.array(Collections.nCopies(100, Reply.bulk(new byte[MIB]))));
    AtomicBoolean ran = whenDrained(session);
    assertThat(ran).isFalse();
    client.close();
    await().untilTrue(ran);
  }

  @Test
  void queuedRepliesBlockAllButHeadOfQueue() {
    Session session = sessionOf(connect());
    ClientRequest first = pendingRequest(session);
    first.markFirst();
    ClientRequest completed = pendingRequest(session);
    session.flow().onReplyBuilt(completed, Reply.OK, ReplyMemoryLimit.CONNECTION_BYTES);
    assertThat(session.flow().capacity(pendingRequest(session))).isEqualTo(ReplyCapacity.NONE);
    assertThat(session.flow().capacity(first)).isEqualTo(ReplyCapacity.ANY);
    await().untilTrue(whenDrained(session));
    session.flow().written(completed);
    assertThat(session.flow().capacity(pendingRequest(session))).isEqualTo(ReplyCapacity.ANY);
  }

  @Test
  void stalledClientThatFillsNodeIsClosed() {
    node.context.pool().resize(3 * MIB);
    Session stalled = sessionOf(connect());
    Session other = sessionOf(connect());
    push(stalled, Reply.bulk(new byte[LARGE_BYTES]));
    await().until(() -> other.flow().capacity(pendingRequest(other)) == ReplyCapacity.SMALL);
    await().untilTrue(whenDrained(other));
    assertThat(disconnections()).isOne();
    assertThat(onLoop(other, other::isClosed)).isFalse();
  }

  @Test
  void largestClientIsClosedImmediatelyIfMoreThanOneReplyExceedsThePool() {
    node.context.pool().resize(3 * MIB);
    Session stalled = sessionOf(connect());
    RespClient other = connect().expect("PING", "PONG");
    push(stalled, Reply.bulk(new byte[LARGE_BYTES]));
    assertThat(onLoop(stalled, this::disconnections)).isZero();
    push(stalled, Reply.bulk(new byte[LARGE_BYTES]));
    assertThat(onLoop(stalled, this::disconnections)).isOne();
    other.expect("PING", "PONG");
  }
}
