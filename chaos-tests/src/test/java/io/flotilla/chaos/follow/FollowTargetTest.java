package io.flotilla.chaos.follow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * The cluster's record of a migration protects its data from clients and from repeated commands.
 */
@Tag("cluster")
final class FollowTargetTest extends FollowFixture {
  private static final String REFUSAL = "$10\r\n10000";

  // The state of a serialized LiveMigration, and the tag of its next field.
  private static final String PUT_STARTING = "\030\001%";
  private static final String PUT_COPYING = "\030\002%";
  private static final String PUT_CUT_OVER = "\030\003%";

  /** What the command is doing when it is killed. */
  enum Phase {
    CHECKING,
    STARTING,
    COPYING,
    FOLLOWING,
    STOPPING_WRITES,
    VERIFYING,
    RECORDING_CUT_OVER,
    FINISHED
  }

  @Override
  ProcessCluster startCluster() {
    return ProcessCluster.startStable(1, "--plain");
  }

  @ParameterizedTest
  @EnumSource
  void killedCommandIsRepeatedFromAnEmptyDirectory(Phase phase) throws IOException {
    Source source = source();
    source.call("SET order:1 paid");
    Relay relay = closeLater(new Relay(source));
    runUntil(phase, relay, adminRelay()).close();

    if (phase == Phase.VERIFYING || phase == Phase.RECORDING_CUT_OVER) {
      assertThat(acceptsWrite(source::call) || acceptsWrite(this::inFlotilla)).isFalse();
      assertThat(cli(0, "status")).contains("CONFIG SET min-replicas-to-write 0");
      runPrintedCommands(repeat(relay.url()).awaitExit(1));
    }
    boolean finished = phase == Phase.FINISHED;
    assertThat(acceptsWrite(source::call)).isEqualTo(!finished);
    if (phase != Phase.CHECKING) { // The checks change neither side.
      assertThat(acceptsWrite(this::inFlotilla)).isEqualTo(finished);
    }

    repeat(relay.url()).awaitExit(finished ? 1 : 0);
    assertThat(acceptsWrite(source::call)).isFalse();
    assertThat(acceptsWrite(this::inFlotilla)).isTrue();
    assertThat(inFlotilla("MGET order:1 writes")).isEqualTo("[paid, 2]");
  }

  @Test
  void undecidedCutOverIsCanceledWithItsCheckpoint() throws IOException {
    Source source = source();
    Relay relay = closeLater(new Relay(source));
    runUntil(Phase.RECORDING_CUT_OVER, relay, adminRelay()).close();

    follow(relay.url()).awaitOutput("Caught up");
    assertThat(acceptsWrite(source::call)).isTrue();
    assertThat(acceptsWrite(this::inFlotilla)).isFalse();
  }

  @Test
  void outdatedCheckpointDoesNotUndoALaterCutOver() throws IOException {
    Source source = source();
    Relay relay = closeLater(new Relay(source));
    runUntil(Phase.VERIFYING, relay, adminRelay()).close();
    runPrintedCommands(cli(0, "status"));
    repeat(relay.url()).awaitExit(0);

    Path copy = Files.copy(checkpoint(), directory().resolve("copy"));
    Relay down = adminRelay();
    down.cut();
    assertThat(
            cutOverIn(directory(), relay.url(), down.port(), "--checkpoint=" + copy).awaitExit(3))
        .contains("Another cut-over");
    assertThat(follow(relay.url()).awaitExit(1)).contains("is complete");
    assertThat(acceptsWrite(source::call)).isFalse();
  }

  @Test
  void cutOverThatLosesToAnAbandonmentRestoresTheSource() throws IOException {
    Source source = source();
    Relay admin = adminRelay();
    FollowProcess held = runUntil(Phase.RECORDING_CUT_OVER, closeLater(new Relay(source)), admin);
    cli(0, "migration", "abandon");
    admin.release();

    assertThat(held.awaitExit(11)).contains("was abandoned", "accepts writes again");
    assertThat(acceptsWrite(source::call)).isTrue();
  }

  @Test
  void cutOverThatLosesToAnotherLeavesTheSourceStopped() throws IOException {
    Source source = source();
    Relay relay = closeLater(new Relay(source));
    Relay admin = adminRelay();
    FollowProcess held = runUntil(Phase.RECORDING_CUT_OVER, relay, admin);
    relay.cut();
    source.call("CONFIG SET min-replicas-to-write 0");
    repeat(source.url()).awaitExit(0);
    relay.heal();
    admin.release();

    assertThat(held.awaitExit(11)).contains("has completed the cut-over");
    assertThat(acceptsWrite(source::call)).isFalse();
  }

