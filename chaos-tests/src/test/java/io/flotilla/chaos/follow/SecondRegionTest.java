package io.flotilla.chaos.follow;

import static io.flotilla.chaos.cluster.ManualPages.commands;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Types the commands of docs/second-region.md. Only the addresses and IDs differ, and each
 * connection to the other region's data has a round trip of 80 ms.
 */
@Tag("cluster")
final class SecondRegionTest extends FollowFixture {
  private static final Duration ROUND_TRIP = Duration.ofMillis(80);
  private static final Pattern POINT = Pattern.compile("acknowledged before (\\S+Z)");

  /** What replaces each address of the page. */
  private final Map<String, String> addresses = new TreeMap<>();

  @Override
  ProcessCluster startCluster() {
    return ProcessCluster.startStable(1, "--plain", "--shards", "2");
  }

  private static int plainPort(ProcessCluster cluster) {
    return cluster.client(0).getPort() + TestPorts.PLAIN_OFFSET;
  }

  private Relay distant(String address, int port) throws IOException {
    Relay relay = closeLater(new Relay(port));
    relay.delay(ROUND_TRIP);
    addresses.put(address, "127.0.0.1:" + relay.port());
    return relay;
  }

  /** Starts a command of a section, in the directory of its region. */
  private FollowProcess type(String heading, int index, ProcessCluster at) throws IOException {
    String command = commands("docs/second-region.md", heading).get(index);
    if (command.contains(" ID")) {
      String id = at.status().getMigration().getId();
      command = command.replace("-migration ID", id.isEmpty() ? "" : "-migration " + id);
    }
    command = command.replaceFirst("(east|west):36379", "127.0.0.1:" + at.adminPort(0));
    for (Map.Entry<String, String> each : addresses.entrySet()) {
      command = command.replace(each.getKey(), each.getValue());
    }
    assertThat(command).as("a command must use this test's servers").doesNotContain("east", "west");
    Path region = Files.createDirectories(directory().resolve("region" + at.adminPort(0)));
    Path log = Files.createTempFile(region, "command", ".log");
    String[] arguments =
        (command + (command.contains("take-over") ? "" : maxPause(command)))
            .replaceFirst("^flotilla ", "")
            .split(" +", -1);
    return closeLater(new FollowProcess(Launcher.start(region, log, Map.of(), arguments), log));
  }

  /** A stalled host must not time out a pause. */
  private static String maxPause(String command) {
    return command.contains("--cut-over") || command.contains(" leave ") ? " --max-pause=5m" : "";
  }

  private static String call(int port, String command) {
    try (Client client = new Client(port)) {
      return client.call(command);
    }
  }

  private static void assertReadOnly(int port) {
    assertThatThrownBy(() -> call(port, "SET refused v"))
        .hasMessageMatching("(READONLY|NOREPLICAS) .*");
  }

  private static void awaitCopiedUntilNow(ProcessCluster standby) {
    long nowMillis = System.currentTimeMillis();
    Awaitility.await()
        .until(
            () -> standby.status().getMigration(),
            copy -> !copy.getScanning() && copy.getCopiedUntilMillis() > nowMillis);
  }

  @Test
  void clusterIsSwitchedUnderWritesAndTakesOverLater() throws IOException {
    ProcessCluster east = cluster();
    ProcessCluster west = closeLater(ProcessCluster.startStable(1, "--plain"));
    distant("east:6380", plainPort(east));
    Relay toWest = distant("west:6380", plainPort(west));

    try (OrderWriter application = new OrderWriter(plainPort(east))) {
      type("### Set up a cluster", 0, west).awaitOutput("Caught up");
      awaitCopiedUntilNow(west);
      assertReadOnly(plainPort(west));
      assertThat(type("### Take over with a cluster", 0, west).awaitExit(1))
          .contains("still responds");
      type("### Switch between clusters", 0, west).awaitExit(0);
      application.switchAfterRefusal(plainPort(west));
      application.awaitMoreOrders();
      application.stopAndVerify();
    }
    assertReadOnly(plainPort(east));
    assertThat(type("### Switch between clusters", 0, west).awaitExit(1))
        .contains("is complete")
        .doesNotContain("does not refuse writes");
    call(plainPort(east), "CONFIG SET min-replicas-to-write 0");
    assertThat(type("### Switch between clusters", 0, west).awaitExit(1))
        .contains("the source does not refuse writes");
    call(plainPort(east), "CONFIG SET min-replicas-to-write 1000012345");

    FollowProcess following = type("### Switch between clusters", 1, east);
    following.awaitOutput("Caught up");
    call(plainPort(west), "SET before-outage kept");
    Instant written = Instant.now();
    awaitCopiedUntilNow(east);
    toWest.cut();
    String consentForTheCopy = "--replace-migration=" + migrationId();
    Matcher point = POINT.matcher(type("### Take over with a cluster", 0, east).awaitExit(0));
    assertThat(point.find()).isTrue();
    assertThat(Instant.parse(point.group(1))).isBetween(written.minusMillis(1), Instant.now());
    inFlotilla("SET after-takeover kept");

    toWest.heal();
    assertThat(following.awaitExit(11)).contains("has taken over");
    assertThat(
            follow(toWest.url(), "--keep-databases", "--replace", consentForTheCopy).awaitExit(1))
        .contains("has taken over");
    assertThat(inFlotilla("MGET before-outage after-takeover")).isEqualTo("[kept, kept]");
  }

