package io.flotilla.node.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.session.RespClient;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests what plain clients observe at nodes that forward their commands. */
@Tag("cluster")
final class PlainPortTest {
  @TempDir Path directory;
  private NodesInProcess nodes;
  private NodeFirewall firewall;
  private final List<RespClient> clients = new ArrayList<>();

  @BeforeEach
  void configure() {
    nodes = new NodesInProcess(directory, 3).withPlainPorts().withLongDeadlines();
    firewall = new NodeFirewall(nodes);
  }

  private void start(int shards) throws InterruptedException {
    nodes.with("cluster.shards", Integer.toString(shards)).startAll();
    await("all plain ports").until(() -> nodes.names().stream().allMatch(this::listens));
  }

  @AfterEach
  void stop() {
    clients.forEach(RespClient::close);
    firewall.close();
    assertThat(nodes.halted()).isNull();
    nodes.close();
  }

  @Test
  void everyNodeLooksLikeOneServer() throws InterruptedException {
    start(1);
    RespClient client = connect(follower());
    RespClient other = connect(leader());

    client.pipeline("MSET a 1 b 2", "GET a", "INCR a", "MGET a b", "DBSIZE");
    client.expectNext("OK").expectNext("\"1\"").expectNext("2").expectNext("[\"2\", \"2\"]");
    client.expectNext("2").expect("WAIT 2 0", "2");

    client.pipeline("WATCH a b", "MULTI", "INCR a", "INCR b", "EXEC");
    client.expectNext("OK").expectNext("OK").expectNext("QUEUED").expectNext("QUEUED");
    client.expectNext("[3, 3]").expect("WATCH a", "OK");
    other.expect("INCR a", "4");
    client.expect("MULTI", "OK").expect("INCR b", "QUEUED").expect("EXEC", "nil array");

    client.pipeline("MULTI", "SELECT 2", "SET a two", "EXEC", "GET a", "SELECT 0", "GET a");
    client.expectNext("OK").expectNext("QUEUED").expectNext("QUEUED").expectNext("[OK, OK]");
    client.expectNext("\"two\"").expectNext("OK").expectNext("\"4\"");

    client.pipeline("BLPOP x y 0");
    other.expect("RPUSH y job", "1");
    client.expectNext("[\"y\", \"job\"]").expect("BLPOP x y 0.05", "nil array");

    client.expect("CONFIG SET flotilla-plain-split yes", "OK");
    client.expect("MULTI", "OK").expect("DBSIZE", "QUEUED");
    client.expect("EXEC", "[2]").expect("EVAL return(#redis.call('keys','*')) 0", "2");
    assertThat(client.call("SWAPDB 0 2")).contains("flotilla-plain-split");
    client.expect("DBSIZE", "2").expect("CONFIG SET flotilla-plain-split no", "OK");

    String large = "v".repeat(5 << 20);
    client.pipeline("SET large " + large, "GET large", "INCR b", "GET large", "GET large");
    client.expectNext("OK");
    assertThat(client.reply()).hasSize(large.length() + 2);
    client.expectNext("4");
    assertThat(client.reply()).hasSize(large.length() + 2);
    assertThat(client.reply()).hasSize(large.length() + 2);

    client.call("HELLO 3");
    client.expect("CLIENT TRACKING ON", "OK").expect("GET b", "\"4\"");
    other.expect("INCR b", "5");
    client.expectNext("push[\"invalidate\", [\"b\"]]");
  }

  @Test
  void scriptCallsAreReportedOnlyAtTheirOrigin() throws InterruptedException {
    start(1);
    RespClient client = connect(follower()).expect("SELECT 2", "OK");
    RespClient monitor = connect(follower()).expect("MONITOR", "OK");

    client.expect("EVAL redis.call('set','a',1)redis.pcall('lpop','a') 0", "nil");
    client.expect("EVAL_RO redis.pcall('set','a',2)return(redis.call('get','a')) 0", "\"1\"");

    for (String line :
        List.of("EVAL", "[2 lua] \"set\"", "[2 lua] \"lpop\"", "EVAL_RO", "[2 lua] \"get\"")) {
      assertThat(monitor.reply()).contains(line);
    }
    assertThat(client.call("INFO all"))
        .contains("errorstat_WRONGTYPE:count=1\r", "errorstat_ERR:count=1\r")
        .containsPattern("cmdstat_set:calls=1,.*rejected_calls=1,failed_calls=0")
        .containsPattern("cmdstat_lpop:calls=1,.*rejected_calls=0,failed_calls=1");
    assertThat(connect(leader()).call("INFO all")).doesNotContain("cmdstat_lpop", "WRONGTYPE");

    // A call that is too large to show closes the monitor, and is still counted.
    client.expect("EVAL return(redis.call('append','b',string.rep('x',5e6))) 0", "5000000");
    assertThat(monitor.readToEnd()).doesNotContain("[2 lua]");
    assertThat(client.call("INFO commandstats")).contains("cmdstat_append:calls=1,");
  }

  @Test
  void accessStatisticsAreReportedInAPipelineWithWrites() throws InterruptedException {
    start(1);
    RespClient client = connect(follower());
    client.expect("SET idle v", "OK");
    await("the key is idle").until(() -> !client.call("OBJECT IDLETIME idle").equals("0"));

    client.pipeline("INCR n", "OBJECT IDLETIME idle", "INCR n");

    assertThat(Long.parseLong(client.expectNext("1").reply())).isPositive();
    client.expectNext("2");
  }