  @Test
  void signalDuringAnUndecidedCutOverPrintsTheRemedy() throws IOException {
    Source source = source();
    FollowProcess held =
        runUntil(Phase.RECORDING_CUT_OVER, closeLater(new Relay(source)), adminRelay());
    held.process().destroy();
    String output = held.awaitExit(143);
    assertThat(acceptsWrite(source::call)).isFalse();

    runPrintedCommands(output);
    assertThat(acceptsWrite(source::call)).isTrue();
  }

  @Test
  void newMigrationLeavesThePreviousSourceStopped() throws IOException {
    Source previous = source();
    cutOver(previous.url()).awaitExit(0);
    String url = source().url();
    try (FollowProcess following = follow(url, "--replace-migration=" + migrationId())) {
      following.awaitOutput("Caught up");
    }

    follow(url).awaitOutput("Resuming");
    assertThat(acceptsWrite(previous::call)).isFalse();
  }

  @Test
  void replaceKeepsWritesToDatabasesThatWereNotReadOnly() throws IOException {
    Source source = source();
    source.call("SET copied v");
    try (FollowProcess following = follow(source.url(), "--replace")) {
      following.awaitOutput("Caught up");
    }
    try (Client client = flotilla()) {
      client.call("SELECT 5");
      client.call("SET order:1 paid");
      assertThat(follow(source.url(), "--check", "--replace", "--keep-databases").awaitExit(1))
          .contains("--replace-migration " + migrationId());
      assertThat(cutOver(source.url(), "--replace", "--keep-databases").awaitExit(1))
          .contains("--replace-migration " + migrationId());
      assertThat(client.call("GETDEL order:1")).isEqualTo("paid");
    }
    cutOver(source.url(), "--replace", "--keep-databases").awaitExit(0);
  }

  @Test
  void outageDuringTheStartPrintsTheRemedy() throws IOException {
    Relay admin = adminRelay();
    FollowProcess held = runUntil(Phase.STARTING, closeLater(new Relay(source())), admin);
    admin.cut();

    assertThat(held.awaitExit(11)).contains("Nothing was copied", "flotilla migration abandon");
    assertThat(acceptsWrite(this::inFlotilla)).isFalse();
  }

  @Test
  void writeBetweenTheChecksAndTheFenceIsKept() throws IOException {
    Relay admin = adminRelay();
    admin.hold(PUT_STARTING, PUT_STARTING);
    FollowProcess held = cutOverIn(directory(), source().url(), admin.port(), "--output=json");
    admin.awaitHeld();
    assertThat(inFlotilla("INCR writes")).isEqualTo("1");
    admin.release();

    assertThat(held.awaitExit(1)).contains("target-not-empty");
    assertThat(inFlotilla("INCR writes")).isEqualTo("2");
  }

  @Test
  void clientsCannotWriteUntilTheMigrationIsAbandoned() throws IOException {
    Source source = source();
    source.call("SET order:1 new");
    FollowProcess following = follow(source.url());
    following.awaitOutput("Caught up");

    try (Client plain = flotilla();
        Client clustered = new Client(cluster().client(0).getPort())) {
      for (Client client : List.of(plain, clustered)) {
        for (String write :
            List.of(
                "SET order:1 paid",
                "FLUSHALL",
                "BLPOP jobs 0",
                "FUNCTION FLUSH",
                "EVAL redis.call('DEL',KEYS[1]) 1 order:1")) {
          assertThatThrownBy(() -> client.call(write), "%s", write)
              .hasMessageStartingWith("READONLY")
              .hasMessageContaining("flotilla migration abandon");
        }
        client.call("MULTI");
        client.call("DEL order:1");
        assertThatThrownBy(() -> client.call("EXEC")).hasMessageContaining("READONLY");
        assertThat(client.call("GET order:1")).isEqualTo("new");
      }
    }
    assertThat(cli(0, "status")).contains(source.url(), "Database 0 is read-only");
    assertThat(cli(0, "status", "--output=json")).contains("\"state\" : \"copying\"");
    String backup = directory().resolve("backup.rdb").toString();
    cli(0, "backup", backup);
    assertThat(cli(11, "import", backup)).contains("flotilla migration abandon");
    assertThat(repeat(source().url()).awaitExit(1)).contains("migration from " + source.url());

    assertThat(cli(0, "migration", "abandon")).contains("Flotilla accepts writes");
    assertThat(inFlotilla("SET order:1 paid GET")).isEqualTo("new");
    assertThat(following.awaitExit(11)).contains("was abandoned");
    assertThat(follow(source.url(), "--replace").awaitExit(1)).contains("--replace-migration");
    assertThat(inFlotilla("GET order:1")).isEqualTo("paid");
  }

