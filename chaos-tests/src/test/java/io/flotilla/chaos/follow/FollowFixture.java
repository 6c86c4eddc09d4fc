package io.flotilla.chaos.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.protobuf.ByteString;
import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.proto.follow.FollowGrpc;
import io.flotilla.proto.follow.GetMigrationRequest;
import io.flotilla.proto.follow.SyncKeysRequest;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Shares one cluster among a class's tests, and ends what each test has started. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class FollowFixture {
  private final Deque<AutoCloseable> started = new ArrayDeque<>();
  private @Nullable ProcessCluster cluster;
  private Path directory = Path.of("");

  /** Starts a cluster with plain ports. */
  abstract ProcessCluster startCluster();

  @BeforeEach
  final void emptyCluster(@TempDir Path temporary) {
    assumeTrue(Source.isAvailable(), "redis-server is not installed");
    directory = temporary;
    if (cluster == null) {
      cluster = startCluster();
    }
    if (cluster().status().getMigration().getReadOnlyDatabases() > 0) {
      cli(0, "migration", "abandon", "--force");
    }
    awaitInFlotilla("FLUSHALL", "OK");
    awaitInFlotilla("FUNCTION FLUSH", "OK");
  }

  @AfterEach
  final void closeStarted() throws Exception {
    while (!started.isEmpty()) {
      started.pop().close();
    }
  }

  @AfterAll
  final void stopCluster() {
    if (cluster != null) {
      cluster.close();
    }
  }

  final ProcessCluster cluster() {
    return requireNonNull(cluster);
  }

  /** Runs a command against the cluster, checks its exit code, and returns its output. */
  final String cli(int exitCode, String... arguments) {
    Launcher.Result result = cluster().flotilla(arguments);
    assertThat(result.exitCode()).as(result.output()).isEqualTo(exitCode);
    return result.output();
  }

  /** Stores a value that the source does not have, as a bug in the running migration could. */
  final void corruptCopy(String key, String payload, long expiresAtMillis) {
    SyncKeysRequest.Builder request = SyncKeysRequest.newBuilder();
    request
        .addValuesBuilder()
        .setPayload(ByteString.copyFrom(payload, ISO_8859_1))
        .setExpiresAtMillis(expiresAtMillis)
        .getKeyBuilder()
        .setName(ByteString.copyFromUtf8(key));
    cluster()
        .call(admin -> {
          var follow = FollowGrpc.newBlockingStub(admin.getChannel());
          int run = follow.getMigration(GetMigrationRequest.getDefaultInstance()).getRun();
          return follow.syncKeys(request.setMigrationRun(run).build());
        });
  }

  final String migrationId() {
    return cluster().status().getMigration().getId();
  }

  final Path directory() {
    return directory;
  }

  final Path checkpoint() {
    return directory.resolve("flotilla-follow.checkpoint");
  }

  final <T extends AutoCloseable> T closeLater(T resource) {
    started.push(resource);
    return resource;
  }

  final Source source(String... options) throws IOException {
    return closeLater(new Source(directory, options));
  }

  final FollowProcess follow(String url, String... options) throws IOException {
    List<String> arguments = new ArrayList<>(List.of("follow", url));
    arguments.addAll(List.of(options));
    for (int node = 0; node < cluster().nodes(); node++) {
      arguments.add("--endpoint=127.0.0.1:" + cluster().adminPort(node));
    }
    Path log = Files.createTempFile(directory, "follow", ".log");
    return closeLater(
        new FollowProcess(
            Launcher.start(directory, log, Map.of(), arguments.toArray(String[]::new)), log));
  }

  /** Starts a cut-over that a stalled host cannot time out. */
  final FollowProcess cutOver(String url, String... options) throws IOException {
    return follow(
        url,
        Stream.concat(Stream.of("--cut-over", "--max-pause=5m"), Stream.of(options))
            .toArray(String[]::new));
  }

  final Client flotilla() {
    return new Client(cluster().client(0).getPort() + TestPorts.PLAIN_OFFSET);
  }

  final String inFlotilla(String command, String... more) {
    try (Client client = flotilla()) {
      return client.call(command, more);
    }
  }

  final void awaitInFlotilla(String command, String reply) {
    Awaitility.await()
        .ignoreExceptions()
        .untilAsserted(() -> assertThat(inFlotilla(command)).isEqualTo(reply));
  }

  /** Waits until database 0 has exactly the keys of these masters. */
  final void awaitSameContent(Source... masters) {
    Map<String, String> expected = new TreeMap<>();
    Stream.of(masters).forEach(master -> expected.putAll(master.content()));
    assertThat(expected).isNotEmpty();
    Awaitility.await()
        .ignoreExceptions()
        .untilAsserted(() -> {
          try (Client client = flotilla()) {
            assertThat(client.content()).containsExactlyInAnyOrderEntriesOf(expected);
          }
        });
  }
}
