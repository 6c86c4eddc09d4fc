package io.flotilla.chaos.faults;

import static io.flotilla.chaos.cluster.ConfiguredCluster.NODES;
import static io.flotilla.chaos.cluster.ConfiguredCluster.PASSWORD;
import static io.flotilla.chaos.cluster.ConfiguredCluster.TOKEN;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.chaos.cluster.ConfiguredCluster;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * Collects debug bundles from real nodes: before the cluster forms, while it serves, and without a
 * quorum. Every key, value, password and token contains a marker that no bundle may contain.
 */
@Tag("cluster")
final class DebugBundleTest {
  private static final String MARKER = "CANARY";
  private static final String NEW_PASSWORD = "CANARY-new-password";
  private static final String USER_PASSWORD = "CANARY-user-password";

  /** An operator's own configuration, in which the libraries log every request. */
  private static final String LOGBACK =
      """
      <configuration>
        <appender name="OUT" class="ch.qos.logback.core.ConsoleAppender">
          <encoder><pattern>%level %logger{0} - %msg%n</pattern></encoder>
        </appender>
        <root level="DEBUG"><appender-ref ref="OUT"/></root>
      </configuration>
      """;

  @TempDir private Path directory = Path.of("");

  @Test
  void bundleHasDiagnosticsButNoUserData() throws Exception {
    Files.writeString(directory.resolve("verbose.xml"), LOGBACK);
    String options = "-Dlogback.configurationFile=verbose.xml -Dagent.password=CANARY-property";
    try (ConfiguredCluster cluster = new ConfiguredCluster(directory)) {
      cluster.start(1, "", options);
      cluster.start(2, "", options);
      cluster.awaitLog(1, "has not joined a cluster yet");
      cluster.awaitLog(2, "has not joined a cluster yet");
      Map<String, String> unformed = collect(cluster, "of 2 nodes", cluster.admin(3));
      assertThat(unformed.get("nodes/n2/log.txt")).contains("has not joined a cluster yet");
      assertThat(unformed.get("nodes/n2/settings.json")).contains("cluster.members");

      cluster.start(3, "", options);
      for (int node = 1; node <= NODES; node++) {
        cluster.awaitLog(node, "serves clients");
      }
      await().until(() -> flotilla(cluster, "status").exitCode() == 0);
      Launcher.Result refused =
          Launcher.run(directory, "debug-bundle", "no.zip", "-e", cluster.admin(1));
      assertThat(refused.output()).contains("rejected the admin token");
      assertThat(directory.resolve("no.zip")).doesNotExist();

      useAndMisuse(cluster);
      assertThat(cluster.log(1)).as("the node's own log").contains(TOKEN, "CANARY-debug-log");
      Map<String, String> serving = collect(cluster, "of 3 nodes");
      for (int node = 1; node <= NODES; node++) {
        String path = "nodes/n" + node + "/";
        assertThat(serving.get(path + "status.json")).contains("\"slots_served\" : 16384");
        assertThat(serving.get(path + "settings.json")).contains("maxmemory");
        assertThat(serving.get(path + "metrics.txt")).contains("flotilla_link_up");
        assertThat(serving.get(path + "threads.txt")).contains("flotilla-tasks-n" + node);
        assertThat(serving.get(path + "runtime.txt")).contains("-Dagent.password=(omitted)");
        assertThat(serving.get(path + "log.txt")).contains("serves clients on 127.0.0.1:");
      }

      cluster.kill(2);
      cluster.kill(3);
      Map<String, String> alone = collect(cluster, "of 1 node", "n2: Cannot", "n3: Cannot");
      assertThat(alone.get("nodes/n1/status.json")).contains("\"reachable\" : false");
    }
  }

