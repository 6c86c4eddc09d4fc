package io.flotilla.chaos.follow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The options of {@code flotilla follow}, its rejections, and cut-overs that do not complete. */
@Tag("cluster")
final class FollowCommandTest extends FollowFixture {
  private static final String REFUSAL = "$10\r\n10000";

  @Override
  ProcessCluster startCluster() {
    return ProcessCluster.startStable(1, "--plain");
  }

  @Test
  void incompleteCutOverAllowsWritesAgain() throws IOException {
    Source source = source("--min-replicas-to-write", "3", "--min-replicas-max-lag", "0");
    Relay relay = closeLater(new Relay(source));
    source.call("SET key v");

    FollowProcess terminated = heldCutOver(source, relay);
    terminated.process().destroy();
    assertThat(terminated.awaitExit(143)).contains("accepts writes again");
    relay.release();
    assertRestored(source);

    FollowProcess diverged = heldCutOver(source, relay);
    corruptCopy("written-after-the-scan", source.call("DUMP key"), 0);
    relay.release();
    assertThat(diverged.awaitExit(5)).contains("Flotilla has 2 keys, but the source has 1");
    assertRestored(source);

    heldCutOver(source, relay).close();
    relay.release();
    assertThatThrownBy(() -> source.call("SET key v")).hasMessageContaining("NOREPLICAS");
    follow(relay.url()).awaitOutput("accepts writes again");
    assertRestored(source);

    relay.hold(REFUSAL, REFUSAL); // The setting arrives after the timer has restored it.
    FollowProcess late = follow(relay.url(), "--cut-over", "--max-pause=3s");
    late.awaitOutput("may still refuse writes");
    relay.release();
    assertThat(late.awaitExit(11)).contains("--max-pause", "accepts writes again");
    assertRestored(source);
  }

  @Test
  void followerWithAnotherCheckpointCannotOutliveTheCutOver() throws IOException {
    Source source = source();
    FollowProcess other = follow(source.url(), "--checkpoint=other");
    other.awaitOutput("Caught up");
    assertThat(cutOver(source.url(), "--replace").awaitExit(1)).contains("with another checkpoint");

    source.call("CONFIG SET min-replicas-to-write 10000");
    assertThat(other.awaitExit(11)).contains("may have newer data");
  }

  private FollowProcess heldCutOver(Source source, Relay relay) throws IOException {
    relay.hold(REFUSAL, "INFO");
    FollowProcess process = cutOver(relay.url());
    relay.awaitHeld();
    assertThatThrownBy(() -> source.call("SET key v")).hasMessageContaining("NOREPLICAS");
    return process;
  }

  private static void assertRestored(Source source) {
    assertThat(source.call("SET key v")).isEqualTo("OK");
    assertThat(source.call("CONFIG GET min-replicas-*"))
        .contains("min-replicas-to-write, 3", "min-replicas-max-lag, 0");
  }

  @Test
  void completedCutOverIsNeverRepeated() throws IOException {
    Source source = source();
    source.call("SET key old");
    assertThat(cutOver(source.url(), "--output=json").awaitExit(0)).contains("\"undo_commands\"");
    inFlotilla("MSET key new added v");

    assertThat(follow(source.url(), "--replace", "--checkpoint=other").awaitExit(1))
        .contains("may have newer data");
    source.call("CONFIG SET min-replicas-to-write 0");
    assertThat(follow(source.url(), "--replace").awaitExit(1)).contains("is complete");
    assertThat(follow(source.url(), "--checkpoint=other").awaitExit(1))
        .contains("newer data (keys: 2");
    assertThat(inFlotilla("MGET key added")).isEqualTo("[new, v]");
  }

  @Test
  void emptiedOrUnrelatedSourceDoesNotEraseTheCopy() throws IOException {
    Source source = source();
    source.call("MSET a 1 b 2 c 3");
    FollowProcess follow = follow(source.url());
    follow.awaitOutput("Caught up");
    source.call("INCR a");

    source.restartEmpty();
    assertThat(follow.awaitExit(11)).contains("has 0 keys while Flotilla has 3");
    assertThat(follow(source().url()).awaitExit(2)).contains("belongs to a migration from");
    assertThat(inFlotilla("DBSIZE")).isEqualTo("3");

    assertThat(follow(source.url(), "--replace").awaitExit(1)).contains("keys were kept");

    Files.delete(checkpoint());
    assertThat(follow(source.url(), "--replace").awaitExit(1)).contains("restarted", "(keys: 3");
    source.call("SET d 4");
    follow(source.url(), "--replace-migration=" + migrationId());
    awaitSameContent(source);
  }

