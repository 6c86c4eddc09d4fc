package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A node with an invalid configuration or untrustworthy data exits immediately, reports the problem
 * and the fix, and changes nothing. Exit codes follow sysexits.h.
 */
@Tag("cluster")
final class CorruptStorageTest {
  private static final int CORRUPT_STORAGE = 65;
  private static final int PORT_UNAVAILABLE = 69;
  private static final int DIRECTORY_UNUSABLE = 73;
  private static final int CONFIG = 78;

  @TempDir private Path directory = Path.of("");

  private static String yaml(String name, Path data, int port, String extra) {
    return """
    node:
      name: '%s'
      directory: '%s'
    listen:
      client: 127.0.0.1:%d
      raft: 127.0.0.1:%d
      peer: 127.0.0.1:%d
      admin: 127.0.0.1:%d
      http: 127.0.0.1:%d
    %s
    """
        .formatted(name, data, port, port + 100, port + 200, port + 300, port + 400, extra);
  }

  private Launcher.Result node(String yaml) throws IOException {
    Path file = directory.resolve("node.yaml");
    Files.writeString(file, yaml, StandardCharsets.UTF_8);
    return Launcher.run(directory, "node", "--config", file.toString());
  }

  @Test
  void unknownAndConflictingKeysAreReportedAtStartup() throws IOException {
    int port = TestPorts.cluster(1);
    Launcher.Result unknown =
        node(yaml("n1", directory.resolve("data"), port, "write:\n  linger-micro: 3"));
    assertThat(unknown.exitCode()).as(unknown.output()).isEqualTo(CONFIG);
    assertThat(unknown.output())
        .contains("unknown key write.linger-micro")
        .contains("closest match: write.linger-micros");

    Launcher.Result contradiction =
        node(
            yaml(
                "n1",
                directory.resolve("data"),
                port,
                "raft:\n  election-min-millis: 900\n  election-max-millis: 800"));
    assertThat(contradiction.exitCode()).as(contradiction.output()).isEqualTo(CONFIG);
    assertThat(contradiction.output())
        .contains("raft.election-min-millis 900")
        .contains("raft.election-max-millis 800");
    assertThat(directory.resolve("data")).doesNotExist();
  }