  @Test
  void splitDatabaseLooksLikeOne() throws InterruptedException {
    start(3);
    RespClient client = connect("n1");
    List<String> keys = IntStream.range(0, 30).mapToObj(i -> "key" + i).toList();

    client.pipeline(keys.stream().map(key -> "SET " + key + " v").toArray(String[]::new));
    keys.forEach(key -> client.expectNext("OK"));

    client.expect("DBSIZE", "30");
    client.expect("MGET key1 key2", "[\"v\", \"v\"]");
    List<String> scanned = new ArrayList<>();
    String cursor = "0";
    do {
      List<String> words = List.of(client.call("SCAN " + cursor + " COUNT 7").split("\\W+", 0));
      cursor = words.get(1);
      scanned.addAll(words.subList(2, words.size()));
    } while (!cursor.equals("0"));
    assertThat(scanned).containsExactlyInAnyOrderElementsOf(keys);

    client.expect("SELECT 1", "OK").expect("MSET key1 a key2 b", "OK").expect("DBSIZE", "2");
    client.expect("FLUSHALL", "OK").expect("DBSIZE", "0");
    client.expect("SELECT 0", "OK").expect("DBSIZE", "0");
  }

  @Test
  void sortPatternsFollowALoginInsideTheTransaction() throws InterruptedException {
    start(1);
    RespClient client = connect(follower());
    client.expect("ACL SETUSER limited on >pw +@all ~ids", "OK");
    client.expect("RPUSH ids 1", "1").expect("SET secret1 hidden", "OK");

    client.expect("MULTI", "OK").expect("SORT ids", "QUEUED").expect("AUTH limited pw", "QUEUED");
    client.expect("SORT ids GET secret*", "QUEUED");

    assertThat(client.call("EXEC")).contains("GET option of SORT denied").doesNotContain("hidden");
  }

  @Test
  void lossOfTheLeaderIsOnlyAPause() throws InterruptedException {
    start(1);
    String leader = leader();
    RespClient counter = connect(follower());
    RespClient worker = connect(follower());
    worker.pipeline("BLPOP jobs 0");
    await("the worker blocks")
        .until(() -> counter.call("INFO clients").contains("blocked_clients:1"));
    counter.expect("INCR n", "1");

    // The followers commit these entries, and the origin gets no reply from the leader.
    firewall.holdPeerFrames(leader, follower());
    counter.pipeline("GET n", "INCR n", "RPUSH jobs a", "INCR n");
    RespClient atLeader = connect(leader);
    await("the leader has applied them").until(() -> atLeader.call("GET n").equals("\"3\""));
    firewall.isolate(leader);

    counter.expectNext("\"1\"").expectNext("2").expectNext("1").expectNext("3");
    worker.expectNext("[\"jobs\", \"a\"]");
    counter.expect("GET n", "\"3\"").expect("LLEN jobs", "0");
  }

  @Test
  void transactionOfNodeCommandsFollowsEarlierWrites() throws InterruptedException {
    start(1);
    RespClient subscriber = connect(leader());
    subscriber.call("SUBSCRIBE c");

    connect(leader())
        .pipeline("EVAL redis.call(unpack(ARGV)) 0 PUBLISH c 1", "MULTI", "PUBLISH c 2", "EXEC");

    subscriber.expectNext("[\"message\", \"c\", \"1\"]");
    subscriber.expectNext("[\"message\", \"c\", \"2\"]");
  }

  @Test
  void nodeThatIsCutOffClosesItsPort() throws InterruptedException {
    nodes.with("write.deadline-millis", "3000");
    start(1);
    String cutOff = follower();
    RespClient idle = connect(cutOff);

    firewall.isolate(cutOff);

    await("the port closes").until(() -> !listens(cutOff));
    assertThat(idle.isClosedByServer()).isTrue();
    firewall.heal();
    await("the port opens").until(() -> listens(cutOff));
  }

  @Test
  void stoppedNodeTakesNoJobs() throws InterruptedException {
    start(1);
    String stopped = follower();
    RespClient worker = connect(stopped);
    worker.pipeline("INCR n", "BLPOP jobs 0");
    worker.expectNext("1");

    nodes.stop(stopped);

    assertThat(worker.readToEnd()).isEmpty();
    connect(leader()).expect("RPUSH jobs a", "1").expect("LLEN jobs", "1");
  }

  /** Waits for the preferred leader of the first shard, which the balancer will not replace. */
  private String leader() {
    return await("the preferred leader")
        .until(
            () -> nodes.names().stream().filter(nodes::runs).filter(this::leads).findAny(),
            Optional::isPresent)
        .orElseThrow();
  }

  private boolean leads(String name) {
    RunningNode node = nodes.node(name);
    ClusterView.Shard shard = node.views().get().shards().getFirst();
    return new NodeId(node.self().getId()).equals(shard.preferredLeader())
        && requireNonNull(requireNonNull(node.member()).shards().shard(shard.group())).isLeading();
  }

  private String follower() {
    String leader = leader();
    return nodes.names().stream().filter(name -> !name.equals(leader)).findFirst().orElseThrow();
  }

  private boolean listens(String name) {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), nodes.port(name, "plain"))) {
      return socket.isConnected();
    } catch (IOException e) {
      return false;
    }
  }

  private RespClient connect(String name) {
    RespClient client = new RespClient(nodes.port(name, "plain"));
    clients.add(client);
    return client;
  }
}
