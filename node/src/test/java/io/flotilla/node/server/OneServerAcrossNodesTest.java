package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordingFile;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The plain ports of three nodes, with two shards, present the clients and keys of one server. */
@Tag("cluster")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class OneServerAcrossNodesTest {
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
            .with("cluster.shards", "2")
            .with("client.debug-command", "local");
    nodes.startAll();
    for (String name : NAMES) {
      await()
          .ignoreException(UncheckedIOException.class)
          .until(() -> {
            try (RespClient client = new RespClient(nodes.port(name, "plain"))) {
              return client.call("CONFIG SET notify-keyspace-events E$").equals("OK");
            }
          });
    }
    // Two nodes can serve while the links to the third are still opening.
    for (String name : NAMES) {
      try (RespClient client = new RespClient(nodes.port(name, "plain"))) {
        client.expect("CLIENT SETNAME probe-" + name, "OK");
        for (String other : NAMES) {
          try (RespClient asking = new RespClient(nodes.port(other, "plain"))) {
            await().until(() -> asking.call("CLIENT LIST").contains("probe-" + name));
          }
        }
      }
    }
  }

  @AfterAll
  static void stop() {
    nodes.close();
    assertThat(nodes.halted()).isNull();
  }

  @AfterEach
  void closeClients() {
    clients.forEach(RespClient::close);
  }

  private RespClient connect(String name, String listener) {
    RespClient client = new RespClient(nodes.port(name, listener));
    clients.add(client);
    return client;
  }

  private RespClient plain(String name) {
    return connect(name, "plain");
  }

  private List<RespClient> onAllNodes(String listener) {
    return NAMES.stream().map(name -> connect(name, listener)).toList();
  }

  @Test
  void clientListAndKillCoverThePlainClientsOfAllNodes() {
    List<RespClient> workers = onAllNodes("plain");
    workers.forEach(each -> each.expect("CLIENT SETNAME worker", "OK").expect("SELECT 7", "OK"));
    RespClient cluster = connect("n2", "client").expect("CLIENT SETNAME worker", "OK");
    RespClient admin = plain("n1");

    assertThat(admin.call("CLIENT LIST NAME worker").split("\n", -1))
        .filteredOn(line -> line.contains("name=worker"))
        .hasSize(3)
        .allMatch(line -> line.contains(" db=7 "));
    admin.expect("CLIENT LIST TYPE nosuch", "(error) ERR Unknown client type 'nosuch'");
    admin.expect("CLIENT KILL 127.0.0.1:" + workers.get(2).localPort(), "OK");
    admin.expect("CLIENT KILL 127.0.0.1:1", "(error) ERR No such client");
    admin.expect("CLIENT KILL NAME worker NOT-ADDR 127.0.0.1:" + workers.get(2).localPort(), "2");

    assertThat(workers).allMatch(RespClient::isClosedByServer);
    cluster.expect("PING", "PONG");
  }

  @Test
  void clientUnblockReachesAnotherNode() {
    RespClient blocked = plain("n3");
    RespClient admin = plain("n1");
    String id = blocked.call("CLIENT ID");
    admin.expect("CLIENT UNBLOCK " + id, "0");
    blocked.pipeline("BLPOP nothing 0");
    await().until(() -> admin.call("CLIENT LIST ID " + id).contains("flags=b"));

    admin.expect("CLIENT UNBLOCK " + id + " ERROR", "1");
    blocked.expectNext("(error) UNBLOCKED client unblocked via CLIENT UNBLOCK");
  }

  @Test
  void pubsubSumsOverNodes() {
    for (RespClient each : onAllNodes("plain")) {
      each.call("SUBSCRIBE room");
      each.call("PSUBSCRIBE r*");
      each.call("SSUBSCRIBE hall");
    }
    RespClient asking =
        plain("n2")
            .expect("PUBSUB NUMSUB room empty", "[\"room\", 3, \"empty\", 0]")
            .expect("PUBSUB CHANNELS r*", "[\"room\"]")
            .expect("PUBSUB SHARDCHANNELS h*", "[\"hall\"]")
            .expect("PUBSUB NUMPAT", "1");
    asking.pipeline("MULTI", "PUBSUB NUMSUB room", "PUBSUB SHARDNUMSUB hall", "EXEC", "PING");
    asking.expectNext("OK").expectNext("QUEUED").expectNext("QUEUED");
    asking.expectNext("[[\"room\", 3], [\"hall\", 3]]").expectNext("PONG");
    connect("n2", "client").expect("PUBSUB NUMSUB room", "[\"room\", 1]");
  }

  @Test
  void infoCountsTheClientsLastWriteAtEveryNode() {
    for (RespClient client : onAllNodes("plain")) {
      client.expect("FLUSHALL", "OK").expect("INFO keyspace", "\"# Keyspace\r\n\"");
      client.pipeline("SET a 1", "SET b 1", "SELECT 1", "SET c 1 EX 1000", "INFO keyspace");
      client.expectNext("OK").expectNext("OK").expectNext("OK").expectNext("OK");
      assertThat(client.reply())
          .contains("db0:keys=2,expires=0,avg_ttl=0,subexpiry=0\r\ndb1:keys=1,expires=1,avg_ttl=");
    }
  }

  @Test
  void keySizesCoverAllShards() {
    RespClient client = plain("n3").expect("FLUSHALL", "OK");
    client.expect("SET a 12345", "OK").expect("SET b 1234", "OK").expect("HSET h a 1 b 2", "2");
    client.expect("HEXPIRE h 1000 FIELDS 1 a", "[1]");

    assertThat(client.call("INFO keyspace keysizes"))
        .contains(
            ",subexpiry=1\r", "db0_distrib_strings_sizes:4=2\r", "db0_distrib_hashes_items:2=1\r");
  }

  @Test
  void saveWritesAllKeysButNoUsersOnEveryNode() throws IOException {
    RespClient client = plain("n2").expect("ACL SETUSER unsaved-user", "OK");
    client.expect("SET a saved-a", "OK").expect("SET b saved-b", "OK");

    client.pipeline("SAVE", "FLUSHALL");
    client.expectNext("OK").expectNext("OK");

    String lastSave = client.call("LASTSAVE");
    for (String name : NAMES) {
      assertThat(
              Files.readString(
                  directory.resolve(name).resolve("dump.rdb"), StandardCharsets.ISO_8859_1))
          .startsWith("REDIS")
          .contains("saved-a", "saved-b")
          .doesNotContain("unsaved-user");
      assertThat(plain(name).expect("LASTSAVE", lastSave).call("INFO persistence"))
          .contains("rdb_last_save_time:" + lastSave);
    }
    client.expect("BGREWRITEAOF", "Background append only file rewriting started");
    RespClient other = connect("n3", "client");
    await()
        .untilAsserted(() ->
            assertThat(other.call("INFO persistence"))
                .contains("aof_rewrites:1\r", "aof_last_bgrewrite_status:ok"));
  }

  @Test
  void statisticsAndExpirationAreThoseOfTheLeaders() {
    for (RespClient client : onAllNodes("plain")) {
      client.expect("FLUSHALL", "OK").expect("DEBUG SET-ACTIVE-EXPIRE 0", "OK");
      client.expect("CONFIG RESETSTAT", "OK").expect("GET a", "nil").expect("GET b", "nil");
      assertThat(client.call("INFO stats")).contains("keyspace_misses:2\r\n", "expired_keys:0\r\n");

      client.expect("SET a 1 PX 1", "OK");
      await().until(() -> client.call("EXISTS a").equals("0"));
      assertThat(client.call("INFO keyspace")).contains("db0:keys=1,");
      client.expect("DEBUG SET-ACTIVE-EXPIRE 1", "OK");
      await().until(() -> client.call("INFO stats").contains("expired_keys:1\r\n"));
    }
  }

  /** The rule is not enforced, so the user could select any database. */
  @Test
  void userCannotBeLimitedToOneDatabase() {
    RespClient admin = plain("n1");
    assertThat(admin.call("ACL SETUSER ada db=0")).contains("Users cannot be limited");
    assertThat(admin.call("ACL SETUSER ada (db=0)")).contains("Users cannot be limited");
    admin.expect("ACL SETUSER ada db=0 alldbs", "OK");
  }

  /** Only the virtual threads may wait for a file; an event loop would stall its connections. */
  @Test
  @EnabledOnOs(OS.LINUX)
  void statisticsOfTheProcessAreNotReadOnAnEventLoop() throws IOException {
    Path file = directory.resolve("reads.jfr");
    try (Recording recording = new Recording()) {
      recording.enable("jdk.FileRead").withoutThreshold().with("throttle", "off");
      recording.start();
      for (RespClient client : List.of(plain("n1"), connect("n1", "client"))) {
        assertThat(client.call("INFO")).containsPattern("used_memory_rss:[1-9]");
        assertThat(client.call("INFO cpu")).doesNotContain("used_cpu_user:0.000000");
        assertThat(client.call("MEMORY STATS")).contains("fragmentation");
        assertThat(client.call("MEMORY DOCTOR")).doesNotContain("(error)");
      }
      recording.dump(file);
    }

    assertThat(RecordingFile.readAllEvents(file))
        .filteredOn(event -> event.hasField("path"))
        .filteredOn(read -> String.valueOf(read.getString("path")).startsWith("/proc/self/stat"))
        .isNotEmpty()
        .allMatch(read ->
            read.getThread().isVirtual()
                || read.getThread().getJavaName().startsWith("flotilla-usage-"));
  }

  /** A follower applies the entry later than the client gets its reply. */
  @Test
  void infoCountsAScriptAsSoonAsItIsLoaded() {
    for (RespClient client : onAllNodes("plain")) {
      client.expect("SCRIPT FLUSH", "OK");
      for (int count = 1; count <= 3; count++) {
        client.call("SCRIPT LOAD return(" + count + ")");
        assertThat(client.call("INFO memory")).contains("cached_scripts:" + count + "\r\n");
      }
    }
  }

  @Test
  void blockingCommandGetsItsReplyBeforeTheInvalidationThatItCauses() {
    RespClient producer = plain("n1").expect("SELECT 5", "OK");
    for (RespClient client : onAllNodes("plain")) {
      client.call("HELLO 3");
      client.expect("SELECT 5", "OK").expect("CLIENT TRACKING ON", "OK").expect("LLEN to", "0");
      client.pipeline("BLMOVE from to LEFT LEFT 0");
      await().until(() -> producer.call("CLIENT LIST").contains("cmd=blmove"));
      producer.expect("RPUSH from job", "1");

      assertThat(client.expectNext("\"job\"").reply()).contains("invalidate", "to");
      client.expect("CLIENT TRACKING OFF", "OK").expect("DEL to", "1");
    }
  }

  @Test
  void writeOverMaxmemoryCountsAsRejected() {
    RespClient client = plain("n1").expect("CONFIG SET maxmemory 1", "OK");
    try {
      await()
          .untilAsserted(() -> {
            client.expect("CONFIG RESETSTAT", "OK");
            assertThat(client.call("SET a 1")).startsWith("(error) OOM");
          });
      assertThat(client.call("INFO commandstats"))
          .containsPattern("cmdstat_set:calls=0,.*,rejected_calls=1,failed_calls=0");
    } finally {
      client.expect("CONFIG SET maxmemory 0", "OK");
    }
  }

  @Test
  void waitWorksAtEveryNode() {
    for (RespClient client : onAllNodes("plain")) {
      client.expect("SET a 1", "OK").expect("WAIT 2 0", "2").expect("WAITAOF 1 2 0", "[1, 2]");
    }
  }

  @Test
  void keyspaceEventReachesEachPlainSubscriberAndOneClusterSubscriber() {
    List<RespClient> plain = onAllNodes("plain");
    List<RespClient> cluster = onAllNodes("client");
    plain.forEach(each -> each.call("PSUBSCRIBE __keyevent@*"));
    cluster.forEach(each -> each.call("PSUBSCRIBE __keyevent@*"));
    RespClient writer = plain("n3");

    writer.expect("SET a 1", "OK");
    plain.forEach(each -> each.expectNext(event("0__:set", "a")));
    writer.expect("SELECT 9", "OK").expect("SET c 1", "OK");
    plain.forEach(each -> each.expectNext(event("9__:set", "c")));
    writer.call("PUBLISH __keyevent@end x");
    plain.forEach(each -> each.expectNext(event("end", "x")));

    List<String> received = new ArrayList<>();
    for (RespClient each : cluster) {
      Stream.generate(each::reply)
          .takeWhile(message -> !message.equals(event("end", "x")))
          .forEach(received::add);
    }
    assertThat(received).containsExactly(event("0__:set", "a"));
  }

  private static String event(String channel, String key) {
    return "[\"pmessage\", \"__keyevent@*\", \"__keyevent@%s\", \"%s\"]".formatted(channel, key);
  }

  @Test
  void confirmedSubscriptionCountsAtEveryPlainPort() {
    List<RespClient> publishers = onAllNodes("plain");
    String call = " return(redis.call(unpack(ARGV))) 0 ";
    for (RespClient subscriber : onAllNodes("plain")) {
      subscriber.call("SUBSCRIBE counted");
      subscriber.call("SSUBSCRIBE counted");
      subscriber.call("PSUBSCRIBE count*");
      for (RespClient each : publishers) {
        each.expect("PUBLISH counted x", "2")
            .expect("SPUBLISH counted x", "1")
            .expect("EVAL" + call + "PUBLISH counted x", "2")
            .expect("EVAL" + call + "PUBSUB CHANNELS count*", "[\"counted\"]")
            .expect("EVAL" + call + "PUBSUB NUMSUB counted", "[\"counted\", 1]")
            .expect("EVAL_RO" + call + "PUBSUB SHARDNUMSUB counted", "[\"counted\", 1]");
        each.pipeline("MULTI", "DEL absent", "PUBLISH counted x", "SPUBLISH counted x", "EXEC");
        assertThat(lastOf(5, each)).isEqualTo("[0, 2, 1]");
      }
      assertThat(onAllNodes("client"))
          .map(each -> each.call("PUBSUB NUMSUB counted"))
          .containsOnlyOnce("[\"counted\", 1]");
      subscriber.pipeline("RESET");
      assertThat(lastOf(8 * publishers.size() + 1, subscriber)).isEqualTo("RESET");
      publishers.forEach(each -> each.expect("PUBLISH counted x", "0"));
    }
  }

  @Test
  void scriptsCountAmongThousandsOfSubscriptions() {
    RespClient subscriber = plain("n2");
    RespClient client = plain("n1");
    String names =
        IntStream.range(0, 2000).mapToObj(i -> " u:" + i + ":in").collect(Collectors.joining());
    String channel = "'u:'..redis.call('lpop',KEYS[1])..':in'";
    subscriber.pipeline("SUBSCRIBE" + names, "SSUBSCRIBE" + names);
    lastOf(4000, subscriber);

    client.pipeline(
        "RPUSH users 7 nobody 8 9",
        "EVAL return(redis.call('publish'," + channel + ",1)) 1 users",
        "EVAL return(redis.call('publish'," + channel + ",1)) 1 users",
        "EVAL return(redis.call('spublish'," + channel + ",1)) 1 users",
        "EVAL return(redis.call('pubsub','numsub'," + channel + ")[2]) 1 users");
    assertThat(Stream.generate(client::reply).limit(5)).containsExactly("4", "1", "0", "1", "1");

    String byTime =
        "EVAL return(redis.call('publish','u:'..(redis.call('time')[2]%2000)..':in',1)) 0";
    client.pipeline(byTime, byTime);
    client.expectNext("1").expectNext("1");

    RespClient blocked = plain("n1");
    String id = blocked.call("CLIENT ID");
    blocked.pipeline("BLPOP users 0");
    await().until(() -> client.call("CLIENT LIST ID " + id).contains("flags=b"));
    client.pipeline(
        "RPUSH users 10 11", "EVAL return(redis.call('publish'," + channel + ",1)) 1 users");
    client.expectNext("2").expectNext("1");

    subscriber.pipeline("PSUBSCRIBE" + names.replace("in", "*"));
    assertThat(lastOf(5 + 2000, subscriber)).contains("u:1999:*"); // each message was sent once
    String sha1 =
        client.call("SCRIPT LOAD return(redis.call('publish',ARGV[1],1))").replace("\"", "");
    for (int i = 0; i < 5; i++) {
      client.expect("EVALSHA " + sha1 + " 0 u:" + 400 * i + ":in", "2");
    }
    subscriber.pipeline("RESET");
    assertThat(lastOf(11, subscriber)).isEqualTo("RESET");
  }

  /** The name is computed, and a dry run ends at SWAPDB, so the leader foresees no count. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2000})
  void scriptThatLacksACountRunsAgainAndOnlyOnce(int channels) {
    RespClient subscriber = plain("n2");
    RespClient client = plain("n1").expect("SELECT 5", "OK");
    subscriber.pipeline(
        "SUBSCRIBE"
            + IntStream.range(0, channels).mapToObj(i -> " r:" + i).collect(Collectors.joining()));
    lastOf(channels, subscriber);
    String script =
        "EVAL local\tn=redis.call('incr',KEYS[1]);redis.call('swapdb',5,5);"
            + "return{n,redis.call('pub'..'lish','r:'..(n-n),n)} 1 runs";

    client.pipeline("SET runs 0", script, "INCR runs", "MULTI", "INCR runs", script, "EXEC");

    assertThat(Stream.generate(client::reply).limit(7))
        .containsExactly("OK", "[1, 1]", "2", "OK", "QUEUED", "QUEUED", "[3, [4, 1]]");
    subscriber.expectNext(message("r:0", 1)).expectNext(message("r:0", 4));
    subscriber.expect("RESET", "RESET");
  }

  @Test
  void clusterPortCountsOnlyItsOwnNode() {
    onAllNodes("plain").forEach(each -> each.call("SUBSCRIBE local"));
    List<RespClient> cluster = onAllNodes("client");
    cluster.forEach(each -> each.expect("PUBLISH local x", "1"));
    assertThat(cluster)
        .map(each -> each.call("EVAL return(redis.call('publish','local',1)) 1 a"))
        .containsOnlyOnce("1");
  }

  @Test
  void messageWithAReplyIsNeverOvertaken() {
    String channel = "__keyevent@11__:set";
    List<String> commands =
        List.of(
            "PUBLISH " + channel + " #",
            "SET # x",
            "PUBLISH " + channel + " #",
            "EVAL redis.call('publish',ARGV[1],#) 0 " + channel);
    List<RespClient> subscribers = onAllNodes("plain");
    List<RespClient> publishers = onAllNodes("plain");
    subscribers.forEach(each -> each.call("SUBSCRIBE " + channel));
    publishers.forEach(each -> each.expect("SELECT 11", "OK"));
    String[] lines = new String[240];
    Arrays.setAll(lines, i -> commands.get(i % commands.size()).replace("#", "" + i));

    for (int i = 0; i < lines.length; i++) {
      publishers.get(i % publishers.size()).call(lines[i]);
    }
    publishers.getFirst().pipeline(lines);
    lastOf(lines.length, publishers.getFirst());

    for (RespClient each : subscribers) {
      each.pipeline("PING");
      for (int i = 0; i < 2 * lines.length; i++) {
        each.expectNext(message(channel, i % lines.length));
      }
    }
  }

  @Test
  void messagesOfTransactionsArriveInCommandAndCommitOrder() {
    RespClient subscriber = plain("n2");
    subscriber.call("SUBSCRIBE commits");
    List<RespClient> writers = new ArrayList<>(onAllNodes("plain"));
    onAllNodes("client").stream()
        .filter(each -> !each.call("DEL commits").contains("MOVED"))
        .forEach(writers::add);
    for (int round = 0; round < 20; round++) {
      for (int i = 0; i < writers.size(); i++) {
        writers
            .get(i)
            .pipeline(
                "MULTI",
                "RPUSH commits " + i,
                "PUBLISH commits " + i,
                "EVAL redis.call('publish','commits',-1) 1 commits",
                "EXEC");
      }
      writers.forEach(each -> lastOf(5, each));
      for (RespClient each : writers) {
        int committed = Integer.parseInt(each.call("LPOP commits").replace("\"", ""));
        subscriber.expectNext(message("commits", committed)).expectNext(message("commits", -1));
      }
    }
  }

  private static String lastOf(int replies, RespClient client) {
    return Stream.generate(client::reply).limit(replies).toList().getLast();
  }

  private static String message(String channel, int payload) {
    return "[\"message\", \"%s\", \"%d\"]".formatted(channel, payload);
  }

  @Test
  void shardChannelsConnectPlainAndClusterClients() {
    List<RespClient> subscribers = new ArrayList<>(onAllNodes("plain"));
    subscribers.forEach(each -> each.expect("SSUBSCRIBE news", "[\"ssubscribe\", \"news\", 1]"));
    List<RespClient> publishers = new ArrayList<>(onAllNodes("plain"));
    for (String name : NAMES) {
      RespClient cluster = connect(name, "client");
      if (!cluster.call("SSUBSCRIBE news").startsWith("(error) MOVED")) {
        subscribers.add(cluster);
        publishers.add(connect(name, "client"));
      }
    }
    assertThat(subscribers).hasSize(4);

    for (int i = 0; i < publishers.size(); i++) {
      assertThat(publishers.get(i).call("SPUBLISH news " + i)).containsOnlyDigits();
      String message = "[\"smessage\", \"news\", \"" + i + "\"]";
      subscribers.forEach(each -> each.expectNext(message));
    }
  }

  @Test
  @Order(Integer.MAX_VALUE)
  void stoppedNodeIsLeftOut() {
    onAllNodes("plain").forEach(each -> each.call("SUBSCRIBE last"));
    RespClient client = plain("n1").expect("PUBSUB NUMSUB last", "[\"last\", 3]");
    nodes.stop("n3");

    client.expect("PUBSUB NUMSUB last", "[\"last\", 2]");
    await().until(() -> client.call("PUBLISH last x").equals("2"));
    client.expect("FLUSHALL", "OK").expect("SET a 1", "OK").expect("SET b 1", "OK");
    assertThat(client.call("INFO")).contains("db0:keys=2,");
  }
}
