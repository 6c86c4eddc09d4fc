package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Node commands in transactions and scripts, at the plain ports of three nodes with three shards.
 */
@Tag("cluster")
final class NestedNodeCommandsTest {
  private static final List<String> NAMES = List.of("n1", "n2", "n3");

  @TempDir static Path directory;
  private static NodesInProcess nodes;
  private final List<RespClient> clients = new ArrayList<>();

  @BeforeAll
  static void start() throws InterruptedException {
    nodes =
        new NodesInProcess(directory, NAMES.size())
            .withPlainPorts()
            .withStableLeaders()
            .with("cluster.shards", "3");
    nodes.startAll();
    for (String name : NAMES) {
      await()
          .ignoreException(UncheckedIOException.class)
          .until(() -> {
            try (RespClient client = new RespClient(nodes.port(name, "plain"))) {
              return client.call("FLUSHALL").equals("OK");
            }
          });
    }
  }

  @AfterAll
  static void stop() {
    nodes.close();
    assertThat(nodes.halted()).isNull();
  }

  @BeforeEach
  void connect() {
    NAMES.forEach(name -> clients.add(new RespClient(nodes.port(name, "plain"))));
    clients.getFirst().expect("FLUSHALL", "OK");
  }

  @AfterEach
  void disconnect() {
    clients.forEach(RespClient::close);
  }

  @Test
  void infoCountsTheKeysAtItsPosition() {
    clients.getFirst().expect("SET b 1", "OK"); // on another shard than a
    String counts = "# Keyspace\r\ndb0:keys=2,expires=0,avg_ttl=0,subexpiry=0\r\n";
    for (RespClient client : clients) {
      assertThat(exec(client, "SET a 1", "INFO keyspace", "DEL a"))
          .isEqualTo("[OK, \"" + counts + "\", 1]");
      await()
          .untilAsserted(() ->
              client.expect(
                  "EVAL return{redis.call('incr','a'),redis.call('info','keyspace'),redis.call('del','a')} 1 a",
                  "[1, \"" + counts + "\", 1]"));
    }
  }

  @Test
  void configSetAppliesFromItsPosition() {
    String limit = "hash-max-listpack-entries";
    for (RespClient client : clients) {
      assertThat(
              exec(
                  client,
                  "HSET {h}a f v",
                  "CONFIG SET " + limit + " 0",
                  "HSET {h}b f v",
                  "CONFIG GET " + limit,
                  "CONFIG SET " + limit + " 512",
                  "OBJECT ENCODING {h}a",
                  "OBJECT ENCODING {h}b",
                  "DEL {h}a {h}b"))
          .isEqualTo("[1, OK, 1, [\"" + limit + "\", \"0\"], OK, \"listpack\", \"hashtable\", 2]");
    }
  }

  @Test
  void notificationsStartAtTheirConfigSet() {
    RespClient subscriber = clients.getLast();
    subscriber.call("SUBSCRIBE __keyevent@0__:set");
    exec(
        clients.getFirst(),
        "SET {n}a 1",
        "CONFIG SET notify-keyspace-events E$",
        "SET {n}b 1",
        "CONFIG SET notify-keyspace-events ");
    assertThat(subscriber.reply()).endsWith("\"{n}b\"]");
  }

  @Test
  void pipelinedRequestDoesNotOvertakeANodeCommand() {
    RespClient client = clients.getFirst();
    client.pipeline(
        "MULTI",
        "SET a 1",
        "CONFIG SET set-max-intset-entries 0",
        "EXEC",
        "SADD s 1",
        "OBJECT ENCODING s");
    Stream.of("OK", "QUEUED", "QUEUED", "[OK, OK]", "1", "\"listpack\"")
        .forEach(client::expectNext);
  }

  @Test
  void clusterCommandFailsOnlyAtItsPosition() {
    String error = "(error) ERR This instance has cluster support disabled";
    assertThat(exec(clients.getFirst(), "CLUSTER INFO", "INCR a", "CLUSTER COUNTKEYSINSLOT 1"))
        .isEqualTo("[" + error + ", 1, " + error + "]");
  }

  @Test
  void scriptsGetTheRepliesOfClients() {
    for (RespClient client : clients) {
      for (String command :
          List.of(
              "COMMAND COUNT",
              "COMMAND INFO unlink",
              "COMMAND DOCS get",
              "COMMAND LIST",
              "CLIENT HELP",
              "LOLWUT",
              "MEMORY PURGE",
              "INFO cluster",
              "SLOWLOG RESET")) {
        String expected = client.call(command);
        client.expect(
            "EVAL return(redis.call('" + command.replace(" ", "','") + "')) 1 a", expected);
        client.expect("EVAL return(redis.call(unpack(ARGV))) 1 a " + command, expected);
        client.expect("EVAL_RO return(redis.call(unpack(ARGV))) 1 a " + command, expected);
      }
      assertThat(client.call("EVAL return(redis.call('info')) 0"))
          .contains("run_id:", "maxmemory_policy:noeviction", "redis_mode:standalone");
      for (String command :
          List.of(
              "MEMORY STATS",
              "MEMORY DOCTOR",
              "SLOWLOG GET",
              "SLOWLOG LEN",
              "LASTSAVE",
              "COMMAND",
              "WAITAOF 0 0 0")) {
        assertThat(client.call("EVAL return(redis.call(unpack(ARGV))) 0 " + command))
            .doesNotContain("(error)");
      }
    }
  }

