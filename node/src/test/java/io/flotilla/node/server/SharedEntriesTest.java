package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The log entries that pipelines take, over three shards. */
@Tag("cluster")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class SharedEntriesTest {
  private static final long MAX_ENTRIES = 10;

  private final List<RespClient> clients = new ArrayList<>();
  private NodesInProcess nodes;
  private RespClient client;

  @BeforeAll
  void start(@TempDir Path directory) throws InterruptedException {
    nodes =
        new NodesInProcess(directory, 3).withPlainPorts().withStableLeaders().withLongDeadlines();
    nodes.with("cluster.shards", "3").startAll();
  }

  @BeforeEach
  void connectAndFlush() {
    client = connect("n1").expect("FLUSHALL", "OK");
  }

  @AfterEach
  void disconnect() {
    clients.forEach(RespClient::close);
    clients.clear();
    assertThat(nodes.halted()).isNull();
  }

  @AfterAll
  void stop() {
    nodes.close();
  }

  @Test
  void pipelinedScriptsShareEntries() {
    assertThat(entriesOf(60, List.of("EVAL return(redis.call('SET',KEYS[1],1)) 1 k#"), "OK"))
        .isBetween(1L, MAX_ENTRIES);
  }

  @Test
  void pipelinedTransactionsShareEntries() {
    List<String> block = List.of("MULTI", "SET k# 1", "EXPIRE k# 600", "EXEC");

    assertThat(entriesOf(60, block, "OK", "QUEUED", "QUEUED", "[OK, 1]"))
        .isBetween(1L, MAX_ENTRIES);
  }

  /** Database 2 is on one shard. */
  @ParameterizedTest(name = "in database {0}")
  @ValueSource(ints = {0, 2})
  void pipelinedMessagesShareEntries(int database) {
    client.expect("SELECT " + database, "OK");

    assertThat(entriesOf(30, List.of("SET k# 1", "PUBLISH unheard #"), "OK", "0"))
        .isBetween(1L, MAX_ENTRIES);
  }

  @ParameterizedTest(name = "in database {0}")
  @ValueSource(ints = {0, 2})
  void pipelinedMessagesFollowTheirWritesInOrder(int database) {
    String channel = "channel" + database;
    RespClient subscriber = connect("n2");
    subscriber.call("SUBSCRIBE " + channel);
    RespClient reader = connect("n3").expect("SELECT " + database, "OK");
    client.expect("SELECT " + database, "OK");

    send(300, List.of("SET k# 1", "PUBLISH " + channel + " #"));
    send(100, List.of("PUBLISH " + channel + " #"));

    for (int i = 0; i < 400; i++) {
      subscriber.expectNext("[\"message\", \"%s\", \"%s\"]".formatted(channel, i % 300));
      reader.expect("EXISTS k" + i % 300, "1");
    }
    for (int i = 0; i < 400; i++) {
      (i < 300 ? client.expectNext("OK") : client).expectNext("1");
    }
  }

  @Test
  void aScriptDoesNotOvertakeAMessage() {
    RespClient subscriber = connect("n2");
    subscriber.call("SUBSCRIBE mixed");

    send(
        20,
        List.of("SET k# 1", "PUBLISH mixed a#", "EVAL redis.call('PUBLISH','mixed','b#') 1 k#"));

    for (int i = 0; i < 20; i++) {
      subscriber.expectNext(message("mixed", "a" + i)).expectNext(message("mixed", "b" + i));
    }
  }

  @Test
  void messagesOutliveTheirConnection() {
    RespClient subscriber = connect("n2");
    subscriber.call("SUBSCRIBE left");

    send(20, List.of("SET k# 1", "PUBLISH left #"));
    client.close();

    for (int i = 0; i < 20; i++) {
      subscriber.expectNext(message("left", Integer.toString(i)));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"PUBLISH @ m#", "EVAL redis.call('PUBLISH','@','m#') 1 other#"})
  void messagesKeepTheirOrderWithNotifications(String publish) {
    String channel = "__keyevent@0__:set";
    RespClient subscriber = connect("n2");
    subscriber.call("SUBSCRIBE " + channel);
    client.expect("CONFIG SET notify-keyspace-events E$", "OK");
    try {
      send(20, List.of("SET k# 1", publish.replace("@", channel)));

      for (int i = 0; i < 20; i++) {
        subscriber.expectNext(message(channel, "k" + i)).expectNext(message(channel, "m" + i));
      }
    } finally {
      connect("n1").expect("CONFIG SET notify-keyspace-events ", "OK");
    }
  }

  private static String message(String channel, String text) {
    return "[\"message\", \"%s\", \"%s\"]".formatted(channel, text);
  }

  /**
   * The least of three runs, because a pipeline may arrive in parts, and shards log on their own.
   */
  private long entriesOf(int repetitions, List<String> commands, String... replies) {
    long least = Long.MAX_VALUE;
    for (int run = 0; run < 3; run++) {
      long before = entries();
      send(repetitions, commands);
      for (int i = 0; i < repetitions; i++) {
        Stream.of(replies).forEach(client::expectNext);
      }
      least = Math.min(least, entries() - before);
    }
    return least;
  }

  /** Sends one pipeline, with the number of each repetition in place of #. */
  private void send(int repetitions, List<String> commands) {
    client.pipeline(
        IntStream.range(0, repetitions)
            .boxed()
            .flatMap(i -> commands.stream().map(each -> each.replace("#", i.toString())))
            .toArray(String[]::new));
  }

  private long entries() {
    Map<String, Long> committed = new HashMap<>();
    for (String name : nodes.names()) {
      Pattern.compile("(shard\\d):role=.*?committed=(\\d+)")
          .matcher(connect(name).call("INFO raft"))
          .results()
          .forEach(each -> committed.merge(each.group(1), Long.valueOf(each.group(2)), Math::max));
    }
    assertThat(committed).hasSize(3);
    return committed.values().stream().mapToLong(Long::longValue).sum();
  }

  private RespClient connect(String name) {
    clients.add(
        await("the plain port")
            .ignoreExceptions()
            .until(() -> new RespClient(nodes.port(name, "plain")), each -> true));
    return clients.getLast();
  }
}
