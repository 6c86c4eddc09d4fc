package io.flotilla.chaos.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.LaunchedCluster;
import io.flotilla.testing.launch.Listener;
import io.flotilla.testing.launch.UpCluster;
import io.flotilla.testing.redis.RedisProcess;
import io.flotilla.testing.redis.RespFrame;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLConnection;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Index definitions on three shards: drops, flushes, backups, archives and monitoring. */
@Tag("cluster")
final class IndexDefinitionsTest {
  private static final String OK = "+OK";
  private static final String NONE = "*0";

  private static @Nullable UpCluster shared;

  private final UpCluster cluster = Objects.requireNonNull(shared);
  private final RespSocket client;

  IndexDefinitionsTest() throws IOException {
    client = connect(Listener.PLAIN);
  }

  @BeforeAll
  static void start() {
    shared = UpCluster.temporary(1);
    shared.set(LaunchedCluster.STABLE_LEADERS);
    shared.setShards(3);
    shared.setPlainPorts(true);
    shared.start();
  }

  @AfterAll
  static void stop() {
    if (shared != null) {
      shared.close();
    }
  }

  @BeforeEach
  void createIndex() throws IOException {
    for (String command :
        List.of(
            "FLUSHALL", "FT.CREATE idx PREFIX 1 doc: SCHEMA n NUMERIC", "FT.ALIASADD alias idx")) {
      assertThat(call(command)).isEqualTo(OK);
    }
    addDocuments(20);
    call("HSET doc:invalid n text");
  }

  @AfterEach
  void disconnect() throws IOException {
    client.close();
  }

  private RespSocket connect(Listener port) throws IOException {
    return new RespSocket(cluster.port(0, port), TestTimeouts.WAIT);
  }

  private String call(String command) throws IOException {
    return client.call(command.split(" ", -1));
  }

  private void addDocuments(int count) throws IOException {
    for (int i = 0; i < count; i++) {
      client.write("HSET", "doc:" + i, "n", "1");
    }
    client.flush();
    for (int i = 0; i < count; i++) {
      assertThat(client.read()).startsWith(":");
    }
  }

  private void assertSearchable() throws IOException {
    client.write("FT.SEARCH", "alias", "*", "LIMIT", "0", "0", "TIMEOUT", "60000");
    client.flush();
    RespFrame reply = client.readFrame();
    assertThat(reply.elements())
        .as(reply.text())
        .extracting(RespFrame::text)
        .containsExactly(":20");
  }

  @ParameterizedTest
  @CsvSource({"PLAIN, FT.DROPINDEX alias DD", "CLIENT, FT.DROP idx"})
  void dropDeletesOnlyTheDocuments(Listener port, String command) throws IOException {
    addDocuments(1001);
    call("SET doc:string 1");
    call("HSET other n 1");
    try (RespSocket dropper = connect(port)) {
      assertThat(dropper.call(command.split(" ", -1))).isEqualTo(OK);
    }

    assertThat(call("DBSIZE")).isEqualTo(":3");
    assertThat(call("FT._LIST")).isEqualTo(NONE);
  }

  @Test
  void otherDatabasesDoNotAffectIndexes() throws IOException {
    call("SELECT 1");
    assertThat(call("FT.CREATE other SCHEMA f TAG")).contains("db != 0");
    assertThat(call("FT.DROPINDEX idx DD")).contains("db != 0");
    pipeline("FLUSHDB", "MULTI", "FLUSHDB", "EXEC", "SELECT 0");
    assertSearchable();

    pipeline("SELECT 1", "MULTI", "SELECT 0", "FLUSHDB", "EXEC");
    assertThat(call("FT._LIST")).isEqualTo(NONE);
  }

  private void pipeline(String... commands) throws IOException {
    for (String command : commands) {
      client.write(command.split(" ", -1));
    }
    client.flush();
    for (String command : commands) {
      assertThat(client.read()).as(command).doesNotContain("-");
    }
  }

  @Test
  void backupRestoresIndexesAndStillLoadsInRedis(@TempDir Path directory) throws IOException {
    String file = directory.resolve("dump.rdb").toString();
    assertThat(cluster.succeed("backup", file)).contains("1 search indexes");
    call("FLUSHDB");

    cluster.succeed("restore", file, "--match", "doc:1");
    assertThat(call("FT._LIST")).isEqualTo(NONE);
    assertThat(cluster.succeed("restore", file, "--existing", "fail"))
        .contains("Search indexes: 1");
    assertSearchable();

    assumeTrue(RedisProcess.isInstalled(), "redis-server is not installed");
    try (RedisProcess redis = RedisProcess.start(directory);
        RespSocket loaded = new RespSocket(redis.port(), TestTimeouts.WAIT)) {
      assertThat(loaded.call("DBSIZE")).isEqualTo(":21");
    }
  }

  @Test
  void undoingAFlushRestoresIndexes(@TempDir Path archive) throws IOException {
    cluster.succeed("archive", "start", archive.toString());
    try {
      call("FLUSHALL");
      assertThat(call("FT._LIST")).isEqualTo(NONE);
      cluster.succeed("restore", "--from", archive.toString(), "--before-flush", "last");
      assertSearchable();
    } finally {
      cluster.succeed("archive", "stop");
    }
  }

  @Test
  void statusInfoAndMetricsShowEachIndex() throws IOException {
    call("FT.CREATE a,\"\n PREFIX 1 none: SCHEMA f TAG");

    await()
        .untilAsserted(() ->
            assertThat(call("INFO search"))
                .contains(
                    "name=a\\x2c\\x22\\x0a,documents=0,",
                    "name=idx,documents=20,indexing_failures=1,percent_built=100"));
    await()
        .untilAsserted(
            () -> assertThat(cluster.succeed("status")).containsPattern("idx +built +20 +1 "));
    assertThat(cluster.succeed("status", "--output", "json")).contains("\"indexing_failures\" : 1");
    URLConnection request =
        URI.create("http://" + cluster.address(0, Listener.HTTP) + "/metrics")
            .toURL()
            .openConnection();
    request.setRequestProperty("Authorization", "Bearer " + UpCluster.TOKEN);
    try (InputStream metrics = request.getInputStream()) {
      assertThat(new String(metrics.readAllBytes(), UTF_8))
          .contains("flotilla_search_documents{index=\"idx\"} 20");
    }
  }
}