  @Test
  void portInUseIsReportedWithSetting() throws IOException {
    List<String> listeners = List.of("client", "raft", "peer", "admin", "http");
    for (int i = 0; i < listeners.size(); i++) {
      int port = TestPorts.cluster(1);
      int taken = port + 100 * i;
      try (ServerSocket squatter = new ServerSocket()) {
        squatter.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), taken));
        // The other member never responds: the port error must be reported before waiting for it.
        Launcher.Result result =
            node(
                yaml(
                    "n1",
                    directory.resolve("data"),
                    port,
                    "cluster.members: [n1=127.0.0.1:%d, n2=127.0.0.1:%d]"
                        .formatted(port + 300, TestPorts.one())));
        assertThat(result.exitCode()).as(result.output()).isEqualTo(PORT_UNAVAILABLE);
        assertThat(result.output().lines())
            .as(result.output())
            .anyMatch(line ->
                line.startsWith("flotilla: cannot listen on 127.0.0.1:" + taken)
                    && line.contains(
                        "listen." + listeners.get(Math.divideExact(taken - port, 100))));
      }
    }
  }

  @Test
  void uncreatableDirectoryIsReported() throws IOException {
    Path file = Files.writeString(directory.resolve("file"), "mine");
    Launcher.Result result = node(yaml("n1", file.resolve("data"), TestPorts.cluster(1), ""));
    assertThat(result.exitCode()).as(result.output()).isEqualTo(DIRECTORY_UNUSABLE);
    assertThat(result.output()).contains(file.toString()).contains("cannot be created or written");
    assertThat(file).hasContent("mine");
  }

  @Test
  void sigtermStopsServingOrWaitingNodeGracefully() throws Exception {
    int port = TestPorts.cluster(1);
    String alone = "cluster.members: [n1=127.0.0.1:%d]".formatted(port + 300);
    assertStops(
        yaml("n1", directory.resolve("served"), port, alone), "serves clients", "has stopped");

    int other = TestPorts.cluster(1);
    String waiting =
        "cluster.members: [n1=127.0.0.1:%d, n2=127.0.0.1:%d]"
            .formatted(other + 300, TestPorts.one());
    assertStops(
        yaml("n1", directory.resolve("waited"), other, waiting),
        "waiting for member n2",
        "stopped listening for clients");
  }

  private void assertStops(String yaml, String when, String last) throws Exception {
    Path file = Files.writeString(directory.resolve("stopped.yaml"), yaml);
    Path output = Files.createTempFile(directory, "stopped", ".log");
    Process node = Launcher.start(directory, output, Map.of(), "node", "--config", file.toString());
    try {
      Awaitility.await(when).until(() -> Files.readString(output).contains(when));
      node.destroy(); // SIGTERM
      assertThat(node.waitFor(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS))
          .as("the node exits; log: %s", Files.readString(output))
          .isTrue();
      assertThat(node.exitValue()).as(Files.readString(output)).isZero();
      assertThat(Files.readString(output)).contains(last).doesNotContain(" ERROR ");
    } finally {
      node.destroyForcibly();
    }
  }

  @Test
  void foreignOrLockedDirectoryIsRejected() throws Exception {
    Path unrelated = Files.createDirectory(directory.resolve("strange"));
    Files.writeString(unrelated.resolve("photos.txt"), "mine");
    Launcher.Result foreign = node(yaml("n1", unrelated, TestPorts.cluster(1), ""));
    assertThat(foreign.exitCode()).as(foreign.output()).isEqualTo(DIRECTORY_UNUSABLE);
    assertThat(foreign.output()).contains("photos.txt").contains("it is not a node's directory");
    assertThat(unrelated.resolve("photos.txt")).hasContent("mine");

    try (ProcessCluster cluster = ProcessCluster.start(1)) {
      cluster.run(() -> {
        Path data = cluster.directoryOf(0).resolve("data");
        Launcher.Result inUse = node(yaml("n1", data, TestPorts.cluster(1), ""));
        assertThat(inUse.exitCode()).as(inUse.output()).isEqualTo(DIRECTORY_UNUSABLE);
        assertThat(inUse.output())
            .contains("another process uses it: pid " + cluster.process(0).pid());
        cluster.down();
        Launcher.Result others = node(yaml("n7", data, TestPorts.cluster(1), ""));
        assertThat(others.exitCode()).as(others.output()).isEqualTo(DIRECTORY_UNUSABLE);
        assertThat(others.output()).contains("it belongs to node n1");
      });
    }
  }

  @Test
  void corruptDataIsRejectedUnchangedAndServesAfterRepair() throws Exception {
    try (ProcessCluster cluster = ProcessCluster.startStable(1)) {
      cluster.run(() -> damage(cluster));
    }
  }

  private static void damage(ProcessCluster cluster) throws IOException {
    for (int i = 0; i < 100; i++) {
      assertThat(call(cluster, "SET", "before" + i, "v" + i)).isEqualTo(new RespValue.Simple("OK"));
    }
    assertThat(cluster.flotilla("snapshot").exitCode()).isZero();
    for (int i = 0; i < 100; i++) {
      assertThat(call(cluster, "SET", "after" + i, "v" + i)).isEqualTo(new RespValue.Simple("OK"));
    }
    cluster.down();

    for (Path snapshot : largest(cluster, "sm", "snapshot.")) {
      byte[] original = Files.readAllBytes(snapshot);
      byte[] flipped = original.clone();
      flipped[flipped.length / 2] ^= 0x10;
      assertRejected(cluster, snapshot, original, flipped);
    }
    for (Path log : largest(cluster, "current", "log_")) {
      byte[] original = Files.readAllBytes(log);
      assertRejected(cluster, log, original, Arrays.copyOf(original, original.length - 20));
      byte[] flipped = original.clone();
      flipped[flipped.length / 2] ^= 0x01;
      assertRejected(cluster, log, original, flipped);
    }

    cluster.up();
    for (int i = 0; i < 100; i++) {
      assertThat(call(cluster, "GET", "before" + i)).isEqualTo(new RespValue.Bulk("v" + i));
      assertThat(call(cluster, "GET", "after" + i)).isEqualTo(new RespValue.Bulk("v" + i));
    }
  }

  /**
   * Returns the largest matching file, which is the shard's because the metadata files are small.
   */
  private static List<Path> largest(ProcessCluster cluster, String parent, String prefix)
      throws IOException {
    try (Stream<Path> files = Files.walk(cluster.directoryOf(0).resolve("data"))) {
      List<Path> found =
          files
              .filter(Files::isRegularFile)
              .filter(f -> f.getFileName().toString().startsWith(prefix))
              .filter(f -> f.toString().contains("/" + parent + "/"))
              .sorted((a, b) -> Long.compare(b.toFile().length(), a.toFile().length()))
              .toList();
      assertThat(found).as("%s files in %s", prefix, parent).isNotEmpty();
      return found.subList(0, 1);
    }
  }

  private static void assertRejected(
      ProcessCluster cluster, Path file, byte[] original, byte[] damaged) throws IOException {
    Files.write(file, damaged);
    Launcher.Result result =
        cluster.flotilla(
            "node", "--config", cluster.directoryOf(0).resolve("node.yaml").toString());
    assertThat(result.exitCode()).as(result.output()).isEqualTo(CORRUPT_STORAGE);
    assertThat(result.output())
        .contains(file.getFileName().toString())
        .contains("nothing was changed")
        .contains("flotilla node replace");
    assertThat(Files.readAllBytes(file)).as("the damaged file is unchanged").isEqualTo(damaged);
    Files.write(file, original);
  }

  @Test
  void wrongPasswordGetsRedisError() throws Exception {
    Path password = directory.resolve("password");
    Files.writeString(password, "s3cret\n");
    try (ProcessCluster cluster =
        ProcessCluster.start(1, "--set", "client.password-file=" + password)) {
      cluster.run(() -> {
        assertThat(call(cluster, "GET", "k"))
            .isEqualTo(new RespValue.Failure("NOAUTH Authentication required."));
        try (RespConnection connection = connect(cluster)) {
          assertThat(connection.call("AUTH", "wrong"))
              .isEqualTo(
                  new RespValue.Failure(
                      "WRONGPASS invalid username-password pair or user is disabled."));
          assertThat(connection.call("GET", "k"))
              .isEqualTo(new RespValue.Failure("NOAUTH Authentication required."));
          assertThat(connection.call("AUTH", "s3cret")).isEqualTo(new RespValue.Simple("OK"));
          assertThat(connection.call("GET", "k")).isEqualTo(new RespValue.Null());
        }
      });
    }
  }

  private static RespConnection connect(ProcessCluster cluster) throws IOException {
    InetSocketAddress address = cluster.client(0);
    return RespConnection.open(address.getHostString(), address.getPort(), TestTimeouts.WAIT);
  }

  private static RespValue call(ProcessCluster cluster, String... args) throws IOException {
    try (RespConnection connection = connect(cluster)) {
      return connection.call(args);
    }
  }
}
