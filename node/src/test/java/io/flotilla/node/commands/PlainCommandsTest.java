package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.SessionSettings;
import io.flotilla.node.session.TestNode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A node that leads no shard presents itself to plain clients as a standalone master. */
final class PlainCommandsTest {
  private final TestNode node = new TestNode(1, 0, SessionSettings.DEFAULTS);
  private final RespClient plain = node.connectPlain();
  private final RespClient cluster = node.connect();

  @AfterEach
  void close() {
    plain.close();
    cluster.close();
    node.close();
  }

  @Test
  void followerIsAMasterWithoutReplicas() {
    assertThat(plain.call("HELLO")).contains("\"mode\", \"standalone\", \"role\", \"master\"");
    plain.expect("ROLE", "[\"master\", 10, []]");
    assertThat(plain.call("INFO"))
        .contains(
            "redis_mode:standalone\r\n",
            "tcp_port:" + node.plainPort() + "\r\n",
            "role:master\r\nconnected_slaves:0\r\n",
            "cluster_enabled:0\r\n");
  }

  @Test
  void clusterPortIsUnaffected() {
    assertThat(cluster.call("HELLO")).contains("\"mode\", \"cluster\", \"role\", \"replica\"");
    assertThat(cluster.call("INFO"))
        .contains("redis_mode:cluster", "role:slave", "cluster_enabled:1");
    cluster
        .expect("SELECT 1", "(error) ERR SELECT is not allowed in cluster mode")
        .expect("CONFIG GET databases", "[\"databases\", \"1\"]")
        .expect(
            "SWAPDB 0 1",
            "(error) ERR SWAPDB is not supported on Flotilla: a cluster has one database");
  }

  @Test
  void selectedDatabaseIsListedUntilReset() {
    plain.expect("SELECT 15", "OK").expect("SELECT 16", "(error) ERR DB index is out of range");
    assertThat(plain.call("CLIENT INFO")).contains(" db=15 ");
    assertThat(plain.call("CLIENT LIST DB 15")).contains(" db=15 ");
    plain.expect("CLIENT LIST DB 3", "\"\"").expect("RESET", "RESET");
    assertThat(plain.call("CLIENT INFO")).contains(" db=0 ");
  }

  @Test
  void monitorShowsTheDatabase() {
    cluster.expect("MONITOR", "OK");
    plain.expect("SELECT 3", "OK").expect("ECHO a", "\"a\"");
    assertThat(cluster.reply()).contains(" [3 127.0.0.1:").endsWith("\"SELECT\" \"3\"");
    assertThat(cluster.reply()).contains(" [3 127.0.0.1:").endsWith("\"ECHO\" \"a\"");
  }

  @Test
  void configReportsThePlainPort() {
    plain
        .expect("CONFIG GET po?t", "[\"port\", \"" + node.plainPort() + "\"]")
        .expect("CONFIG SET port " + node.plainPort() + " databases 16", "OK");
    assertThat(plain.call("CONFIG SET port 7000")).contains("change listen.plain");
  }

  @Test
  void plainClientsSeeOnlyEachOther() {
    cluster.expect("CLIENT SETNAME clustered", "OK");
    plain.expect("CLIENT SETNAME plain", "OK").expect("CLIENT KILL NAME clustered", "0");
    assertThat(plain.call("CLIENT LIST")).contains("name=plain").doesNotContain("clustered");
    assertThat(cluster.call("CLIENT LIST")).contains("name=plain", "name=clustered");
  }

  @Test
  void clientThatKillsItselfGetsTheReply() {
    plain.expect("CLIENT KILL SKIPME no", "1");
    assertThat(plain.isClosedByServer()).isTrue();
  }

  @Test
  void argumentsForOtherNodesAreLimited() {
    assertThat(plain.call("PUBSUB NUMSUB " + "c".repeat(1 << 20))).contains("at most 1048576");
    plain.expect("PUBSUB NUMSUB c", "[\"c\", 0]");
  }

  @Test
  void answersInOneTransactionAreLimited() {
    cluster.call("SUBSCRIBE " + "c".repeat(900_000));
    plain.expect("MULTI", "OK");
    for (int i = 0; i < 20; i++) {
      plain.expect("PUBSUB CHANNELS", "QUEUED");
    }
    assertThat(plain.call("EXEC")).endsWith("may total at most 16777216 bytes]");
    plain.expect("PUBSUB NUMPAT", "0");
  }

  @Test
  void shardChannelsNeedNoLeadership() {
    try (RespClient subscriber = node.connectPlain()) {
      subscriber.expect("SSUBSCRIBE a b", "[\"ssubscribe\", \"a\", 1]");
      subscriber.expectNext("[\"ssubscribe\", \"b\", 2]");
      plain.expect("SPUBLISH a 1", "1");
      subscriber.expectNext("[\"smessage\", \"a\", \"1\"]");
    }
  }

  @Test
  void aclLoadFailsAsOnARedisWithoutAnAclFile() {
    assertThat(plain.call("ACL LOAD"))
        .startsWith("(error) ERR This Redis instance is not configured to use an ACL file.")
        .contains("flotilla acl import");
  }

  @Test
  void slotCommandsAreRejected() {
    String disabled = "(error) ERR This instance has cluster support disabled";
    plain
        .expect("CLUSTERSCAN 0", disabled)
        .expect("CLUSTER SLOT-STATS SLOTSRANGE 0 1", disabled)
        .expect("CLUSTER GETSLOTMIGRATIONS", disabled);
    assertThat(plain.call("MIGRATE localhost 1 a 0 1")).contains("DUMP and RESTORE");
  }
}
