package io.flotilla.chaos.follow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import redis.clients.jedis.exceptions.JedisDataException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** {@code flotilla leave} loses no write, and never lets both sides accept writes. */
@Tag("cluster")
final class LeaveTest extends FollowFixture {
  // The state of a serialized LiveMigration, and the tag of its next field.
  private static final String PUT_LEAVING = "\030\005%";
  private static final String PUT_PROMOTING = "\030\006%";
  private static final String PUT_LEFT = "\030\007%";
  private static final String PROMOTION = "$2\r\nNO\r\n$3\r\nONE";

  /** The request that the command is sending when it is killed. */
  enum Phase {
    STOPPING_WRITES,
    DECIDING,
    PROMOTING,
    RECORDING
  }

  @Override
  ProcessCluster startCluster() {
    return ProcessCluster.startStable(1, "--plain", "--shards", "3");
  }

  @Test
  void leavesUnderWritesAndComesBack() throws IOException {
    Source redis = source();
    try (Client client = flotilla()) {
      client.call("XADD stream * f v");
      client.call("XGROUP CREATE stream group 0");
      client.call("XREADGROUP GROUP group reader STREAMS stream >");
      client.call("SET expiring v EX 9999");
      client.call("SELECT 9");
      client.call("SADD set a b");
    }
    AtomicLong acknowledged = new AtomicLong();
    Client application = closeLater(flotilla());
    CompletableFuture<Void> writer =
        CompletableFuture.runAsync(() -> incrementUntilRefused(application, acknowledged));
    Awaitility.await().until(() -> acknowledged.get() > 0);

    String output = leave(redis.url(), "--output=json").awaitExit(0);

    JsonNode report = JsonMapper.shared().readTree(output.substring(output.indexOf('{')));
    assertThat(report.required("equal_keys").asInt()).isEqualTo(6);
    assertThat(report.required("uncompared_keys").asInt()).isZero();
    assertThatThrownBy(writer::join).hasMessageContaining("has been left");
    assertThat(redis.call("MGET a b c"))
        .isEqualTo(List.of(acknowledged, acknowledged, acknowledged).toString());
    awaitSameContent(redis);
    assertThat(cli(0, "status")).contains("to " + redis.url() + ": left at");
    assertThat(leave(redis.url()).awaitExit(0)).contains("already been left");
    assertThat(cli(1, "migration", "abandon")).contains("--undo");

    redis.call("SET later kept");
    assertThat(leave(redis.url(), "--undo").awaitExit(1)).contains("--replace-migration");
    assertWritable(redis, false);
    cutOver(redis.url(), "--keep-databases", "--replace-migration", migrationId()).awaitExit(0);
    assertThat(inFlotilla("GET later")).isEqualTo("kept");
    assertWritable(redis, true);

    leave(redis.url(), "--replace").awaitExit(0); // The cut-over's refusal is lifted.
    assertWritable(redis, false);
  }

  /** The keys are on three shards. */
  private static void incrementUntilRefused(Client client, AtomicLong acknowledged) {
    while (true) {
      client.call("MULTI");
      List.of("a", "b", "c").forEach(key -> client.call("INCR", key));
      client.call("EXEC");
      acknowledged.incrementAndGet();
    }
  }

  @Test
  void promotedTargetThatRestartsAsAReplicaKeepsItsWrites() throws IOException {
    Source redis = source("--replicaof", "127.0.0.1", "" + plainPort());
    redis.await("INFO replication", "master_link_status:up");
    assertThat(leave(redis.url()).awaitExit(0)).contains("`replicaof`", "persists nothing");
    redis.call("SET later kept");

    redis.restart();
    Awaitility.await()
        .untilAsserted(
            () -> assertThat(redis.log()).contains("NOMASTERLINK", "newer data than it"));
    assertThat(leave(redis.url(), "--undo").awaitExit(1)).contains("--replace");
    assertThat(leave(redis.url(), "--replace").awaitExit(0)).contains("promoted with its data");

    assertThat(redis.call("GET later")).isEqualTo("kept");
    assertWritable(redis, false);
  }

  @Test
  void promotionSurvivesARestartWithAWritableFile() throws IOException {
    Path file = Files.createTempDirectory(directory(), "redis").resolve("redis.conf");
    Files.writeString(file, "min-replicas-to-write 1000012345\n");
    Source redis = closeLater(new Source(file, List.of()));
    assertThat(leave(redis.url(), "--check").awaitExit(0)).contains("min-replicas-to-write");

    leave(redis.url(), "--standby").awaitExit(0);
    assertThat(file).content().contains("replicaof", "flotilla-standby");
    assertThat(leave(redis.url(), "--take-over").awaitExit(1)).contains("still responds");
    leave(redis.url()).awaitExit(0);
    redis.restart();

    assertWritable(redis, false);
  }

