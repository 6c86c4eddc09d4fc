package io.flotilla.chaos.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.Launcher;
import io.flotilla.testing.launch.Listener;
import io.flotilla.testing.launch.NodeByNodeCluster;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Node processes, numbered from 1, with a zone each and an admin token. */
final class ZonedCluster implements AutoCloseable {
  static final String TOKEN = "the-admin-token";

  private final NodeByNodeCluster cluster;
  private final List<String> zones;

  /** Starts one node per element of {@code zones}, without waiting for them. */
  ZonedCluster(Path directory, int shards, String... zones) throws IOException {
    this.zones = List.of(zones);
    Path token = Files.writeString(directory.resolve("token"), TOKEN);
    cluster = new NodeByNodeCluster(directory, zones.length);
    cluster.setShards(shards);
    cluster.setPlainPorts(true);
    cluster.setTimeout(TestTimeouts.WAIT.plusSeconds(3L * shards));
    cluster.set(Map.of("admin.token-file", "'" + token.toAbsolutePath() + "'"));
    IntStream.rangeClosed(1, zones.length).forEach(this::start);
  }

  int port(int node, Listener listener) {
    return cluster.port(node - 1, listener);
  }

  String consoleUrl(int node) {
    return "http://" + cluster.address(node - 1, Listener.HTTP) + "/";
  }

  void start(int node) {
    cluster.node(node - 1).start(Map.of("FLOTILLA_SET_NODE_ZONE", zones.get(node - 1)));
  }

  /** Sends SIGKILL, and waits until the process has exited. */
  void kill(int node) {
    cluster.node(node - 1).kill();
  }

  Duration cpuTime(int node) {
    return cluster.node(node - 1).process().info().totalCpuDuration().orElseThrow();
  }

  /** Runs the CLI against node 1. */
  Launcher.Result flotilla(String... arguments) {
    List<String> all = new ArrayList<>(List.of(arguments));
    all.addAll(List.of("--endpoint", cluster.address(0, Listener.ADMIN), "--token", TOKEN));
    return cluster.run(all.toArray(String[]::new));
  }

  /** Like {@link #flotilla}, for a command that must succeed. */
  void run(String... arguments) {
    Launcher.Result result = flotilla(arguments);
    assertThat(result.exitCode()).as(result.output()).isZero();
  }

  JsonNode status() {
    return JsonMapper.shared().readTree(flotilla("status", "--output", "json").output());
  }

  /** Asks the last node, so that the console of node 1 stays unused. */
  void awaitHealthy() {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(consoleUrl(zones.size()) + "console/state"))
            .header("Authorization", "Bearer " + TOKEN)
            .timeout(TestTimeouts.WAIT)
            .build();
    try (HttpClient http = HttpClient.newHttpClient()) {
      cluster.await(
          "the cluster is healthy",
          () ->
              http.sendAsync(request, BodyHandlers.ofString())
                  .handle((state, failure) -> state != null && isHealthy(state))
                  .join());
    }
  }

  private static boolean isHealthy(HttpResponse<String> state) {
    return state.statusCode() == 200
        && "ok"
            .equals(JsonMapper.shared().readTree(state.body()).at("/status/health").asString(""));
  }

  @Override
  public void close() {
    cluster.close();
  }
}
