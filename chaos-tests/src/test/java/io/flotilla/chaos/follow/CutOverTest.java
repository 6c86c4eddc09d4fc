package io.flotilla.chaos.follow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.flotilla.chaos.cluster.ProcessCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Whether, when and where a cut-over stops writes. */
@Tag("cluster")
final class CutOverTest extends FollowFixture {
  private static final String WAIT_FOR_FILE =
      "--confirm-command=until [ -e go ]; do sleep 0.1; done";

  @Override
  ProcessCluster startCluster() {
    return ProcessCluster.startStable(1, "--plain", "--shards", "2");
  }

  private void confirm() throws IOException {
    Files.createFile(directory().resolve("go"));
  }

  private Client select(Source source, int database) {
    Client client = closeLater(new Client(source.port));
    client.call("SELECT " + database);
    return client;
  }

  @Test
  void otherDatabasesAreStoppedOnlyWithConsent() throws IOException {
    Source source = source();
    source.call("SET other v");
    select(source, 3).call("SET mine v");
    select(source, 4); // a worker that waits for jobs
    FollowProcess following = follow(source.url(), "--database=3");
    following.awaitOutput("resolve the blocking findings");
    try (Client queue = new Client(source.port)) {
      List.of("SELECT 5", "RPUSH jobs job", "LPOP jobs").forEach(queue::call);
    }
    Awaitility.await()
        .untilAsserted(() -> assertThat(checkpoint()).content().contains("written_databases: 5"));

    assertThat(cutOver(source.url(), "--database=3", "--accept=cross-slot").awaitExit(1))
        .contains("including [0, 4, 5]", "--accept other-databases");
    assertThat(source.call("SET other v")).isEqualTo("OK");
    assertThat(following.process().isAlive()).isTrue();

    cutOver(source.url(), "--database=3", "--accept=cross-slot, other-databases").awaitExit(0);
    assertRefuses(source);
    assertThat(inFlotilla("KEYS *")).isEqualTo("[mine]");
  }

  @Test
  void onlyWritersOfCopiedDatabasesHaveToStop() throws IOException {
    Source source = source();
    source.call("SET other v");
    Client mine = select(source, 3);
    mine.call("EVAL", "for i = 1, 5000 do redis.call('set', i, i) end", "0");
    Relay relay = closeLater(new Relay(source));
    relay.beforeEachInfo(() -> {
      try (Client deleter = new Client(source.port)) {
        deleter.call("SELECT 3");
        deleter.call("DEL", deleter.call("RANDOMKEY"));
      }
    });
    assertThat(cutOver(relay.url(), "--database=3", "--writes-stopped").awaitExit(11))
        .contains("still accepted writes");

    relay.beforeEachInfo(() -> List.of("SET lock v", "DEL lock").forEach(source::call));
    assertThat(cutOver(relay.url(), "--database=3", "--writes-stopped").awaitExit(0))
        .contains("0 differ", "The source still accepts writes");
    assertThat(inFlotilla("DBSIZE")).isEqualTo(mine.call("DBSIZE"));
  }

  @Test
  void expirationsInOtherDatabasesDoNotHideDeletedFields() throws IOException {
    Source source = source();
    source.call("SET other v");
    Client mine = select(source, 3);
    mine.call("EVAL", "for i = 1, 5000 do redis.call('hset', 'hash', i, i) end", "0");
    AtomicInteger field = new AtomicInteger();
    Relay relay = closeLater(new Relay(source));
    relay.beforeEachInfo(() -> {
      try (Client client = new Client(source.port)) {
        client.call("EVAL", "for i = 1, 100 do redis.call('psetex', i, 1, i) end", "0");
        client.call("SELECT 3");
        client.call("HDEL hash " + field.incrementAndGet());
      }
    });

    assertThat(cutOver(relay.url(), "--database=3", "--writes-stopped").awaitExit(11))
        .contains("keys or fields were deleted");

    mine.call("EVAL", "for i = 1, 1000 do redis.call('psetex', '{a}' .. i, 100 * i, i) end", "0");
    relay.beforeEachInfo(() -> List.of("SET lock v", "DEL lock").forEach(source::call));
    cutOver(relay.url(), "--database=3", "--writes-stopped").awaitExit(0);
  }