  private void useAndMisuse(ConfiguredCluster cluster) throws IOException {
    assertThat(everywhere(cluster, "SET", "CANARY-key", "CANARY-value")).contains("OK");
    assertThat(flotilla(cluster, "backup", "b.rdb").exitCode()).isZero();
    everywhere(cluster, "CONFIG", "SET", "loglevel", "debug");
    everywhere(cluster, "SET", "CANARY-key", "CANARY-other");
    everywhere(cluster, "INCR", "CANARY-key");
    everywhere(cluster, "CANARY-command", "CANARY-argument");
    everywhere(cluster, "RESTORE", "CANARY-restored", "0", "CANARY-payload");
    everywhere(cluster, "CLIENT", "SETNAME", "CANARY-client");
    everywhere(cluster, "PUBLISH", "CANARY-channel", "CANARY-message");
    everywhere(cluster, "DEBUG", "LOG", "CANARY-debug-log");
    everywhere(cluster, "FUNCTION", "LOAD", "#!lua name=lib\nerror('CANARY-library')");
    for (String script :
        List.of(
            "error('CANARY-error')",
            "return redis.error_reply('CANARY code')",
            "CANARY syntax error",
            "redis.log(redis.LOG_WARNING, redis.call('GET', KEYS[1]))")) {
      everywhere(cluster, "EVAL", script, "1", "CANARY-key");
    }

    assertThat(flotilla(cluster, "import", "b.rdb").output()).contains("CANARY-key");
    byte[] backup = Files.readAllBytes(directory.resolve("b.rdb"));
    Files.write(directory.resolve("cut.rdb"), Arrays.copyOf(backup, backup.length - 12));
    assertThat(flotilla(cluster, "import", "cut.rdb").exitCode()).isNotZero();
    Files.writeString(directory.resolve("users.acl"), "user shop on CANARY-rule\n");
    assertThat(flotilla(cluster, "acl", "import", "users.acl").exitCode()).isNotZero();

    assertThat(everywhere(cluster, "ACL", "SETUSER", "shop", "on", ">" + USER_PASSWORD, "~CANARY*"))
        .contains("OK");
    everywhere(cluster, "ACL", "SETUSER", "shop", "CANARY-rule");
    everywhere(cluster, "AUTH", "CANARY-typed-as-user", "CANARY-wrong");
    everywhere(cluster, "AUTH", "shop", "CANARY-wrong");
    assertThat(send(cluster, 1, "CONFIG", "SET", "requirepass", NEW_PASSWORD)).isEqualTo("OK");
  }

  /** Sends a command to every node, so that the leader receives it too, and returns the replies. */
  private static List<String> everywhere(ConfiguredCluster cluster, String name, String... args) {
    List<String> replies = new ArrayList<>();
    for (int node = 1; node <= NODES; node++) {
      replies.add(send(cluster, node, name, args));
    }
    return replies;
  }

  private static String send(ConfiguredCluster cluster, int node, String name, String... args) {
    try (Jedis client =
        new Jedis(
            new HostAndPort("127.0.0.1", cluster.clientPort(node)),
            DefaultJedisClientConfig.builder().password(PASSWORD).timeoutMillis(90_000).build())) {
      try {
        Object reply = client.sendCommand(() -> name.getBytes(StandardCharsets.UTF_8), args);
        return reply instanceof byte[] text
            ? new String(text, StandardCharsets.UTF_8)
            : String.valueOf(reply);
      } catch (JedisDataException e) {
        return String.valueOf(e.getMessage());
      }
    }
  }

  private Launcher.Result flotilla(ConfiguredCluster cluster, String... args) {
    return Launcher.run(
        directory,
        Stream.concat(Stream.of(args), Stream.of("-e", cluster.admin(1), "--token", TOKEN))
            .toArray(String[]::new));
  }

  /** Collects a bundle, checks that it has no user data, and returns its files by path. */
  private Map<String, String> collect(ConfiguredCluster cluster, String... expectedOutput)
      throws Exception {
    Launcher.Result result = flotilla(cluster, "debug-bundle", "d.zip", "--overwrite");
    assertThat(result.exitCode()).as(result.output()).isZero();
    assertThat(result.output()).contains(expectedOutput);
    Path file = directory.resolve("d.zip");
    assertThat(Files.getPosixFilePermissions(file))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));

    List<String> forbidden = new ArrayList<>();
    forbidden.add(MARKER);
    forbidden.add(HexFormat.of().formatHex(MARKER.getBytes(StandardCharsets.UTF_8)));
    for (String password : List.of(PASSWORD, NEW_PASSWORD, USER_PASSWORD)) {
      byte[] bytes = password.getBytes(StandardCharsets.UTF_8);
      forbidden.add(HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes)));
    }
    Map<String, String> files = new TreeMap<>();
    try (ZipInputStream zip = new ZipInputStream(Files.newInputStream(file))) {
      for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
        String text = new String(zip.readAllBytes(), StandardCharsets.UTF_8);
        assertThat(text.lines())
            .as(entry.getName())
            .filteredOn(line -> forbidden.stream().anyMatch(secret -> contains(line, secret)))
            .isEmpty();
        files.put(entry.getName().substring("flotilla-debug/".length()), text);
      }
    }
    return files;
  }

  private static boolean contains(String line, String secret) {
    return line.toLowerCase(Locale.ROOT).contains(secret.toLowerCase(Locale.ROOT));
  }
}