  @Test
  void sentinelAndUnknownSettingsBlock() throws IOException {
    Source monitored = source();
    closeLater(new Sentinel(directory(), monitored));
    Source closed = source("--rename-command", "CONFIG", "");

    assertThat(leave(monitored.url()).awaitExit(1)).contains("SENTINEL REMOVE");
    assertThat(leave(monitored.url(), "--standby").awaitExit(1)).contains("SENTINEL REMOVE");
    assertThat(leave(closed.url()).awaitExit(1)).contains("unchecked", "replica-read-only");
    leave(closed.url(), "--accept=unchecked").awaitExit(0);
  }

  @Test
  void differentLibrariesPreventThePromotion() throws IOException {
    inFlotilla("FUNCTION LOAD", "#!lua name=a\nredis.register_function('a', function() end)");
    Source redis =
        source("--replicaof", "127.0.0.1", "" + plainPort(), "--replica-read-only", "no");
    redis.await("FUNCTION LIST", "library_name");
    redis.call("FUNCTION FLUSH");
    redis.call("CONFIG SET replica-read-only yes");

    assertThat(leave(redis.url()).awaitExit(5)).contains("function libraries differ");
    assertWritable(redis, true);
  }

  @Test
  void undoMakesTheTargetAStandbyAgain() throws IOException {
    Source redis = source();
    leave(redis.url()).awaitExit(0);

    leave(redis.url(), "--undo").awaitExit(0);

    assertWritable(redis, true);
    redis.await("GET writes", "1");
    assertThat(cli(0, "status")).contains("REDIS REPLICA", "127.0.0.1:" + redis.port, "undone at");
    leave(redis.url()).awaitExit(0);
    assertWritable(redis, false);
    leave(redis.url(), "--undo", "--replace").awaitExit(0);
    assertWritable(redis, true);
  }

  @Test
  void unsuitableTargetIsNotChanged() throws IOException {
    Source redis = source("--databases", "4", "--replica-read-only", "no");
    redis.call("SET own data");
    inFlotilla("SET k v");
    inFlotilla("MOVE k 5");

    assertThat(leave(redis.url()).awaitExit(1))
        .contains("target-not-empty", "databases", "writable-replica");
    assertThat(leave(source("--cluster-enabled", "yes").url()).awaitExit(1))
        .contains("cluster-mode");

    assertThat(redis.call("INFO replication")).contains("role:master");
    assertThat(redis.call("GET own")).isEqualTo("data");
  }

  @Test
  void missingModuleIsFoundBeforeTheTargetIsErased() throws IOException {
    Source redis = source();
    assumeTrue(!redis.supports("JSON.SET"));
    redis.call("SET own data");
    assertThat(leave(redis.url(), "--check", "--replace").awaitExit(0)).contains("can hold");
    inFlotilla("JSON.SET document $ {}");

    assertThat(leave(redis.url(), "--replace").awaitExit(1)).contains("module ReJSON");

    assertThat(redis.call("GET own")).isEqualTo("data");
  }

  @Test
  void fieldTtlsNeedATargetThatHasThem() throws IOException {
    Source redis = source();
    inFlotilla("HSETEX hash EX 9999 FIELDS 1 field value");

    if (redis.supports("HTTL")) {
      leave(redis.url()).awaitExit(0);
      assertThat(redis.call("HTTL hash FIELDS 1 field")).startsWith("[9");
    } else {
      assertThat(leave(redis.url()).awaitExit(1)).contains("hash-field-ttl");
    }
  }

  @Test
  void differentKeysPreventThePromotion() throws IOException {
    inFlotilla("PFADD counted a b");
    inFlotilla("MSET changed v missing v equal v");
    Source redis =
        source("--replicaof", "127.0.0.1", "" + plainPort(), "--replica-read-only", "no");
    redis.await("GET equal", "v");
    redis.call("MSET changed other extra v");
    redis.call("DEL missing");
    redis.call("PFCOUNT counted");
    redis.call("CONFIG SET replica-read-only yes");

    assertThat(leave(redis.url()).awaitExit(5))
        .contains("\"changed\"", "\"missing\"", "\"extra\"")
        .doesNotContain("\"equal\"", "\"counted\"");

    assertWritable(redis, true);
  }