  @Test
  void restartedSourceErasesDataOnlyWithConsentThatIsValidOnce() throws IOException {
    Source source = source();
    source.call("SET key first");
    repeat(source.url()).awaitExit(0);
    source.restartEmpty();

    assertThat(repeat(source.url()).awaitExit(1)).contains("--replace-migration " + migrationId());
    assertThat(cli(1, "migration", "abandon")).contains("is complete");
    assertThat(inFlotilla("GET key")).isEqualTo("first");

    String consent = "--replace-migration=" + migrationId();
    source.call("SET key second");
    cutOver(source.url(), consent).awaitExit(0);
    source.restartEmpty();
    cutOver(source.url(), consent, "--checkpoint=other").awaitExit(1);
    assertThat(inFlotilla("GET key")).isEqualTo("second");
  }

  private FollowProcess runUntil(Phase phase, Relay source, Relay admin) throws IOException {
    switch (phase) {
      case CHECKING -> source.hold("SCAN", "SCAN");
      case STARTING -> admin.hold(PUT_STARTING, PUT_COPYING);
      case COPYING -> source.hold("FUNCTION", "DUMP\r\n$7\r\norder:1"); // after the checks
      case FOLLOWING -> {
        FollowProcess following = follow(source.url());
        following.awaitOutput("Caught up");
        return following;
      }
      case STOPPING_WRITES -> source.hold(REFUSAL, REFUSAL);
      case VERIFYING -> source.hold(REFUSAL, "INFO");
      case RECORDING_CUT_OVER -> admin.hold(PUT_CUT_OVER, PUT_CUT_OVER);
      case FINISHED -> {}
    }
    FollowProcess process = cutOverIn(directory(), source.url(), admin.port(), "--timeout=5m");
    switch (phase) {
      case STARTING, RECORDING_CUT_OVER -> admin.awaitHeld();
      case FINISHED -> process.awaitExit(0);
      default -> source.awaitHeld();
    }
    return process;
  }

  private Relay adminRelay() throws IOException {
    return closeLater(new Relay(cluster().adminPort(0)));
  }

  /** Runs the command as a new container would. */
  private FollowProcess repeat(String url) throws IOException {
    Path empty = Files.createTempDirectory(directory(), "empty");
    return cutOverIn(empty, url, cluster().adminPort(0), "--replace");
  }

  private FollowProcess cutOverIn(Path directory, String url, int adminPort, String option)
      throws IOException {
    Path log = Files.createTempFile(directory(), "follow", ".log");
    String[] arguments = {
      "follow", url, "--cut-over", "--max-pause=5m", "--endpoint=127.0.0.1:" + adminPort, option
    };
    return closeLater(new FollowProcess(Launcher.start(directory, log, Map.of(), arguments), log));
  }

  private static boolean acceptsWrite(Consumer<String> side) {
    try {
      side.accept("INCR writes");
      return true;
    } catch (JedisDataException e) {
      assertThat(e).hasMessageMatching("(READONLY|NOREPLICAS) .*");
      return false;
    }
  }

  private static void runPrintedCommands(String output) {
    Pattern.compile("redis-cli -h 127.0.0.1 -p (\\d+) (.+)")
        .matcher(output)
        .results()
        .forEach(command -> {
          try (Client client = new Client(Integer.parseInt(command.group(1)))) {
            client.call(command.group(2));
          }
        });
  }

  /** On one shard, the comparisons of each database share their entries with the copy's writes. */
  @Test
  void databasesAreCopiedUnderLoad() throws IOException {
    Source source = source();
    try (ScheduledExecutorService application = Executors.newScheduledThreadPool(3)) {
      for (int database = 0; database < 3; database++) {
        Client client = closeLater(new Client(source.port));
        client.call("SELECT " + database);
        SplittableRandom random = new SplittableRandom(database);
        String prefix = database + ":";
        var unused =
            application.scheduleWithFixedDelay(
                () ->
                    client.call(
                        random.nextBoolean() ? "INCR" : "DEL", prefix + random.nextInt(300)),
                0,
                2,
                TimeUnit.MILLISECONDS);
      }

      assertThat(
              cutOver(source.url(), "--keep-databases", "--confirm-command=sleep 10").awaitExit(0))
          .doesNotContain("after it was copied", "belongs to another shard");
    }
  }
}