  @Test
  void standbyClusterSurvivesARestartAndALossOfItsPrimary() throws IOException {
    ProcessCluster east = closeLater(ProcessCluster.startStable(1, "--plain"));
    Relay toEast = distant("east:6380", plainPort(east));
    call(plainPort(east), "SET order paid");
    FollowProcess following = type("### Set up a cluster", 0, cluster());
    following.awaitOutput("Caught up");
    awaitCopiedUntilNow(cluster());

    toEast.hold("$4\r\nSCAN", "$4\r\nSCAN");
    east.down();
    east.up();
    toEast.awaitHeld();
    assertThat(type("### Take over with a cluster", 0, cluster()).awaitExit(1))
        .contains("scan of all keys");
    toEast.release();
    awaitCopiedUntilNow(cluster());

    ProcessCluster empty = closeLater(ProcessCluster.startStable(1, "--plain"));
    call(plainPort(empty), "SET other data");
    toEast.redirect(plainPort(empty));
    east.down();
    assertThat(following.awaitExit(11)).contains("Another cluster has taken");
    type("### Take over with a cluster", 0, cluster()).awaitExit(0);
    assertThat(inFlotilla("KEYS *")).isEqualTo("[order]");

    distant("west:6380", plainPort(cluster()));
    type("### Take over with a cluster", 1, empty).awaitOutput("Caught up");
    assertThat(call(plainPort(empty), "KEYS *")).isEqualTo("[order]");
  }

  @Test
  void statedPointPrecedesTheUseOfADatabaseThatIsNotCopied() throws IOException {
    Source source = source();
    source.call("SET order paid");
    FollowProcess following = follow(source.url());
    following.awaitOutput("Caught up");
    awaitCopiedUntilNow(cluster());

    source.call("EVAL", "redis.call('select', 1) redis.call('set', 'job', 'queued')", "0");
    Instant written = Instant.now();
    following.awaitOutput("databases [1], which are not copied");

    Matcher point = POINT.matcher(cli(0, "migration", "take-over"));
    assertThat(point.find()).isTrue();
    assertThat(Instant.parse(point.group(1))).isBeforeOrEqualTo(written);
  }

  @Test
  void cutOverNoticesDeletionsAtAnotherNodeOfTheSource() throws IOException {
    ProcessCluster east = closeLater(ProcessCluster.startStable(2, "--plain", "--replicas", "1"));
    int otherPort = east.client(1).getPort() + TestPorts.PLAIN_OFFSET;
    try (Client client = new Client(otherPort)) {
      client.call("EVAL", "for i = 1, 5000 do redis.call('hset', KEYS[1], i, i) end", "1", "hash");
    }
    AtomicInteger field = new AtomicInteger();
    Relay relay = closeLater(new Relay(plainPort(east)));
    relay.beforeEachInfo(() -> call(otherPort, "HDEL hash " + field.incrementAndGet()));
    String consent = "--replace-migration=" + migrationId();

    assertThat(cutOver(relay.url(), "--writes-stopped", consent).awaitExit(11))
        .contains("keys or fields were deleted");

    relay.beforeEachInfo(() -> {});
    cutOver(relay.url(), "--writes-stopped").awaitExit(0);
    assertThat(inFlotilla("HLEN hash")).isEqualTo(call(otherPort, "HLEN hash"));
  }

  @Test
  void wayBackFromATakeoverLosesNothingOutOfOrder() throws IOException {
    Relay toEast = distant("east:6380", plainPort(cluster()));
    Source redis = source();
    distant("west-redis:6379", redis.port);
    inFlotilla("SET order paid");
    type("### Set up Redis", 0, cluster()).awaitExit(0);
    toEast.cut();
    cluster().down();
    try {
      type("### Take over with Redis", 0, cluster()).awaitExit(0);
    } finally {
      cluster().up();
    }
    toEast.heal();
    redis.call("SET after-takeover kept");

    assertThat(type("### Switch to Redis", 2, cluster()).awaitExit(1)).contains("only current");
    type("### Switch to Redis", 1, cluster()).awaitExit(0);
    assertThat(type("### Take over with Redis", 0, cluster()).awaitExit(1)).contains("newer data");
    assertReadOnly(redis.port);
    type("### Switch to Redis", 2, cluster()).awaitExit(0);

    assertThat(inFlotilla("MGET order after-takeover")).isEqualTo("[paid, kept]");
  }

  @Test
  void redisIsSwitchedToAndTakesOverLater() throws IOException {
    ProcessCluster east = closeLater(ProcessCluster.startStable(1, "--plain"));
    Relay toEast = distant("east:6380", plainPort(east));
    // Its arguments undo every rewrite of its configuration.
    Source redis =
        source(
            "--replicaof",
            "127.0.0.1",
            "" + toEast.port(),
            "--replica-announce-ip",
            "flotilla-standby");
    distant("west-redis:6379", redis.port);
    call(plainPort(east), "SET order paid");

    assertThat(type("### Set up Redis", 0, east).awaitExit(0)).contains("flotilla-standby");
    type("### Switch to Redis", 0, east).awaitExit(0);
    assertReadOnly(plainPort(east));
    redis.call("SET at-redis kept");
    type("### Switch to Redis", 1, east).awaitExit(0);
    type("### Switch to Redis", 2, east).awaitExit(0);
    assertReadOnly(redis.port);

    east.down();
    assertThat(type("### Take over with Redis", 0, east).awaitExit(0))
        .contains("2 keys", "received nothing since");
    redis.call("SET after-takeover kept");
    east.up();
    redis.restart();
    Awaitility.await().untilAsserted(() -> assertThat(redis.log()).contains("may have newer data"));
    assertThat(type("### Take over with Redis", 0, east).awaitExit(1)).contains("accepts writes");
    type("### Take over with Redis", 1, east).awaitExit(0);
    type("### Switch to Redis", 1, east).awaitExit(0);

    assertThat(call(plainPort(east), "MGET order at-redis after-takeover"))
        .isEqualTo("[paid, kept, kept]");
  }
}
