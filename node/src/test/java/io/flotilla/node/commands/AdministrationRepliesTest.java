package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.metrics.LatencyEvent;
import io.flotilla.node.metrics.LatencyEvents.History;
import io.flotilla.node.metrics.LatencyEvents.Sample;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Redis 8.8's replies to CONFIG, CLIENT, SLOWLOG and related commands on one node. */
final class AdministrationRepliesTest {
  private final TestNode node = TestNode.leading(1);
  private final RespClient client = node.connect();

  @AfterEach
  void close() {
    client.close();
    node.close();
  }

  @Test
  void everyParameterOfRedisIsKnownAndAcceptsItsValue() throws IOException {
    List<String> lines = Files.readAllLines(Path.of("src/test/resources/redis-8.8-parameters.txt"));
    assertThat(lines).hasSizeGreaterThan(230);
    for (String name : lines.subList(1, lines.size())) {
      String reply = client.call("CONFIG GET " + name);
      assertThat(reply).startsWith("[\"" + name + "\", ");
      client.raw(
          "CONFIG SET " + name + reply.substring(reply.indexOf(' '), reply.length() - 1) + "\r\n");
      assertThat(client.reply()).as(name).isEqualTo("OK");
    }
  }

  @Test
  void parametersAreValidatedAndAliased() {
    client
        .expect("CONFIG SET sanitize-dump-payload yes lua-time-limit 7 hz 0", "OK")
        .expect(
            "CONFIG GET busy-reply-threshold hz",
            "[\"busy-reply-threshold\", \"7\", \"hz\", \"1\"]")
        .expect("CONFIG GET watchdog-*", "[]");
    assertThat(client.call("CONFIG SET repl-timeout 0"))
        .endsWith("between 1 and 2147483647 inclusive");
    assertThat(client.call("CONFIG SET slave-read-only no")).contains("can't set immutable config");
  }

  @Test
  void slowLogEntriesAreTruncatedAsConfigured() {
    client.expect("CONFIG SET slowlog-log-slower-than 0 slowlog-entry-max-argc 3", "OK");
    client.expect("CONFIG SET slowlog-entry-max-string-len 5", "OK").call("SADD abcdefgh 1 2 3");
    assertThat(client.call("SLOWLOG GET 1"))
        .contains("[\"SADD\", \"abcde... (3 more bytes)\", \"... (3 more arguments)\"]");

    client.expect("CONFIG SET slowlog-entry-max-string-len 999999999", "OK");
    client.expect("SET k " + "v".repeat(1 << 20), "OK");
    assertThat(client.call("SLOWLOG GET 1").length()).isBetween(60_000, 70_000);
  }

  @Test
  void clientListCountsWatchesAndCommands() {
    client.expect("WATCH {k}a {k}b", "OK");
    assertThat(client.call("CLIENT INFO")).contains(" watch=2", " tot-cmds=1 ", " multi-mem=0 ");
    client.expect("MULTI", "OK").expect("SET k v", "QUEUED");
    try (RespClient other = node.connect()) {
      assertThat(other.call("CLIENT LIST FLAGS x")).containsPattern("multi-mem=[1-9]");
    }
    assertThat(client.expect("DISCARD", "OK").call("CLIENT INFO"))
        .contains(" watch=0", " multi-mem=0 ");
  }

  @Test
  void errors() {
    String surplus = "(error) ERR unknown subcommand or wrong number of arguments for ";
    client
        .expect("slowlog get 1 2", surplus + "'get'. Try SLOWLOG HELP.")
        .expect("client pause 1 all x", surplus + "'pause'. Try CLIENT HELP.")
        .expect("client unblock 1 error x", surplus + "'unblock'. Try CLIENT HELP.")
        .expect("WAIT 1 9223372036854775807", "(error) ERR timeout is out of range");
    try (RespClient plain = node.connectPlain()) {
      plain.expect("MULTI", "OK").expect("MONITOR", "QUEUED");
      plain.expect("EXEC", "[(error) ERR MONITOR isn't allowed for DENY BLOCKING client]");
    }
  }

  @Test
  void latencyOfSeveralNodesIsTheWorstPerSecond() {
    History one =
        new History(LatencyEvent.COMMAND, List.of(new Sample(2, 9), new Sample(3, 1)), 40);
    History two = new History(LatencyEvent.COMMAND, List.of(new Sample(1, 5), new Sample(2, 7)), 7);
    assertThat(
            LatencyAnswers.histories(
                List.of(List.of(LatencyAnswers.encode(one)), List.of(LatencyAnswers.encode(two)))))
        .containsExactly(
            new History(
                LatencyEvent.COMMAND,
                List.of(new Sample(1, 5), new Sample(2, 9), new Sample(3, 1)),
                40));
  }
}
