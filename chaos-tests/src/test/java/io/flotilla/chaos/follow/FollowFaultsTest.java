package io.flotilla.chaos.follow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.chaos.cluster.ProcessCluster;
import java.io.IOException;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The copy converges after each fault at either side, without the cut-over's full comparison. */
@Tag("cluster")
final class FollowFaultsTest extends FollowFixture {
  @Override
  ProcessCluster startCluster() {
    return ProcessCluster.start(3, "--plain", "--shards", "3");
  }

  @Test
  void survivesKilledLeaderCutLinkAndKilledCommand() throws IOException {
    Source source = source("--repl-backlog-size", "100mb");
    Relay relay = closeLater(new Relay(source));
    Writer writer = closeLater(new Writer(source));
    FollowProcess first = follow(relay.url());
    first.awaitOutput("Caught up");

    cluster().kill(cluster().leaderOf(1));
    first.awaitOutput("Retrying: Flotilla");
    cluster().up();
    for (String key : List.of("a", "b", "c")) { // one on each shard
      Awaitility.await()
          .untilAsserted(() ->
              assertThatThrownBy(() -> inFlotilla("DEL", key)).hasMessageStartingWith("READONLY"));
    }
    relay.cut();
    source.call("SET during-cut v");
    relay.heal();
    awaitInFlotilla("GET during-cut", "v");
    first.close();
    source.call("DEL during-cut");
    FollowProcess second = follow(relay.url());
    second.awaitOutput("Caught up");
    writer.close();

    awaitSameContent(source);
    assertThat(source.call("INFO stats")).contains("sync_full:1\r");
    assertThat(second.output()).contains("Resuming").doesNotContain("Scanning all keys");
  }

  @Test
  void cutOverUnderLoadKeepsEveryAcknowledgedWrite() throws IOException {
    Source source = source("--maxmemory-policy", "allkeys-lru", "--min-replicas-max-lag", "0");
    source.call("MSET", "", "empty name", "\u00ff\r\n\0", "binary name", "expiring", "v");
    source.call("PEXPIREAT expiring 4000000000000");
    source.call("SETRANGE large-string 3000000 end");
    String[] many = IntStream.range(0, 60_000).mapToObj(i -> "element:" + i).toArray(String[]::new);
    Stream.of("RPUSH large-list", "SADD large-set", "HSET large-hash")
        .forEach(command -> source.call(command, many));
    source.call("SAVE");
    Writer writer = closeLater(new Writer(source));
    FollowProcess following = follow(source.url());
    following.awaitOutput("Caught up");
    assertThat(follow(source.url()).awaitExit(1)).contains("Another `flotilla follow`");
    assertThat(cutOver(source.url(), "--database=1").awaitExit(2)).contains("with --database 0");
    assertThat(following.output()).doesNotContain("has taken over");
    Source damaged = source();
    damaged.call("RPUSH list", many);
    damaged.call("LSET list 30000 damaged");
    corruptCopy("large-list", damaged.call("DUMP list"), 0);
    corruptCopy("extra", source.call("DUMP expiring"), 0);
    corruptCopy("expiring", source.call("DUMP expiring"), 4_100_000_000_000L);

    assertThat(cutOver(source.url()).awaitExit(0))
        .doesNotContain("does not support")
        .contains(
            "0 differ",
            "Use the plain port",
            "SUNIONSTORE (",
            "ZUNIONSTORE (",
            "They are atomic",
            "'allkeys-lru' at the source and 'noeviction' here",
            "CONFIG SET min-replicas-to-write 0",
            "CONFIG SET min-replicas-max-lag 0");

    assertThat(following.awaitExit(0)).contains("has taken over");
    awaitInFlotilla("GET counter", "" + writer.awaitRefusal());
    awaitSameContent(source);
    assertThat(Long.parseLong(inFlotilla("PEXPIRETIME expiring")) - 4_000_000_000_000L)
        .isBetween(0L, source.supports("PEXPIRETIME") ? 0L : 10L);
  }

  @Test
  void largeKeyThatChangesConstantlyIsFollowedAndCutOver() throws IOException {
    Source source = source();
    source.call(
        "RPUSH hot",
        IntStream.range(0, 100_000).mapToObj(i -> "element:" + i).toArray(String[]::new));
    RepeatedWrite writer = closeLater(new RepeatedWrite(source, "RPUSH hot more"));
    follow(source.url()).awaitOutput("Caught up");
    source.call("SET small v");
    source.call("LSET hot 0 changed");
    awaitInFlotilla("GET small", "v");
    awaitInFlotilla("LINDEX hot 0", "changed");

    if (source.supports("FUNCTION")) { // Older versions need a longer pause for any data.
      assertThat(follow(source.url(), "--cut-over", "--max-pause=1ms").awaitExit(11))
          .contains("Pass --max-pause=", "stop the writer of key \"hot\"");
    }
    assertThat(writer.isRunning()).isTrue();

    assertThat(cutOver(source.url()).awaitExit(0)).contains("2 keys", "0 differ");
    writer.close();
    assertThat(inFlotilla("LLEN hot")).isEqualTo(writer.lastReply());
    awaitSameContent(source);
  }

