package io.flotilla.node.pubsub;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Sessions that expire and queues built of scripts depend on what shards publish. */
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

  private void listen(String choice) {
    writer.expect("CONFIG SET notify-keyspace-events " + choice, "OK");
    listener.call("PSUBSCRIBE *");
  }

  private void hear(String channel, String text) {
    listener.expectNext("[\"pmessage\", \"*\", \"%s\", \"%s\"]".formatted(channel, text));
  }

  @Test
  void onlyTheChosenClassesArePublished() {
    listen("KEl");
    writer.expect("SET a 1", "OK").expect("RPUSH q 1", "1");
    hear("__keyspace@0__:q", "rpush");
    hear("__keyevent@0__:rpush", "q");
  }

  @Test
  void readsMissAndWritesMakeNewKeys() {
    listen("Emn");
    writer
        .expect("SETNX a 1", "1")
        .expect("EXISTS a", "1")
        .expect("TTL b", "-2")
        .expect("EVAL redis.call('hgetall','c') 1 c", "nil")
        .expect("SET d 1", "OK");
    hear("__keyevent@0__:new", "a");
    hear("__keyevent@0__:keymiss", "b");
    hear("__keyevent@0__:keymiss", "c");
    hear("__keyevent@0__:new", "d");
  }

  @Test
  void aScriptsMessagesAndEventsKeepTheirOrderAmongThoseOfItsClient() {
    listen("EA");
    writer.pipeline(
        "EVAL redis.call('publish','news',1);redis.call('set','a',1) 1 a", "PUBLISH news 2");
    hear("news", "1");
    hear("__keyevent@0__:set", "a");
    hear("news", "2");
  }

  /** The events wait in memory until the script has ended. */
  @Test
  void subscribersAreClosedWhenAScriptCausesTooManyEvents() {
    writer.expect("CONFIG SET notify-keyspace-events EA", "OK");
    listener.call("SUBSCRIBE __keyevent@0__:del");

    writer.expect("EVAL for\ti=1,20\tdo\tredis.call('set',('k'):rep(1e6),i)end 0", "nil");

    assertThat(listener.isClosedByServer()).isTrue();
  }

  @Test
  void aScriptPublishesToTheShardChannelsOfItsShard() {
    listener.call("SSUBSCRIBE a");
    assertThat(writer.call("EVAL redis.call('spublish','a',1) 1 b")).contains("non local key");
    assertThat(writer.call("EVAL_RO redis.call('spublish','a',2) 1 a"))
        .contains("read-only scripts");
    writer.expect("EVAL return(redis.call('spublish','a',3)) 1 a", "0");
    listener.expectNext("[\"smessage\", \"a\", \"3\"]");
  }

  @Test
  void aLetterThatMeansNothingChangesNothing() {
    listen("EKA");
    assertThat(writer.call("CONFIG SET notify-keyspace-events K?"))
        .contains("Invalid event class character");
    writer.expect("CONFIG GET notify-keyspace-events", "[\"notify-keyspace-events\", \"AKE\"]");
  }
}
