package io.flotilla.chaos.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.admin.RedisReplicaState;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.Socket;
import java.util.List;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A real Redis follows four nodes with three shards, so each shard is missing on one node. */
@Tag("cluster")
final class RedisReplicaTest extends FollowFixture {

  private static final int BACKLOG_MEBIBYTES = 40;

  @Override
  ProcessCluster startCluster() {
    return ProcessCluster.start(
        4,
        "--plain",
        "--shards=3",
        "--set=psync.backlog-mebibytes=" + BACKLOG_MEBIBYTES,
        "--set=psync.reconnect-seconds=20");
  }

  private int plainPort(int node) {
    return cluster().client(node).getPort() + TestPorts.PLAIN_OFFSET;
  }

  private int nodeWithoutSomeShard() {
    String name =
        cluster().status().getNodesList().stream()
            .filter(node -> node.getReplicaOfCount() < 3)
            .findFirst()
            .orElseThrow()
            .getName();
    return Integer.parseInt(name.substring(1)) - 1;
  }

  private Source replicaOf(int port, String... options) throws IOException {
    Source replica = source(options);
    replica.call("REPLICAOF 127.0.0.1 " + port);
    replica.await("INFO replication", "master_link_status:up");
    return replica;
  }

  private static String replicationId(Source replica) {
    return replica.call("INFO replication").replaceAll("(?s).*master_replid:(\\w+).*", "$1");
  }

  private List<RedisReplica> links() {
    return cluster().status().getNodesList().stream()
        .flatMap(node -> node.getRedisReplicasList().stream())
        .toList();
  }

  private void awaitEqual(Source replica) {
    inFlotilla("INCR round");
    replica.await("GET round", inFlotilla("GET round"));
    awaitSameContent(replica);
  }

  @Test
  void streamContinuesThroughFailoversAndTopologyChanges() throws IOException {
    int node = nodeWithoutSomeShard();
    Source replica;
    String id;
    try (Writer writer = new Writer(plainPort(node))) {
      replica = replicaOf(plainPort(node));
      id = replicationId(replica);
      for (int other : IntStream.range(0, 4).filter(each -> each != node).toArray()) {
        cluster().kill(other);
        writer.awaitProgress();
        cluster().up();
        cluster().awaitHealthy();
      }
      cli(0, "slots", "move", "0-3000", "--to", "2");
      cli(0, "shard", "add");
      writer.awaitProgress();
      cli(0, "shard", "remove", "0");
      writer.awaitProgress();
    }

    awaitEqual(replica);
    assertThat(replicationId(replica)).as("the stream").isEqualTo(id);
    assertThat(replica.call("INFO stats")).contains("unexpected_error_replies:0");
    inFlotilla("FLUSHALL");
    replica.await("DBSIZE", "0");
    assertThat(replicationId(replica)).as("the stream").isEqualTo(id);
  }

  @Test
  void shortDisconnectionContinuesFromTheBacklog() throws IOException {
    Relay relay = closeLater(new Relay(plainPort(0)));
    Source replica = replicaOf(relay.port());
    String id = replicationId(replica);

    try (Writer writer = new Writer(plainPort(0))) {
      relay.cut();
      Awaitility.await()
          .until(() ->
              links().stream()
                  .filter(link -> link.getReplicationId().equals(id))
                  .anyMatch(link ->
                      link.getState() == RedisReplicaState.REDIS_REPLICA_STATE_DISCONNECTED
                          && link.getLagMillis() > 0));
      relay.heal();
      replica.await("INFO replication", "master_link_status:up");
      writer.awaitProgress();
    }

    awaitEqual(replica);
    assertThat(replicationId(replica)).isEqualTo(id);
    assertThat(inFlotilla("INFO replication"))
        .contains("connected_slaves:0", "port=" + replica.port + ",state=online");
    assertThat(inFlotilla("CLIENT LIST TYPE replica")).contains("flags=S");
  }

  @Test
  void functionsDatabasesAndLargeValuesArrive() throws IOException {
    String library = "#!lua name=%s\nredis.register_function('%<s', function() return 1 end)";
    inFlotilla("FUNCTION LOAD", library.formatted("before"));
    Source replica = replicaOf(plainPort(nodeWithoutSomeShard()));

    inFlotilla("FUNCTION LOAD", library.formatted("after"));
    try (Client client = flotilla()) {
      for (String key : List.of("a", "b", "c")) { // on all shards
        client.call("SET", key, key.repeat(18 << 20));
        replica.await("STRLEN " + key, "" + (18 << 20));
      }
      client.call("SELECT 7");
      client.call("RPUSH list x y");
    }

    replica.await("FUNCTION LIST", "after");
    assertThat(replica.call("FUNCTION LIST")).contains("before");
    replica.await("INFO keyspace", "db7:keys=1");
  }

  /** Valkey has its own form of such a hash. */
  @Test
  void fieldTtlsArriveInTheFile() throws IOException {
    assumeTrue(source().supports("HPEXPIRETIME"), "this server has no TTLs of hash fields");
    inFlotilla("HSET h f v g w");
    inFlotilla("HPEXPIREAT h 4000000000000 FIELDS 1 f");

    assertThat(replicaOf(plainPort(0)).call("HPEXPIRETIME h FIELDS 2 f g"))
        .isEqualTo("[4000000000000, -1]");
  }

  @Test
  void fileThatWouldEndTheReplicaIsNotSent() throws IOException {
    Source replica = source();
    assumeTrue(!replica.supports("JSON.SET"));
    replica.call("SET own data");
    inFlotilla("JSON.SET document $ {}");

    replica.call("REPLICAOF 127.0.0.1 " + plainPort(0));

    Awaitility.await().untilAsserted(() -> assertThat(replica.log()).contains("module ReJSON"));
    assertThat(replica.call("GET own")).isEqualTo("data");
  }