  @Test
  void unusableSourceOrSmallTargetChangesNothing() throws IOException {
    Source source = source();
    source.call("SETRANGE key 30000000 v");
    assertThat(follow(source("--rename-command", "DUMP", "").url()).awaitExit(1))
        .contains("refused DUMP", "flotilla import");
    inFlotilla("CONFIG SET maxmemory 10mb maxmemory-policy allkeys-lru");
    closeLater(() -> inFlotilla("CONFIG SET maxmemory 0 maxmemory-policy noeviction"));
    assertThat(follow(source.url()).awaitExit(1)).contains("too small", "10 MiB");
    assertThat(cutOver(source.url()).awaitExit(1)).contains("could evict");
    source.call("CONFIG SET requirepass right-secret");
    assertThat(follow(source.url()).awaitExit(1)).contains("requires a password");
    assertThat(follow(source.url().replace("//", "//:wrong-secret@")).awaitExit(1))
        .contains("rejected the user or password")
        .doesNotContain("secret");

    assertThat(inFlotilla("DBSIZE")).isEqualTo("0");
    assertThat(checkpoint()).doesNotExist();
  }

  @Test
  void moduleValueIsRejectedUnlessSkipped() throws IOException {
    Source source = source();
    assumeTrue(source.supports("VADD"), "needs Redis 8 in FLOTILLA_REDIS_SERVER");
    source.call("VADD vectors VALUES 2 1 2 element");
    source.call("SET key v");

    assertThat(follow(source.url()).awaitExit(1))
        .contains("\"vectors\": a value of type vectorset");
    assertThat(inFlotilla("DBSIZE")).isEqualTo("0");
    assertThat(cutOver(source.url(), "--skip-invalid").awaitExit(1))
        .contains("unsupported-commands: ");
    assertThat(
            cutOver(source.url(), "--skip-invalid", "--accept=unsupported-commands").awaitExit(10))
        .contains("does not support: VADD", "module vectorset");
    assertThat(inFlotilla("KEYS *")).isEqualTo("[key]");
  }

  @Test
  void databasesAreKeptOrMergedOnRequest() throws IOException {
    Source source = source();
    source.call("MSET same\u001bname three moved v");
    source.call("MOVE same\u001bname 3");
    source.call("SET same\u001bname zero");
    assertThat(follow(source.url()).awaitExit(1)).contains("databases [3]", "--keep-databases");
    assertThat(follow(source.url(), "--check", "--database=3", "--writes-stopped").awaitExit(0))
        .contains("Database 0 is not copied", "Database 3 becomes database 0");
    assertThat(checkpoint()).doesNotExist();

    follow(source.url(), "--keep-databases").awaitOutput("Caught up");
    source.call("MOVE moved 5");
    awaitKeys(5, "[moved]");
    source.call("SWAPDB 3 5");
    awaitKeys(3, "[moved]");
    awaitKeys(5, "[same\u001bname]");

    assertThat(cutOver(source.url(), "--all-databases", "--replace").awaitExit(5))
        .contains("\"same\\033name\": database 5")
        .doesNotContain("Stopping writes", "\u001b");
    assertThat(follow(source.url(), "--all-databases", "--check").awaitExit(0))
        .contains("Not copied exactly");
    source.call("MOVE same\u001bname 7");
    source.call("SET same\u001bname zero");
    assertThat(cutOver(source.url(), "--all-databases", "--skip-invalid").awaitExit(10))
        .contains("except for");
    assertThat(inFlotilla("MGET same\u001bname moved")).isEqualTo("[zero, v]");
  }

  private void awaitKeys(int database, String keys) {
    try (Client client = flotilla()) {
      client.call("SELECT " + database);
      Awaitility.await().untilAsserted(() -> assertThat(client.call("KEYS *")).isEqualTo(keys));
    }
  }