  @Test
  void functionGetsRepliesInAndAfterTheTransactionThatLoadsIt() {
    String library =
        "#!lua\tname=l\nredis.register_function('f',function()return(redis.call('info','cluster'))end)";
    assertThat(exec(clients.getFirst(), "FUNCTION LOAD " + library, "FCALL f 1 a"))
        .contains("cluster_enabled:0");
    assertThat(clients.getLast().call("FCALL f 1 b")).contains("cluster_enabled:0");
  }

  @Test
  void scriptNeedsThePermissionForANodeCommand() {
    RespClient client =
        clients
            .getFirst()
            .expect("ACL SETUSER limited on nopass +@all -info", "OK")
            .expect("AUTH limited any", "OK");
    assertThat(client.call("EVAL return(redis.call('info')) 0")).contains("ACL failure in script");
  }

  @Test
  void concurrentPipelinesGetTheFrequencyAtEachPosition() {
    RespClient first =
        clients
            .getFirst()
            .expect(
                "CONFIG SET maxmemory-policy allkeys-lfu lfu-log-factor 0 lfu-decay-time 0", "OK");
    String sha1 =
        first.call("SCRIPT LOAD return(redis.call('object','freq',KEYS[1]))").replace("\"", "");
    for (RespClient client : clients) {
      String key = "{f}" + clients.indexOf(client);
      client.expect("SET " + key + " 0", "OK");
      for (int i = 1; i <= 20; i++) {
        client.pipeline("INCR " + key, "EVALSHA " + sha1 + " 1 " + key);
      }
    }
    for (RespClient client : clients) {
      for (int i = 1; i <= 20; i++) {
        client.expectNext("" + i).expectNext("" + (5 + i));
      }
    }
    assertThat(exec(first, "OBJECT FREQ {f}0")).isEqualTo("[25]");
    first.expect("CONFIG SET maxmemory-policy noeviction", "OK");
  }

  @Test
  void clusterPortAnswersClusterCommands() {
    int leaders = 0;
    for (String name : NAMES) {
      try (RespClient client = new RespClient(nodes.port(name, "client"))) {
        assertThat(client.call("CLUSTER INFO"))
            .containsPattern("messages_sent:[1-9]")
            .containsPattern("messages_received:[1-9]");
        if (client.call("EXISTS a").equals("0")) {
          leaders++;
          client.expect(
              "EVAL return(redis.call('cluster','myid')) 1 a", client.call("CLUSTER MYID"));
          assertThat(exec(client, "SET a 1", "CLUSTER SLOT-STATS SLOTSRANGE 15495 15495", "DEL a"))
              .contains("[15495, [\"key-count\", 1,");
        }
      }
    }
    assertThat(leaders).isEqualTo(1);
  }

  @Test
  void subscriptionStartsAtItsPosition() {
    String publish = "EVAL redis.call(ARGV[1],'c',ARGV[2]) 1 a ";
    for (String name : NAMES) {
      for (String kind : List.of("", "P", "S")) {
        String script = publish + (kind.equals("S") ? "SPUBLISH" : "PUBLISH");
        try (RespClient client = new RespClient(nodes.port(name, "plain"))) {
          assertThat(exec(client, script + " before", kind + "SUBSCRIBE c", script + " after"))
              .endsWith("subscribe\", \"c\", 1], nil]");
          assertThat(client.reply()).endsWith("\"c\", \"after\"]");
          client.expect("RESET", "RESET");
        }
      }
    }
  }

  @Test
  void everyNodeReturnsRequirepassButNoOtherPassword() {
    try {
      clients.getFirst().expect("CONFIG SET requirepass secret", "OK");
      clients.getFirst().expect("ACL SETUSER default >hidden", "OK");
      for (RespClient client : clients) {
        assertThat(exec(client, "AUTH secret", "AUTH hidden", "CONFIG GET requirepass"))
            .isEqualTo("[OK, OK, [\"requirepass\", \"secret\"]]");
      }
    } finally {
      clients.getFirst().expect("CONFIG SET requirepass ", "OK");
    }
  }

  private static String exec(RespClient client, String... commands) {
    client.expect("MULTI", "OK");
    Stream.of(commands).forEach(command -> client.expect(command, "QUEUED"));
    return client.call("EXEC");
  }
}
