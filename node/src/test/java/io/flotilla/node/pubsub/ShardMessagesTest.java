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

  /** The expected messages of the subkey tests are those of Redis 8.8. */
  @Test
  void subkeyNotificationsUseEveryConfiguredChannel() {
    listen("VITSKA");
    writer
        .expect("CONFIG GET notify-keyspace-events", "[\"notify-keyspace-events\", \"AKSTIV\"]")
        .expect("HSET h a 1 bb 2", "2");
    expectMessage("__keyspace@0__:h", "hset");
    expectMessage("__subkeyspace@0__:h", "hset|1:a,2:bb");
    expectMessage("__subkeyevent@0__:hset", "1:h|1:a,2:bb");
    expectMessage("__subkeyspaceitem@0__:h\na", "hset");
    expectMessage("__subkeyspaceitem@0__:h\nbb", "hset");
    expectMessage("__subkeyspaceevent@0__:hset|h", "1:a,2:bb");
  }

  @Test
  void subkeyNotificationsNameTheChangedFields() {
    listen("Sh");
    expectFieldEvents("HMSET h a 1 b 2 c 3 d 4 a 5", "hset|1:a,1:b,1:c,1:d,1:a");
    expectFieldEvents("HSETNX h a 1");
    expectFieldEvents("HSETNX h e 1", "hset|1:e");
    expectFieldEvents("HINCRBY h a 1", "hincrby|1:a");
    expectFieldEvents("HINCRBYFLOAT h a 1", "hincrbyfloat|1:a");
    expectFieldEvents("HDEL h z e e", "hdel|1:e");
    expectFieldEvents("HEXPIRE h 1000 FIELDS 3 a z a", "hexpire|1:a,1:a");
    expectFieldEvents("HEXPIRE h 1000 NX FIELDS 2 a b", "hexpire|1:b");
    expectFieldEvents("HPERSIST h FIELDS 4 a a c z", "hpersist|1:a");
    expectFieldEvents("HEXPIRE h 0 FIELDS 3 d d z", "hdel|1:d");
    expectFieldEvents("HGETEX h EX 1000 FIELDS 3 a a z", "hexpire|1:a,1:a");
    expectFieldEvents("HGETEX h PERSIST FIELDS 3 a a c", "hpersist|1:a");
    expectFieldEvents("HGETEX h EX 0 FIELDS 3 a a z", "hdel|1:a");
    expectFieldEvents("HSETEX h EX 1000 FIELDS 2 x 1 y 1", "hset|1:x,1:y", "hexpire|1:x,1:y");
    expectFieldEvents("HSETEX h EX 0 FIELDS 2 x 1 y 1", "hset|1:x,1:y", "hdel|1:x,1:y");
    expectFieldEvents("HGETDEL h FIELDS 4 c c z b", "hdel|1:c,1:b");
  }

  private void expectFieldEvents(String command, String... messages) {
    writer.call(command);
    for (String message : messages) {
      expectMessage("__subkeyspace@0__:h", message);
    }
  }

  @Test
  void fieldChannelsLeaveOutKeysWithNewline() {
    listen("Ih");
    writer.expect("HSET two\nlines a 1", "1").expect("HSET h a 1", "1");
    expectMessage("__subkeyspaceitem@0__:h\na", "hset");
  }

  @Test
  void subscribersAreClosedWhenFieldChannelsRepeatALongKey() {
    writer.expect("CONFIG SET notify-keyspace-events Ih", "OK");
    listener.call("SUBSCRIBE other");

    writer.expect("HSET " + "k".repeat(20_000) + " f v".repeat(1000), "1");

    assertThat(listener.isClosedByServer()).isTrue();
  }

  /** An older node would stop publishing any notification. */
  @Test
  void subkeyNotificationsRequireLevel3() {
    node.featureLevel = 2;
    node.publish(1);

    assertThat(writer.call("CONFIG SET notify-keyspace-events KSh"))
        .contains("requires feature level 3, but the cluster is at level 2");
  }

  @Test
  void publishesOverwrittenAndTypeChangedEvents() {
    listen("Eoc");
    writer.expect("RPUSH a 1", "1").expect("SET b 1", "OK").expect("MSET b 2", "OK");
    writer.expect("SET a 1", "OK");
    expectMessage("__keyevent@0__:overwritten", "b");
    expectMessage("__keyevent@0__:overwritten", "a");
    expectMessage("__keyevent@0__:type_changed", "a");
  }

  /** An older version would publish nothing at all with a letter that it does not know. */
  @Test
  void classesOfRedis8RequireTheirFeatureLevel() {
    node.featureLevel = 2;
    node.publish(2);
    assertThat(writer.call("CONFIG SET notify-keyspace-events EAo"))
        .contains("requires feature level 3");
    writer.expect("CONFIG SET notify-keyspace-events EAn", "OK");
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

  @Test
  void transactionPublishesBetweenTheEventsOfItsCommands() {
    listen("E$");
    writer.expect("MULTI", "OK").expect("SET a 1", "QUEUED").expect("PUBLISH news 1", "QUEUED");
    writer.expect("SET a 2", "QUEUED").expect("EXEC", "[OK, 1, OK]");
    expectMessage("__keyevent@0__:set", "a");
    expectMessage("news", "1");
    expectMessage("__keyevent@0__:set", "a");
  }

  @Test
  void scriptCountsReceiversLikePlainPublish() {
    listener.call("SUBSCRIBE news");
    listener.call("PSUBSCRIBE n*");
    writer
        .expect("PUBLISH news x", "2")
        .expect("EVAL return(redis.call('publish','ne'..'ws','x')) 1 a", "2")
        .expect("EVAL return(redis.call(ARGV[1],ARGV[2],'x')) 1 a PUBLISH now", "1")
        .expect("EVAL return(redis.call('publish','other','x')) 1 a", "0");
    for (String eval : new String[] {"EVAL", "EVAL_RO"}) {
      writer
          .expect(
              eval + " return(redis.call('pubsub','numsub','news','b')) 1 a",
              "[\"news\", 1, \"b\", 0]")
          .expect(eval + " return(redis.call('pubsub','shardnumsub','news')) 1 a", "[\"news\", 0]")
          .expect(eval + " return(redis.call('pubsub','numpat')) 1 a", "1");
    }
  }

  @Test
  void subscribersAreCountedAmongManyChannels() {
    for (int i = 0; i < 600; i++) {
      listener.call("SUBSCRIBE c" + i);
    }
    writer
        .expect("EVAL return(redis.call('publish',ARGV[1],'x')) 1 a c7", "1")
        .expect("EVAL return(redis.call('pubsub','numsub',KEYS[1])) 1 a", "[\"a\", 0]")
        .expect("EVAL return(redis.call('publish','c8','x')) 1 a", "1")
        .expect("EVAL return(redis.call('publish','c'..ARGV[1],'x')) 1 a 9", "1")
        .expect("EVAL return(#redis.call('pubsub','channels')) 1 a", "600")
        .expect("EVAL return(redis.call('pubsub','numsub','c8')) 1 a", "[\"c8\", 1]");
    listener.expectNext("[\"message\", \"c7\", \"x\"]").expectNext("[\"message\", \"c8\", \"x\"]");
  }

  @Test
  void scriptListsChannels() {
    listener.call("SUBSCRIBE news");
    listener.call("SSUBSCRIBE a");
    for (String eval : new String[] {"EVAL", "EVAL_RO"}) {
      String pubsub = eval + " return(redis.pcall('pubsub',unpack(ARGV))) 1 a ";
      writer
          .expect(pubsub + "channels", "[\"news\"]")
          .expect(pubsub + "channels x*", "[]")
          .expect(pubsub + "shardchannels ?", "[\"a\"]")
          .expect(
              pubsub + "channels a b",
              "(error) ERR unknown subcommand or wrong number of arguments for 'channels'. Try PUBSUB HELP.");
    }
  }

  @Test
  void scriptNeverGetsAPartialListOfChannels() {
    listener.call("SUBSCRIBE " + "c".repeat(100_000));
    writer.expect("EVAL return(#redis.call('pubsub','channels')) 1 a", "1");
    listener.call("SUBSCRIBE " + "d".repeat(400_000));
    assertThat(writer.call("EVAL return(#redis.call('pubsub','channels')) 1 a"))
        .contains("too many");
    writer.expect("EVAL_RO return(#redis.call('pubsub','channels')) 1 a", "2");
  }

  @Test
  void scriptCanFindTheSlotOfAShardChannel() {
    writer.expect("EVAL return(redis.call('cluster','keyslot',KEYS[1])) 1 a", "15495");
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
    writer.expect("EVAL return(redis.call('spublish','a',3)) 1 a", "1");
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