  @Test
  void followsFunctionsOverTlsAsRestrictedUser() throws IOException {
    Source source = source();
    assumeTrue(
        source.supports("FUNCTION") && !source.call("CONFIG GET tls-port").equals("[]"),
        "needs Redis 7 with TLS");
    Launcher.run(directory(), "cert", "create-ca", "--certs-dir=.");
    Launcher.run(directory(), "cert", "create-node", "redis", "127.0.0.1", "--certs-dir=.");
    int port = TestPorts.one();
    source.call(
        "CONFIG SET tls-port " + port,
        "tls-cert-file",
        directory() + "/node.redis.crt",
        "tls-key-file",
        directory() + "/node.redis.key",
        "tls-ca-cert-file",
        directory() + "/ca.crt");
    // The rules of the manual.
    source.call(
        "ACL SETUSER follow on >s3cret ~* +@read +@connection +info +time +psync +replconf +function|dump +cluster|nodes +config|get +config|set",
        "(+setrange ~flotilla:follow:*)");
    Files.writeString(directory().resolve("password"), "\ufeffs3cret\r\n");
    String library = "#!lua name=NAME\nredis.register_function('NAME', function() return 7 end)";
    source.call("FUNCTION LOAD", library.replace("NAME", "first"));
    String url = "rediss://127.0.0.1:" + port;
    String[] options = {
      "--source-user=follow",
      "--source-password-file=password",
      "--source-cacert=ca.crt",
      "--source-cert=node.redis.crt",
      "--source-key=node.redis.key"
    };
    assertThat(follow(url).awaitExit(3)).contains("not signed by a CA in --source-cacert");

    follow(url, options).awaitOutput("Caught up");
    assertThat(inFlotilla("FCALL first 0")).isEqualTo("7");
    source.call("FUNCTION DELETE first");
    source.call("FUNCTION LOAD", library.replace("NAME", "second"));
    awaitInFlotilla("FCALL second 0", "7");
    assertThat(inFlotilla("FUNCTION LIST")).doesNotContain("first");

    assertThat(cutOver(url, options).awaitExit(0))
        .contains("Function libraries (1)", "acl import")
        .doesNotContain("s3cret");
    assertThat(checkpoint()).content().doesNotContain("s3cret");
  }

  @Test
  void cutOverStopsAFlotillaSource() throws IOException {
    try (ProcessCluster other = ProcessCluster.startStable(1, "--plain")) {
      int port = other.client(0).getPort() + TestPorts.PLAIN_OFFSET;
      String url = "redis://127.0.0.1:" + port;
      try (Client client = new Client(port)) {
        client.call("SET order paid");
      }
      assertThat(cutOver("redis://127.0.0.1:" + other.client(0).getPort()).awaitExit(1))
          .contains("only at a plain port", "--writes-stopped");
      assertThat(cutOver(url).awaitExit(0)).contains("0 differ", "keeps refusing them.");
      other.down();
      other.up();
      try (Client client = new Client(port)) {
        assertThatThrownBy(() -> client.call("SET order lost")).hasMessageStartingWith("READONLY");
        assertThat(client.call("CONFIG SET min-replicas-to-write 0")).isEqualTo("OK");
        assertThat(client.call("SET order returned")).isEqualTo("OK");
      }
    }
    awaitInFlotilla("GET order", "paid");
  }

  @Test
  void sourceWithoutConfigNeedsStoppedWriters() throws IOException {
    Source source = source("--rename-command", "CONFIG", "");
    Relay relay = closeLater(new Relay(source));
    relay.beforeEachInfo(() -> source.call("INCR counter"));
    assertThat(cutOver(relay.url()).awaitExit(1)).contains("refused CONFIG", "--writes-stopped");
    assertThat(cutOver(relay.url(), "--writes-stopped").awaitExit(11))
        .contains("still accepted writes");

    relay.beforeEachInfo(() -> source.call("DEL other"));
    assertThat(cutOver(relay.url(), "--writes-stopped").awaitExit(11))
        .contains("still accepted writes");

    relay.beforeEachInfo(() -> {});
    assertThat(cutOver(relay.url(), "--writes-stopped").awaitExit(0)).contains("0 differ");
    awaitSameContent(source);
  }
}
