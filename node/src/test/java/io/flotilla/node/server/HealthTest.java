package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.timing.Activity;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Load balancers and orchestrators see a node only through these three HTTP paths. A node that
 * reports ready but cannot serve still receives clients, and restarting a node because it is
 * partitioned makes the next failure worse.
 */
@Tag("cluster")
final class HealthTest {

  @TempDir Path directory;
  private final HttpClient http = HttpClient.newHttpClient();
  private NodesInProcess nodes;

  @BeforeEach
  void createNodes() {
    nodes = new NodesInProcess(directory, 3);
  }

  @AfterEach
  void stop() {
    assertThat(nodes.halted()).isNull();
    nodes.close();
    http.close();
  }

  private HttpResponse<String> send(String method, String node, String path)
      throws IOException, InterruptedException {
    URI uri = URI.create("http://127.0.0.1:" + nodes.port(node, "http") + path);
    HttpRequest request =
        HttpRequest.newBuilder(uri)
            .timeout(TestTimeouts.WAIT)
            .method(method, HttpRequest.BodyPublishers.noBody())
            .build();
    return http.send(request, BodyHandlers.ofString());
  }

  /**
   * Returns the status and body of a GET, such as "200 ready", or a description of the connection
   * failure.
   */
  private String get(String node, String path) throws InterruptedException {
    try {
      HttpResponse<String> response = send("GET", node, path);
      return response.statusCode() + " " + response.body().strip();
    } catch (ConnectException e) {
      return "not listening";
    } catch (IOException e) {
      return "no response: " + e;
    }
  }

  private void awaitReadiness(String node, String pattern) {
    await(node + " reports " + pattern)
        .untilAsserted(() -> assertThat(get(node, "/health/ready")).matches(pattern));
  }

  /** Regardless of readiness, the node is live and serves metrics. */
  private void assertLiveWithMetrics(String node) throws InterruptedException {
    assertThat(get(node, "/health/live")).isEqualTo("200 alive");
    assertThat(get(node, "/metrics"))
        .startsWith("200 ")
        .contains("# TYPE ")
        .contains("flotilla_client_connections ");
  }

  @Test
  void partitionedNodeIsNotReadyUntilHealed() throws Exception {
    try (NodeFirewall firewall = new NodeFirewall(nodes)) {
      nodes.startAll();
      for (String node : nodes.names()) {
        awaitReadiness(node, "200 ready");
      }
      Activity activity = Objects.requireNonNull(nodes.node("n3").member()).shards().activity();
      await("n3 is idle").until(activity::isIdle);
      firewall.isolate("n3");
      awaitReadiness("n3", "503 no leader for shard \\d+ \\(for \\d+ s\\).*");
      assertThat(activity.isIdle()).isFalse();
      assertLiveWithMetrics("n3");
      awaitReadiness("n1", "200 ready");
      awaitReadiness("n2", "200 ready");
      firewall.heal();
      awaitReadiness("n3", "200 ready");
    }
  }

  @Test
  void restartedNodeIsReadyOnlyOnceEveryRunningVoterReachesIt() throws Exception {
    try (NodeFirewall firewall = new NodeFirewall(nodes)) {
      nodes.with("cluster.shards", "1").startAll();
      for (String node : nodes.names()) {
        awaitReadiness(node, "200 ready");
      }
      nodes.stop("n3");
      firewall.rejectPeerConnections("n2", "n3");
      nodes.start(List.of("n3"), nodes.names());
      awaitReadiness("n3", "503 is waiting for links to and from n2");
      awaitReadiness("n2", "200 ready");
      firewall.heal();
      awaitReadiness("n3", "200 ready");
    }
  }

  @Test
  void restartedNodeAwaitsDeadVoterWhileAnotherNodeAcceptsClients() throws Exception {
    nodes.with("cluster.shards", "1").startAll();
    awaitReadiness("n1", "200 ready");
    nodes.stop("n3");
    nodes.stop("n2");
    nodes.start(List.of("n2"), nodes.names());
    await()
        .during(Duration.ofSeconds(5)) // longer than the wait for the reports about n3
        .until(() -> get("n2", "/health/ready"), "503 is waiting for links to and from n3"::equals);
    awaitReadiness("n1", "200 ready");
    int unused = nodes.node("n1").drain(false);
    awaitReadiness("n2", "200 ready");
  }

  @Test
  void nodeStartedWithoutQuorumServesButIsNotReady() throws Exception {
    nodes.startAll();
    RaftHost raft = Objects.requireNonNull(nodes.node("n1").member()).raft();
    for (GroupId group : raft.groups()) { // otherwise it cannot learn its cluster without a leader
      raft.takeSnapshot(group).get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
    }
    nodes.names().forEach(nodes::stop);
    nodes.start(List.of("n1"), nodes.names()); // stops waiting and serves from its local state
    awaitReadiness("n1", "503 no leader for shard \\d+ .*");
    assertLiveWithMetrics("n1");
    nodes.start(List.of("n2"), nodes.names());
    awaitReadiness("n1", "200 ready");
    awaitReadiness("n2", "200 ready");
  }

  @Test
  void drainedNodeIsNotReadyUntilUndrained() throws Exception {
    nodes.startAll();
    awaitReadiness("n2", "200 ready");
    int transferred = nodes.node("n2").drain(false);
    assertThat(transferred).isNotNegative();
    assertThat(get("n2", "/health/ready"))
        .isEqualTo("503 is drained: it has transferred its leaderships");
    assertLiveWithMetrics("n2");
    assertThat(nodes.node("n2").drain(true)).isZero();
    awaitReadiness("n2", "200 ready");
  }

  @Test
  void nodeAwaitingPeersIsNotReadyAndValidatesPathsAndMethods() throws Exception {
    Future<RunningNode> first = nodes.startAsync("n1", nodes.names());
    awaitReadiness("n1", "503 \\S.*");
    assertLiveWithMetrics("n1");
    assertThat(get("n1", "/")).startsWith("200 <!doctype html>");
    assertThat(get("n1", "/unknown")).startsWith("404 ");
    assertThat(send("HEAD", "n1", "/health/live").statusCode()).isEqualTo(200);
    HttpResponse<String> head = send("HEAD", "n1", "/health/ready");
    assertThat(head.statusCode()).isEqualTo(503);
    assertThat(head.body()).isEmpty();
    for (String path : List.of("/metrics", "/health/live", "/health/ready")) {
      assertThat(send("POST", "n1", path).statusCode()).as(path).isEqualTo(405);
    }
    nodes.start(List.of("n2", "n3"), nodes.names());
    try (RunningNode n1 = first.get()) {
      awaitReadiness("n1", "200 ready");
      assertThat(n1.notReadyReason()).isEmpty();
    }
  }
}
