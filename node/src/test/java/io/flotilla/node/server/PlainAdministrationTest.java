package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/** An operator at any plain port pauses, monitors, configures and inspects all three nodes. */
@Tag("cluster")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class PlainAdministrationTest {
  @TempDir static Path directory;
  private static NodesInProcess nodes;

  private final List<RespClient> clients = new ArrayList<>();
  private RespClient a;
  private RespClient b;
  private RespClient c;

  @BeforeAll
  static void start() throws InterruptedException {
    nodes = new NodesInProcess(directory, 3).withPlainPorts().withStableLeaders();
    nodes.startAll();
  }

  @AfterAll
  static void stop() {
    nodes.close();
    assertThat(nodes.halted()).isNull();
  }

  @BeforeEach
  void connectToLinkedNodes() {
    a = connect("n1", "plain").expect("CLIENT SETNAME a", "OK");
    b = connect("n2", "plain").expect("CLIENT SETNAME b", "OK");
    c = connect("n3", "plain").expect("CLIENT SETNAME c", "OK");
    for (RespClient each : clients) {
      await()
          .untilAsserted(
              () -> assertThat(each.call("CLIENT LIST")).contains("name=a", "name=b", "name=c"));
    }
  }

  @AfterEach
  void disconnect() {
    clients.forEach(RespClient::close);
  }

  private RespClient connect(String name, String listener) {
    clients.add(
        await()
            .ignoreException(UncheckedIOException.class)
            .until(() -> new RespClient(nodes.port(name, listener)), Objects::nonNull));
    return clients.getLast();
  }

  private void sendAndAwaitBlocked(RespClient client, String command) {
    String id = client.call("CLIENT ID");
    client.pipeline(command);
    await().until(() -> a.call("CLIENT LIST ID " + id).contains("flags=b"));
  }

  private static void expectParameter(RespClient client, String name, String value) {
    client.expect("CONFIG GET " + name, "[\"%s\", \"%s\"]".formatted(name, value));
  }

  @Test
  void pauseHoldsWritesUntilAnyNodeUnpauses() {
    a.expect("CLIENT PAUSE 600000 WRITE", "OK");
    c.expect("CLIENT PAUSE 0 WRITE", "OK");
    sendAndAwaitBlocked(b, "SET paused 1");
    a.expect("CLIENT PAUSE 600000 WRITE", "OK");
    c.expect("GET paused", "nil").expect("CLIENT UNPAUSE", "OK");
    b.expectNext("OK");
  }

  @Test
  void pauseAtClusterPortOfLeaderHoldsPlainClientsOfOtherNodesButNoOtherClient() {
    String leader =
        nodes.names().stream()
            .filter(name -> connect(name, "client").call("SET held 1").equals("OK"))
            .findFirst()
            .orElseThrow();
    String other = leader.equals("n2") ? "n3" : "n2";
    RespClient atLeader = connect(leader, "client");
    RespClient atOther = connect(other, "client");
    RespClient plain = connect(other, "plain");

    atLeader.expect("CLIENT PAUSE 600000 WRITE", "OK");
    sendAndAwaitBlocked(plain, "SET held 2");
    assertThat(atOther.call("SET held 3")).contains("MOVED");
    atOther.expect("CLIENT UNPAUSE", "OK");
    a.expect("GET held", "\"1\"");

    atLeader.expect("CLIENT UNPAUSE", "OK");
    plain.expectNext("OK");
  }

  /** If each pause waited until its timeout, the clients would give up. */
  @Test
  void pauseInTransactionWaitsNeitherForItsOwnExecNorForAnotherThatPauses() {
    int pauses = 40;
    for (RespClient each : List.of(a, b)) {
      each.expect("MULTI", "OK").expect("SET before-pause 1", "QUEUED");
      for (int i = 0; i < pauses; i++) {
        each.expect("CLIENT PAUSE 1 WRITE", "QUEUED");
      }
    }

    a.pipeline("EXEC", "SET after-pause 1");
    b.pipeline("EXEC", "SET after-pause 1");

    for (RespClient each : List.of(a, b)) {
      each.expectNext(Collections.nCopies(1 + pauses, "OK").toString());
      each.expectNext("OK");
    }
  }

  @Test
  void replicaReadsSetAtOneClusterPortAreLinearizableEverywhere() {
    connect("n1", "client").expect("CONFIG SET flotilla-replica-reads linearizable", "OK");
    List<RespClient> readers =
        nodes.names().stream()
            .map(name -> connect(name, "client").expect("READONLY", "OK"))
            .toList();
    for (int i = 0; i < 50; i++) {
      a.expect("SET fresh " + i, "OK");
      for (RespClient reader : readers) {
        reader.expect("GET fresh", "\"" + i + "\"");
      }
    }
    a.expect("CONFIG SET flotilla-replica-reads stale", "OK");
  }

  @Test
  void dataIsUnchangedAfterPauseReplies() {
    for (int round = 0; round < 10; round++) {
      b.pipeline(Collections.nCopies(2000, "INCR counter").toArray(String[]::new));
      a.expect("CLIENT PAUSE 600000 WRITE", "OK");
      String value = a.call("GET counter");
      for (int i = 0; i < 10; i++) {
        c.expect("GET counter", value);
      }
      a.expect("CLIENT UNPAUSE", "OK");
      assertThat(Stream.generate(b::reply).limit(2000)).noneMatch(reply -> reply.contains("error"));
    }
  }

  @Test
  void monitorShowsCommandsAndScriptCallsOfOtherNodes() {
    RespClient ofOneNode = connect("n1", "client").expect("MONITOR", "OK");
    a.expect("MONITOR", "OK");
    for (RespClient each : List.of(b, c)) {
      each.expect("SELECT 3", "OK").expect("EVAL redis.call('set','m',1) 0", "nil");
      each.call("AUTH user secret");
      assertThat(a.reply()).endsWith(":" + each.localPort() + "] \"SELECT\" \"3\"");
      assertThat(a.reply()).contains("\"EVAL\"");
      assertThat(a.reply()).endsWith("[3 lua] \"set\" \"m\" \"1\"");
      assertThat(a.reply()).contains("\"AUTH\"").doesNotContain("secret");
    }
    connect("n1", "plain").call("ECHO local");
    assertThat(ofOneNode.reply()).endsWith("\"local\"");
  }

  @Test
  void parametersAreSetOnAllNodes() {
    for (int i = 78; i < 80; i++) {
      a.expect("CONFIG SET slowlog-max-len " + i + " lfu-log-factor " + i, "OK");
      expectParameter(c, "lfu-log-factor", "" + i);
      expectParameter(b, "slowlog-max-len", "" + i);
    }
    assertThat(a.call("CONFIG SET slowlog-max-len 5 timeout x")).startsWith("(error)");
    connect("n1", "client").expect("CONFIG SET slowlog-max-len 6", "OK");
    c.expect("CONFIG SET hz 11", "OK");
    expectParameter(a, "slowlog-max-len", "6");
    expectParameter(b, "slowlog-max-len", "79");

    c.expect("CONFIG SET commandlog-slow-execution-max-len 79", "OK");
    expectParameter(a, "slowlog-max-len", "79");
    expectParameter(b, "cluster-port", "" + nodes.port("n2", "raft"));
  }

  @Test
  void statisticsAreSummedAndResetOnAllNodes() {
    List.of(a, b, c).forEach(each -> each.expect("STRLEN none", "0"));
    assertThat(a.call("LATENCY HISTOGRAM strlen")).startsWith("[\"strlen\", [\"calls\", 3,");
    a.expect("CONFIG RESETSTAT", "OK");
    assertThat(b.call("INFO commandstats")).doesNotContain("strlen");
    c.expect("LATENCY HISTOGRAM strlen", "[]");
  }

  @Test
  void slowLogsAreMergedInOrder() {
    a.expect("CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 3", "OK");
    b.call("ECHO 1");
    c.call("ECHO 2");
    a.call("ECHO 3");
    b.call("ECHO 4");
    a.expect("CONFIG SET slowlog-log-slower-than -1", "OK");

    String log = a.call("SLOWLOG GET");
    assertThat(log).containsSubsequence("\"4\"", "\"3\"", "\"2\"").doesNotContain("\"1\"");
    b.expect("SLOWLOG GET -1", log).expect("SLOWLOG LEN", "3");
    connect("n3", "client").expect("SLOWLOG RESET", "OK");
    assertThat(a.call("SLOWLOG GET")).containsSubsequence("\"4\"", "\"3\"", "\"1\"");
    c.expect("SLOWLOG RESET", "OK");
    a.expect("SLOWLOG LEN", "0");
  }

  @Test
  void equalDenialsOnSeveralNodesAreOneEntry() {
    a.expect("ACL LOG RESET", "OK");
    List.of(b, c, b).forEach(each -> each.call("AUTH nobody wrong"));
    assertThat(a.call("ACL LOG")).startsWith("[[\"count\", 3,").containsOnlyOnce("nobody");
    connect("n1", "client").expect("ACL LOG", "[]");
    a.expect("ACL LOG RESET", "OK");
    b.expect("ACL LOG", "[]");
  }

  @Test
  void unblockEndsWait() {
    String id = b.expect("SET w 1", "OK").call("CLIENT ID");
    sendAndAwaitBlocked(b, "WAIT 9 0");
    a.expect("CLIENT UNBLOCK " + id, "1").expect("CLIENT UNBLOCK " + id, "0");
    assertThat(b.reply()).containsOnlyDigits();
    sendAndAwaitBlocked(b, "WAITAOF 0 9 0");
    a.expect("CLIENT UNBLOCK " + id + " ERROR", "1");
    b.expectNext("(error) UNBLOCKED client unblocked via CLIENT UNBLOCK");
  }

  @Test
  @Order(Integer.MAX_VALUE - 1)
  void lastSaveOutlastsTheFailureAndRestartOfANode() throws InterruptedException {
    long started = Long.parseLong(a.call("LASTSAVE"));
    await().until(() -> System.currentTimeMillis() / 1000 > started);
    connect("n1", "client").expect("SAVE", "OK");
    connect("n2", "client").expect("SAVE", "OK");
    String saved = a.call("LASTSAVE");

    nodes.stop("n3");
    String withoutNode = b.call("LASTSAVE");
    nodes.start(List.of("n3"), nodes.names());

    assertThat(withoutNode).isEqualTo(saved).isNotEqualTo("" + started);
    assertThat(connect("n3", "plain").expect("LASTSAVE", saved).call("INFO persistence"))
        .contains("rdb_last_save_time:" + saved);
    a.expect("EVAL return(redis.call('lastsave')) 0", saved);
  }

  @Test
  @Order(Integer.MAX_VALUE)
  void nodeThatWasDownCatchesUp() throws InterruptedException {
    nodes.stop("n3");
    a.expect("CONFIG SET maxclients 777", "OK");
    String killed = connect("n2", "plain").call("CLIENT ID");
    a.expect("CLIENT KILL ID " + killed, "1");
    for (String restriction :
        List.of(
            "CLIENT KILL NAME nobody",
            "CONFIG SET flotilla-replica-reads linearizable",
            "CLIENT PAUSE 600000 WRITE")) {
      assertThat(a.call(restriction))
          .startsWith("(error) UNCONFIRMED")
          .contains("node n3 has not confirmed");
    }
    b.expect("MONITOR", "OK");
    nodes.start(List.of("n3"), nodes.names());

    RespClient late = connect("n3", "plain");
    await().untilAsserted(() -> expectParameter(late, "maxclients", "777"));
    await().untilAsserted(() -> expectParameter(late, "flotilla-replica-reads", "linearizable"));
    sendAndAwaitBlocked(late, "SET late 1");
    a.expect("CLIENT UNPAUSE", "OK");
    late.expectNext("OK");
    await()
        .until(() -> {
          late.call("ECHO late");
          a.call("ECHO end");
          return Stream.generate(b::reply)
              .takeWhile(line -> !line.endsWith("\"end\""))
              .anyMatch(line -> line.contains("\"late\""));
        });
  }
}
