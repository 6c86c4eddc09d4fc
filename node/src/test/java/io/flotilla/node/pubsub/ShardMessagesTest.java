package io.flotilla.node.pubsub;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the messages that shards publish, which session expiry handlers and script-based queues
 * depend on.
 */
final class ShardMessagesTest {
  private final TestNode node = TestNode.leading(2);
  private final RespClient listener = node.connect();
  private final RespClient writer = node.connect();

  @AfterEach
  void close() {
    listener.close();
    writer.close();
    node.close();
  }

  private void listen(String flags) {
    writer.expect("CONFIG SET notify-keyspace-events " + flags, "OK");
    listener.call("PSUBSCRIBE *");
  }

  private void expectMessage(String channel, String text) {
    listener.expectNext("[\"pmessage\", \"*\", \"%s\", \"%s\"]".formatted(channel, text));
  }

  @Test
  void onlyConfiguredClassesArePublished() {
    listen("KEl");
    writer.expect("SET a 1", "OK").expect("RPUSH q 1", "1");
    expectMessage("__keyspace@0__:q", "rpush");
    expectMessage("__keyevent@0__:rpush", "q");
  }

  @Test
  void publishesKeymissAndNewEvents() {
    listen("Emn");
    writer
        .expect("SETNX a 1", "1")
        .expect("EXISTS a", "1")
        .expect("TTL b", "-2")
        .expect("EVAL redis.call('hgetall','c') 1 c", "nil")
        .expect("SET d 1", "OK");
    expectMessage("__keyevent@0__:new", "a");
    expectMessage("__keyevent@0__:keymiss", "b");
    expectMessage("__keyevent@0__:keymiss", "c");
    expectMessage("__keyevent@0__:new", "d");
  }

  @Test
  void scriptMessagesAndEventsKeepClientOrder() {
    listen("EA");
    writer.pipeline(
        "EVAL redis.call('publish','news',1);redis.call('set','a',1) 1 a", "PUBLISH news 2");
    expectMessage("news", "1");
    expectMessage("__keyevent@0__:set", "a");
    expectMessage("news", "2");
  }

  /** The events are buffered in memory until the script ends. */
  @Test
  void subscribersAreClosedWhenAScriptCausesTooManyEvents() {
    writer.expect("CONFIG SET notify-keyspace-events EA", "OK");
    listener.call("SUBSCRIBE __keyevent@0__:del");

    writer.expect("EVAL for\ti=1,20\tdo\tredis.call('set',('k'):rep(1e6),i)end 0", "nil");

    assertThat(listener.isClosedByServer()).isTrue();
  }

  @Test
  void scriptPublishesOnlyToOwnShardChannels() {
    listener.call("SSUBSCRIBE a");
    assertThat(writer.call("EVAL redis.call('spublish','a',1) 1 b")).contains("non local key");
    assertThat(writer.call("EVAL_RO redis.call('spublish','a',2) 1 a"))
        .contains("read-only scripts");
    writer.expect("EVAL return(redis.call('spublish','a',3)) 1 a", "0");
    listener.expectNext("[\"smessage\", \"a\", \"3\"]");
  }

  @Test
  void invalidEventClassChangesNothing() {
    listen("EKA");
    assertThat(writer.call("CONFIG SET notify-keyspace-events K?"))
        .contains("Invalid event class character");
    writer.expect("CONFIG GET notify-keyspace-events", "[\"notify-keyspace-events\", \"AKE\"]");
  }
}