  @Test
  void linkUsesItsOwnCredentialsAndPrintsNone() throws IOException {
    Source redis = source("--requirepass", "target-secret");
    Path password = Files.writeString(directory().resolve("password"), "link-secret\n");
    inFlotilla("ACL SETUSER standby on >link-secret ~* +psync +replconf +ping");
    assertThat(leave(redis.url()).awaitExit(1)).contains("--target-password-file");

    String output =
        leave(
                "redis://:target-secret@127.0.0.1:" + redis.port,
                "--master-user=standby",
                "--master-password-file=" + password)
            .awaitExit(0);

    assertThat(output + cli(0, "status", "--output=json")).doesNotContain("secret");
    try (Client client = new Client(redis.port)) {
      client.call("AUTH target-secret");
      assertThat(client.call("CONFIG GET masteruser")).contains("standby");
    }
  }

  @ParameterizedTest
  @EnumSource
  void killedCommandIsRepeated(Phase phase) throws IOException {
    Source redis = source();
    Relay target = closeLater(new Relay(redis));
    Relay admin = closeLater(new Relay(cluster().adminPort(0)));
    inFlotilla("SET order paid");
    Relay holder = phase == Phase.PROMOTING ? target : admin;
    String request =
        switch (phase) {
          case STOPPING_WRITES -> PUT_LEAVING;
          case DECIDING -> PUT_PROMOTING;
          case PROMOTING -> PROMOTION;
          case RECORDING -> PUT_LEFT;
        };
    holder.hold(request, request);
    FollowProcess killed = leaveThrough(admin.port(), target.url(), "--max-pause=5m");
    holder.awaitHeld();
    killed.close();
    assertThat(acceptsWrite(() -> inFlotilla("INCR writes")))
        .isEqualTo(phase == Phase.STOPPING_WRITES);
    assertThat(acceptsWrite(() -> redis.call("INCR writes"))).isEqualTo(phase == Phase.RECORDING);
    holder.cut();
    holder.release();
    holder.heal();

    leave(target.url()).awaitExit(0);

    assertThat(redis.call("GET order")).isEqualTo("paid");
    assertThat(cluster().status().getMigration().getState()).isEqualTo("left");
    assertWritable(redis, false);
  }

  @Test
  void timeoutAndSignalAllowWritesAgain() throws IOException {
    Source redis = source();
    Relay admin = closeLater(new Relay(cluster().adminPort(0)));
    admin.hold(PUT_PROMOTING, PUT_PROMOTING);
    FollowProcess stopped = leaveThrough(admin.port(), redis.url(), "--max-pause=5m");
    admin.awaitHeld();

    stopped.process().destroy();

    stopped.awaitOutput("accepts writes again");
    admin.release();
    assertWritable(redis, true);
    assertThat(leaveThrough(cluster().adminPort(0), redis.url(), "--max-pause=1ms").awaitExit(11))
        .contains("--max-pause");
    assertWritable(redis, true);
  }

  @Test
  void undoDefeatsADelayedPromotion() throws IOException {
    Source redis = source();
    Relay target = closeLater(new Relay(redis));
    target.hold(PROMOTION, PROMOTION);
    FollowProcess delayed = leave(target.url());
    target.awaitHeld();

    leave(target.url(), "--undo").awaitExit(0);
    target.release();

    delayed.awaitExit(11);
    assertWritable(redis, true);
  }

  private int plainPort() {
    return cluster().client(0).getPort() + TestPorts.PLAIN_OFFSET;
  }

  private void assertWritable(Source redis, boolean flotilla) {
    assertThat(acceptsWrite(() -> inFlotilla("INCR writes"))).as("Flotilla").isEqualTo(flotilla);
    assertThat(acceptsWrite(() -> redis.call("INCR writes"))).as("Redis").isEqualTo(!flotilla);
  }

  private static boolean acceptsWrite(Runnable write) {
    try {
      write.run();
      return true;
    } catch (JedisDataException e) {
      assertThat(e).hasMessageMatching("(READONLY|NOREPLICAS|LOADING) .*");
      return false;
    }
  }

  /** Starts a command that a stalled host cannot time out. */
  private FollowProcess leave(String url, String... options) throws IOException {
    List<String> all = new ArrayList<>(List.of(options));
    all.add("--max-pause=5m");
    return leaveThrough(cluster().adminPort(0), url, all.toArray(String[]::new));
  }

  private FollowProcess leaveThrough(int adminPort, String url, String... options)
      throws IOException {
    List<String> arguments =
        new ArrayList<>(List.of("leave", url, "--endpoint=127.0.0.1:" + adminPort));
    arguments.addAll(List.of(options));
    Path log = Files.createTempFile(directory(), "leave", ".log");
    return closeLater(
        new FollowProcess(
            Launcher.start(directory(), log, Map.of(), arguments.toArray(String[]::new)), log));
  }
}