  @Test
  void overrunBacklogAndFlushCauseFullScans() throws IOException {
    Source source = source("--repl-backlog-size", "16kb", "--repl-diskless-sync", "no");
    Relay relay = closeLater(new Relay(source));
    source.call("MSET deleted v changed v kept v");
    FollowProcess follow = follow(relay.url());
    follow.awaitOutput("Caught up");

    relay.cut();
    source.await("INFO replication", "connected_slaves:0");
    source.call("DEL deleted");
    IntStream.range(0, 100).forEach(i -> source.call("APPEND changed", "x".repeat(4_000)));
    relay.heal();
    follow.awaitOutput("repl-backlog-size");
    awaitSameContent(source);

    source.call("FLUSHALL");
    source.call("SET after-flush v");
    awaitSameContent(source);
  }

  @Test
  void sourceFailoverDropsWritesThatTheNewMasterLacks() throws IOException {
    Source master = source();
    Source replica = source("--replicaof", "127.0.0.1", "" + master.port);
    master.call("MSET a 1 b 2 c 3");
    replica.await("GET c", "3");
    assertThat(follow(replica.url()).awaitExit(1)).contains("is a replica", "" + master.port);
    FollowProcess follow = follow(master.url());
    follow.awaitOutput("Caught up");

    replica.call("REPLICAOF NO ONE");
    master.call("MSET a lost only-at-old-master v");
    awaitInFlotilla("GET a", "lost");
    master.call("REPLICAOF 127.0.0.1 " + replica.port);
    replica.call("SET b new");

    awaitSameContent(replica);
    assertThat(cutOver(replica.url()).awaitExit(0)).contains("3 keys");
  }

  @Test
  void followsClusterThroughSlotMoveAndFailover() throws IOException {
    String[] options = {"--cluster-enabled", "yes", "--cluster-node-timeout", "5000"};
    Source first = source(options);
    Source second = source(options);
    Source replica = source(options);
    String firstId = first.call("CLUSTER MYID");
    String secondId = second.call("CLUSTER MYID");
    first.call(
        "CLUSTER ADDSLOTS",
        IntStream.range(0, 16_384).mapToObj(Integer::toString).toArray(String[]::new));
    first.call("CLUSTER MEET 127.0.0.1 " + second.port);
    first.call("CLUSTER MEET 127.0.0.1 " + replica.port);
    second.call("CLUSTER MEET 127.0.0.1 " + replica.port);
    replica.await("CLUSTER REPLICATE " + firstId, "OK");
    Stream.of(first, second).forEach(node -> node.await("CLUSTER INFO", "cluster_state:ok"));
    Stream.of(first, second).forEach(node -> node.await("CLUSTER NODES", "slave"));
    IntStream.range(0, 100).forEach(i -> first.call("SET key:" + i + " v"));
    first.call("MSET {m}early 1 {m}late 1");
    follow(first.url()).awaitOutput("Caught up");

    String setSlot = "CLUSTER SETSLOT " + first.call("CLUSTER KEYSLOT m");
    String migrate = "MIGRATE 127.0.0.1 " + second.port;
    second.await(setSlot + " IMPORTING " + firstId, "OK");
    first.await(setSlot + " MIGRATING " + secondId, "OK");
    first.call(migrate + " {m}early 0 90000");
    try (Client client = new Client(second.port)) {
      client.call("ASKING");
      client.call("INCR {m}early");
    }
    awaitInFlotilla("MGET {m}early {m}late", "[2, 1]");
    first.call(migrate + " {m}late 0 90000");
    Stream.of(second, first).forEach(node -> node.call(setSlot + " NODE " + secondId));
    second.await("INCR {m}late", "2");
    awaitSameContent(first, second);

    replica.await("CLUSTER SLOTS", secondId);
    replica.await("DBSIZE", "100");
    replica.call("CLUSTER FAILOVER TAKEOVER");
    // A cut-over does not start while the cluster lists an unreachable master as healthy.
    String demoted = "slave " + replica.call("CLUSTER MYID");
    Stream.of(second, replica).forEach(node -> node.await("CLUSTER NODES", demoted));
    first.close();
    replica.await("SET key:1 new", "OK");
    awaitSameContent(replica, second);

    Source spare = source(options);
    Stream.of(second, replica).forEach(node -> spare.call("CLUSTER MEET 127.0.0.1 " + node.port));
    spare.await("CLUSTER REPLICATE " + secondId, "OK");
    spare.await("INFO replication", "master_link_status:up");
    Stream.of(second, replica).forEach(node -> node.await("CLUSTER NODES", "slave " + secondId));

    assertThat(cutOver(second.url()).awaitExit(0)).contains("102 keys", "Use the cluster port");
    assertThatThrownBy(() -> replica.call("DEL key:1")).hasMessageContaining("NOREPLICAS");
    assertThatThrownBy(() -> second.call("DEL {m}late")).hasMessageContaining("NOREPLICAS");
    spare.call("CLUSTER FAILOVER TAKEOVER");
    spare.await("GET {m}late", "2");
    assertThatThrownBy(() -> spare.call("DEL {m}late")).hasMessageContaining("NOREPLICAS");
  }
}
