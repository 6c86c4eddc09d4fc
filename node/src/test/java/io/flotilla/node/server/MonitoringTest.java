package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.session.RespClient;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.redis.RedisProcess;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;

/**
 * An alert on a renamed metric silently never fires, so a real Prometheus scrapes real nodes and
 * evaluates every expression in deploy/helm/flotilla/monitoring.
 */
@Tag("cluster")
@Tag("soak")
final class MonitoringTest {
  private static final Path ALERTS = Path.of("../deploy/monitoring/alerts.yml").toAbsolutePath();
  private static final Path DASHBOARD = ALERTS.resolveSibling("dashboard.json");

  @TempDir Path directory;
  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private int prometheusPort;

  @AfterEach
  void stop() {
    http.close();
  }

  @Test
  @SuppressWarnings("try") // the process is accessed through its port
  void everyExpressionFindsDataAndQuorumLossRaisesAlerts() throws Exception {
    Path program = DebianProgram.find("prometheus");
    try (NodesInProcess nodes = new NodesInProcess(directory, 3).withPlainPorts();
        RedisProcess replica =
            RedisProcess.start(
                directory, "--replicaof", "127.0.0.1", "" + nodes.port("n1", "plain"));
        DebianProgram prometheus = startPrometheus(program, nodes)) {
      nodes.startAll();
      RaftHost raft = Objects.requireNonNull(nodes.node("n1").member()).raft();
      for (GroupId group : raft.groups()) {
        raft.takeSnapshot(group).get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
      }
      assertThat(raft.counters().logRolls.count()).isPositive();
      assertThat(
              Objects.requireNonNull(nodes.node("n1").member())
                  .shards()
                  .counters()
                  .snapshotSteps()
                  .count())
          .isPositive();
      System.gc(); // GC metrics appear after the first collection
      for (String panel : expressions(DASHBOARD)) {
        awaitData(panel.replace("$job", "flotilla").replace("$__rate_interval", "1m"));
      }
      for (String alert : expressions(ALERTS)) {
        awaitData(alert.replaceAll(" (==|<|>) ", " $1 bool "));
      }
      awaitData("count(flotilla_link_up == 1) == 6");
      awaitData("count(flotilla_link_frames_sent_total{purpose=~'rpc|ping|report'} > 0) == 9");
      awaitData("count(flotilla_link_writes_total > 0) == 3");
      awaitData("count(flotilla_stage_duration_seconds_sum{stage='fsync'} > 0) == 3");
      awaitData("flotilla_shard_log_bytes > 0 and flotilla_shard_snapshot_bytes > 0");
      // Disk usage, heap usage and startup behavior depend on the host.
      awaitData("absent(ALERTS{alertname!~'Flotilla(Disk|Heap|LeadersFlap|Secret).*'})");

      replica.close();
      awaitData("ALERTS{alertname='FlotillaRedisReplicaOffline'}");

      nodes.stop("n2");
      nodes.stop("n3");
      for (String alert :
          List.of("NodeGone", "LinkDown", "ShardWithoutLeader", "MetadataWithoutLeader")) {
        awaitData("ALERTS{alertname='Flotilla" + alert + "'}");
      }
    }
  }

  @Test
  @SuppressWarnings("try") // the process is accessed through its port
  void redisExporterScrapesNode() throws Exception {
    Path program = DebianProgram.find("prometheus-redis-exporter");
    int port = TestPorts.one();
    try (NodesInProcess nodes =
            new NodesInProcess(directory, 1)
                .withStableLeaders()
                .with("client.debug-command", "local");
        DebianProgram exporter =
            new DebianProgram(
                program,
                directory.resolve("exporter.log"),
                "-redis.addr=redis://127.0.0.1:" + nodes.port("n1", "client"),
                "-web.listen-address=127.0.0.1:" + port)) {
      nodes.startAll();
      try (RespClient client = new RespClient(nodes.port("n1", "client"))) {
        await().until(() -> client.call("SET a 1").equals("OK"));
        client
            .expect("CONFIG SET latency-monitor-threshold 1", "OK")
            .expect("DEBUG SLEEP 0.01", "OK")
            .expect("GET a", "\"1\"")
            .expect("EVAL return(redis.call('incr','a')) 1 a", "2");
        System.gc();
        await()
            .ignoreExceptions()
            .untilAsserted(() ->
                assertThat(get(port, "/metrics"))
                    .contains(
                        "\nredis_up 1\n",
                        "redis_db_keys{db=\"db0\"} 1\n",
                        "redis_commands_total{cmd=\"incr\"} 1\n",
                        "redis_latency_percentiles_usec{cmd=\"set\",quantile=\"99\"}",
                        "redis_latency_spike_last{event_name=\"command\"}",
                        "redis_latency_spike_last{event_name=\"gc-pause\"}")
                    .containsPattern("\nredis_aof_current_size_bytes [1-9]"));
        assertThat(get(nodes.port("n1", "http"), "/metrics"))
            .containsPattern("flotilla_pause_duration_seconds_count\\{event=\"command\"} [1-9]")
            .contains("\njvm_compilation_time_ms_total")
            .containsPattern("flotilla_keyspace_hits_total\\S+ [1-9]")
            .contains("\nflotilla_keys_expired_total")
            .contains("\nflotilla_commands_leader_wait_timeouts_total");
      }
    }
  }

  private DebianProgram startPrometheus(Path program, NodesInProcess nodes) throws IOException {
    prometheusPort = TestPorts.one();
    String settings =
        """
        global: {scrape_interval: 1s, evaluation_interval: 500ms}
        rule_files: ['%s']
        scrape_configs: [{job_name: flotilla, static_configs: [{targets: %s}]}]
        """
            .formatted(
                ALERTS.normalize(),
                nodes.names().stream()
                    .map(name -> "'127.0.0.1:" + nodes.port(name, "http") + "'")
                    .toList());
    return new DebianProgram(
        program,
        directory.resolve("prometheus.log"),
        "--config.file=" + Files.writeString(directory.resolve("prometheus.yml"), settings),
        "--storage.tsdb.path=" + directory.resolve("series"),
        "--web.listen-address=127.0.0.1:" + prometheusPort);
  }

  private static List<String> expressions(Path yamlOrJson) throws IOException {
    List<String> found =
        expressionsIn(
                new Load(LoadSettings.builder().build())
                    .loadFromString(Files.readString(yamlOrJson)))
            .toList();
    assertThat(found).hasSizeGreaterThan(12);
    return found;
  }

  private static Stream<String> expressionsIn(@Nullable Object part) {
    if (part instanceof Map<?, ?> map) {
      return map.get("expr") instanceof String expression
          ? Stream.of(expression)
          : expressionsIn(map.values());
    }
    return part instanceof Collection<?> parts
        ? parts.stream().flatMap(MonitoringTest::expressionsIn)
        : Stream.empty();
  }

  private void awaitData(String expression) {
    String path = "/api/v1/query?query=" + URLEncoder.encode(expression, StandardCharsets.UTF_8);
    await(expression)
        .pollDelay(Duration.ZERO)
        .ignoreExceptions()
        .untilAsserted(() -> assertThat(get(prometheusPort, path)).contains("\"result\":[{"));
  }

  private String get(int port, String path) throws IOException, InterruptedException {
    URI uri = URI.create("http://127.0.0.1:" + port + path);
    return http.send(
            HttpRequest.newBuilder(uri).timeout(TestTimeouts.WAIT).build(), BodyHandlers.ofString())
        .body();
  }
}