  @Test
  void otherClusterAndClusterPortSendNoStream() {
    try (Client plain = flotilla();
        Client clustered = new Client(cluster().client(0).getPort())) {
      assertThatThrownBy(() -> plain.call("PSYNC f107111a" + "0".repeat(32) + " 1"))
          .hasMessageContaining("another Flotilla cluster");
      assertThatThrownBy(() -> clustered.call("PSYNC ? -1")).hasMessageContaining("plain port");
    }
  }

  @Test
  void storedResultsAreReproduced() throws IOException {
    Source replica = replicaOf(plainPort(0));
    for (String command :
        List.of(
            "ZADD {r}x 0.1 a 0.7 b 3 c",
            "ZADD {r}y 0.2 a 1e-9 b",
            "ZADD {r}z 0.3 a",
            "ZUNIONSTORE {r}sum 3 {r}x {r}y {r}z WEIGHTS 0.9 3 7",
            "ZINTERSTORE {r}max 2 {r}x {r}y AGGREGATE MAX",
            "ZDIFFSTORE {r}diff 2 {r}x {r}z",
            "ZRANGESTORE {r}range {r}x (0.1 +inf BYSCORE",
            "SORT {r}x ALPHA DESC STORE {r}sorted",
            "SETBIT {r}bits 9999999 1",
            "BITOP NOT {r}not {r}bits")) {
      inFlotilla(command);
    }

    inFlotilla("SET last v");
    replica.await("GET last", "v");
    try (Client client = flotilla()) {
      for (String key : List.of("sum", "max", "diff", "range")) {
        assertThat(scores(client.list("ZRANGE {r}" + key + " 0 -1 WITHSCORES")))
            .isEqualTo(
                scores(
                    List.of(
                        replica
                            .call("ZRANGE {r}" + key + " 0 -1 WITHSCORES")
                            .split("[\\[\\], ]+", -1))));
      }
    }
    assertThat(replica.call("LRANGE {r}sorted 0 -1")).isEqualTo("[c, b, a]");
    assertThat(replica.call("BITCOUNT {r}not")).isEqualTo("9999999");
    assertThat(replica.call("INFO commandstats")).doesNotContain("cmdstat_restore");
  }

  /** Servers print the same score with different digits. */
  private static List<Double> scores(List<String> reply) {
    return reply.stream().filter(each -> each.matches("\\d.*")).map(Double::valueOf).toList();
  }

  @Test
  void replicaLogsInAsItsUser() throws IOException {
    inFlotilla("ACL SETUSER replica on >secret +psync +replconf +ping");
    inFlotilla("ACL SETUSER operator on >secret +@all -sync");

    awaitEqual(replicaOf(plainPort(0), "--masteruser", "replica", "--masterauth", "secret"));
    try (Client client = flotilla()) {
      client.call("AUTH operator secret");
      assertThatThrownBy(() -> client.call("PSYNC ? -1")).hasMessageContaining("NOPERM");
    }
  }

  @Test
  void replicaThatSendsAnotherCommandIsClosed() throws IOException {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), plainPort(0))) {
      socket.setSoTimeout((int) TestTimeouts.WAIT.toMillis());
      socket.getOutputStream().write("PSYNC ? -1\r\nRESET\r\n".getBytes(ISO_8859_1));

      assertThat(new String(socket.getInputStream().readAllBytes(), ISO_8859_1))
          .doesNotContain("RESET");
    }
  }

  @Test
  void clientThatAsksOnlyForTheFileIsClosedAfterIt() throws IOException {
    inFlotilla("SET k in-the-file");
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), plainPort(0))) {
      socket.setSoTimeout((int) TestTimeouts.WAIT.toMillis());
      socket
          .getOutputStream()
          .write("REPLCONF rdb-only 1 capa eof\r\nPSYNC ? -1\r\n".getBytes(ISO_8859_1));

      assertThat(new String(socket.getInputStream().readAllBytes(), ISO_8859_1))
          .matches("(?s)\\+OK\r\n\\+FULLRESYNC .*\\$EOF:(\\w{40})\r\nREDIS.*in-the-file.*\\1");
    }
  }

  /** This client also cannot read a file of unknown length. */
  @Test
  void clientThatStopsReadingIsClosedAtTheLimit() throws IOException {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), plainPort(0));
        Client client = flotilla()) {
      socket.setSoTimeout((int) TestTimeouts.WAIT.toMillis());
      socket.getOutputStream().write("PSYNC ? -1\r\n".getBytes(ISO_8859_1));
      BufferedReader in =
          new BufferedReader(new InputStreamReader(socket.getInputStream(), ISO_8859_1));
      assertThat(in.readLine()).startsWith("+FULLRESYNC");
      assertThat(in.lines().filter(line -> !line.isEmpty()).findFirst().orElseThrow())
          .matches("\\$\\d+");

      for (int i = 0; i < BACKLOG_MEBIBYTES + 2; i++) {
        assertThat(client.call("SET k", "v".repeat(1 << 20))).isEqualTo("OK");
      }

      Awaitility.await()
          .untilAsserted(() ->
              assertThat(cluster().log(0))
                  .contains("more than 40 MiB behind (psync.backlog-mebibytes)"));
      assertThat(links())
          .noneMatch(link -> link.getAddress().endsWith(":" + socket.getLocalPort()));
    }
  }
}
