package io.flotilla.node.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.clocks.ResetClocksRequest;
import io.flotilla.proto.clocks.ShardClock;
import io.flotilla.proto.clocks.ShardClocksGrpc;
import io.flotilla.statemachine.log.LogEntry;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An operator finds a shard that is ahead and resets it. The key c belongs to shard 1. */
@Tag("cluster")
final class ShardClockTest {
  private static final long AHEAD_MILLIS = 7_200_000;

  @Test
  void shardThatIsAheadIsReportedAndStaysResetAfterARestart(@TempDir Path directory)
      throws InterruptedException {
    try (NodesInProcess nodes =
        new NodesInProcess(directory, 2)
            .with("cluster.shards", "3")
            .withStableLeaders()
            .withPlainPorts()) {
      nodes.startAll();
      ManagedChannel channel =
          Grpc.newChannelBuilderForAddress(
                  "127.0.0.1", nodes.port("n1", "admin"), InsecureChannelCredentials.create())
              .build();
      try (RespClient client = new RespClient(nodes.port("n1", "plain"))) {
        client.expect("SET {c}expired v EX 3600", "OK").expect("SET {c}kept v EX 86400", "OK");
        await()
            .ignoreExceptions()
            .until(() ->
                leader(nodes).propose(now -> new LogEntry.Advance(now + AHEAD_MILLIS)).join()
                    != null);
        await()
            .untilAsserted(() ->
                assertThat(status(channel).getProblemsList())
                    .singleElement()
                    .asString()
                    .containsPattern("the clock of shard 1 is \\d+ s ahead"));
        client.expect("EXISTS {c}expired", "0");

        assertThat(reset(channel)).map(ShardClock::getReset).containsExactly(false, true, false);
        await().until(() -> status(channel).getHealth() == Health.HEALTH_OK);
        assertThat(reset(channel)).noneMatch(ShardClock::getReset);
        client.expect("SET {c}token v EXAT " + (System.currentTimeMillis() / 1000 + 3600), "OK");
      } finally {
        channel.shutdownNow();
      }

      nodes.names().forEach(nodes::stop);
      nodes.startAll();
      ShardReplica leader = await().ignoreExceptions().until(() -> leader(nodes), any -> true);
      assertThat(leader.clockAheadMillis()).isLessThan(AHEAD_MILLIS / 2);
      try (RespClient client = new RespClient(nodes.port("n2", "plain"))) {
        client.expect("EXISTS {c}expired", "0").expect("EXISTS {c}kept {c}token", "2");
      }
    }
  }

  private static ShardReplica leader(NodesInProcess nodes) {
    return nodes.names().stream()
        .map(nodes::node)
        .map(node ->
            requireNonNull(
                requireNonNull(node.member())
                    .shards()
                    .shard(node.views().get().shards().get(1).group())))
        .filter(ShardReplica::isLeading)
        .findAny()
        .orElseThrow();
  }

  private static ClusterStatus status(ManagedChannel channel) {
    return AdminGrpc.newBlockingStub(channel).status(StatusRequest.getDefaultInstance());
  }

  private static List<ShardClock> reset(ManagedChannel channel) {
    return await()
        .ignoreExceptions()
        .until(
            () ->
                ShardClocksGrpc.newBlockingStub(channel)
                    .reset(ResetClocksRequest.getDefaultInstance())
                    .getShardsList(),
            shards -> true);
  }
}
