package io.flotilla.chaos.nemesis;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.flotilla.chaos.check.OverloadTargets;
import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.cluster.Terms;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.load.ConnectionStorm;
import io.flotilla.chaos.load.Probe;
import io.flotilla.chaos.nemesis.Fault.Injected;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.chaos.workload.RawClient;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.ShardStatus;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import javax.net.ssl.SSLSocketFactory;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/** Many clients connect to a shard's leader at once, while probes measure how it serves others. */
final class ReconnectStorms {
  private static final int CLIENTS = 2000;
  private static final Duration LIMIT = Duration.ofSeconds(60);

  /** Far above the target, so that the report shows by how much it was missed. */
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(30);

  private ReconnectStorms() {}

  static Injected withoutTls(NemesisContext context, Random random) {
    return inject(context, random, null);
  }

  static Injected withTls(NemesisContext context, Random random) {
    return inject(context, random, context.processes().newTlsFactory());
  }

  private static Injected inject(
      NemesisContext context, Random random, @Nullable SSLSocketFactory tls) {
    Cluster cluster = context.cluster();
    ClusterStatus before =
        Awaitility.await("a shard has its preferred leader")
            .atMost(Cluster.HEALTH_TIMEOUT)
            .until(cluster::awaitHealthy, status -> !stableShards(status).isEmpty());
    List<ShardStatus> shards = stableShards(before);
    ShardStatus shard = shards.get(random.nextInt(1 << 16) % shards.size());
    int node = Cluster.numberOf(shard.getGroup().getLeaderName());
    InetSocketAddress http = context.processes().http(node);
    try (RawClient client = context.workloadClientOf(node, PROBE_TIMEOUT);
        ConnectionStorm storm = new ConnectionStorm(context.workloadAddresses().get(node), tls)) {
      var unusedWrite =
          client.send("SET", ShardKeys.next(shard), "1"); // Establishes the connection.
      var unusedCheck = checkHealth(http); // Loads the node's classes for it.
      Probe<RespValue> writes = new Probe<>("write", () -> write(client, shard));
      Probe<String> health = new Probe<>("health", () -> checkHealth(http));
      long startNanos = System.nanoTime();
      int connected = storm.run(CLIENTS, LIMIT, new Random(random.nextLong()));
      String fault =
          "%d clients connected to %s in %d ms, after %d failed attempts"
              .formatted(
                  connected,
                  Cluster.nameOf(node),
                  Duration.ofNanos(System.nanoTime() - startNanos).toMillis(),
                  storm.failedAttempts());
      return Injected.instant(
          context.report(
              fault,
              OverloadTargets.checkStorm(
                  writes.stop(),
                  health.stop(),
                  Terms.unplannedElections(before, cluster.awaitHealthy()),
                  CLIENTS - connected)));
    }
  }

  /** The shards whose leadership the balancer does not move. */
  private static List<ShardStatus> stableShards(ClusterStatus status) {
    return status.getShardsList().stream()
        .filter(shard -> shard.getSlotsCount() > 0 && Terms.hasPreferredLeader(shard))
        .toList();
  }

  private static Completion<RespValue> write(RawClient client, ShardStatus shard) {
    Completion<RespValue> completion = client.send("SET", ShardKeys.next(shard), "1");
    return completion instanceof Completion.Ok<RespValue> ok
            && ok.result() instanceof RespValue.Failure error
        ? new Completion.Fail<>(error.text())
        : completion;
  }

  /** Uses a new connection each time, like Kubernetes. */
  private static Completion<String> checkHealth(InetSocketAddress http) {
    try (Socket socket = new Socket()) {
      socket.connect(http, Math.toIntExact(PROBE_TIMEOUT.toMillis()));
      socket.setSoTimeout(Math.toIntExact(PROBE_TIMEOUT.toMillis()));
      String request = "GET /health/live HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n";
      socket.getOutputStream().write(request.getBytes(US_ASCII));
      String status =
          new String(socket.getInputStream().readAllBytes(), US_ASCII)
              .lines()
              .findFirst()
              .orElse("");
      return status.startsWith("HTTP/1.1 200")
          ? new Completion.Ok<>(status)
          : new Completion.Fail<>(status);
    } catch (IOException e) {
      return new Completion.Fail<>(e.toString());
    }
  }
}