  @Test
  void stoppedWritersDoNotWaitForTheComparison() throws IOException {
    Source source = source();
    Writer writer = closeLater(new Writer(source));
    FollowProcess cutOver =
        cutOver(source.url(), "--writes-stopped", "--accept=cross-slot", WAIT_FOR_FILE);
    cutOver.awaitOutput("Stop the writers before you confirm");
    source.call("CONFIG RESETSTAT");
    source.call("SET while-waiting v");
    awaitInFlotilla("GET while-waiting", "v");

    writer.close();
    confirm();
    cutOver.awaitExit(0);
    assertThat(source.call("INFO commandstats"))
        .contains("cmdstat_dump")
        .doesNotContain("cmdstat_scan");
    awaitSameContent(source);
  }

  @Test
  void findingDuringTheWaitBlocksTheCutOver() throws IOException {
    Source source = source();
    FollowProcess cutOver = cutOver(source.url(), "--database=0", WAIT_FOR_FILE);
    cutOver.awaitOutput("Ready to cut over");
    select(source, 3).call("SET other v");
    source.call("MSET a 1 b 2");
    awaitInFlotilla("GET b", "2");
    confirm();

    assertThat(cutOver.awaitExit(11))
        .contains("other-databases: ")
        .doesNotContain("cross-slot: ", "Stopping writes");
    assertThat(follow(source.url(), "--database=0", "--check", "--output=json").awaitExit(1))
        .contains("\"state\" : \"blocked\"", "\"name\" : \"other-databases\"", "MSET (1)");
    assertThat(source.call("SET a 2")).isEqualTo("OK");
  }

  @Test
  void scriptsBlockTheCutOverIfTheyIgnoreTheRefusal() throws IOException {
    Source source = source();
    assumeFalse(source.supports("FUNCTION"), "needs Redis 5 or 6 in FLOTILLA_REDIS_SERVER");
    source.call("EVAL redis.call('incr',KEYS[1]) 1 counter");

    assertThat(cutOver(source.url()).awaitExit(1)).contains("--accept unstoppable-scripts");
    cutOver(source.url(), "--writes-stopped").awaitExit(0);
  }

  @Test
  void sourceThatIgnoresTheRefusalIsFound() throws IOException {
    Source source = source();
    Relay relay = closeLater(new Relay(source));
    relay.simulate("SETRANGE flotilla:follow:probe 0 ", "0");

    assertThat(cutOver(relay.url()).awaitExit(11)).contains("ignores min-replicas-to-write");
    assertThat(source.call("SET key v")).isEqualTo("OK");
  }

  @Test
  void promotedReplicaRefusesWrites() throws IOException {
    Source master = source();
    Source unrelated = source();
    master.call("SET key v");
    Source replica = replicaOf(master, "--min-replicas-to-write", "1");
    Source locked = replicaOf(master, "--rename-command", "CONFIG", "");
    replicaOf(master, "--replica-announce-port", "" + unrelated.port);
    Relay relay = closeLater(new Relay(master));

    relay.hold("$10\r\n10000", "INFO");
    FollowProcess aborted = cutOver(relay.url());
    relay.awaitHeld();
    replica.await("CONFIG GET min-replicas-to-write", ", 10000");
    aborted.process().destroy();
    aborted.awaitExit(143);
    relay.release();
    assertThat(replica.call("CONFIG GET min-replicas-to-write")).endsWith(", 1]");

    replica.call("CONFIG SET min-replicas-to-write 0");
    assertThat(cutOver(relay.url()).awaitExit(0))
        .contains(
            "-p " + replica.port + " CONFIG SET min-replicas-to-write 0",
            "would accept writes after a failover",
            locked.port + " (it refused",
            unrelated.port + " (the server at this address has no copy");
    replica.call("REPLICAOF NO ONE");
    assertRefuses(replica);
    assertThat(unrelated.call("SET key v")).isEqualTo("OK");
  }

  private Source replicaOf(Source master, String... options) throws IOException {
    Source replica = source(options);
    replica.call("REPLICAOF 127.0.0.1 " + master.port);
    replica.await("INFO replication", "master_link_status:up");
    return replica;
  }

  private static void assertRefuses(Source source) {
    assertThatThrownBy(() -> source.call("SET key v")).hasMessageContaining("NOREPLICAS");
  }
}
