package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.AdminGrpc.AdminBlockingStub;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.DrainRequest;
import io.flotilla.proto.admin.SetConfigRequest;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.admin.TransferLeaderRequest;
import io.flotilla.statemachine.bytes.Ascii;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The leaders of a real cluster follow {@code flotilla-leader-zone}. */
@Tag("cluster")
final class LeaderZoneClusterTest {
  private static final String SETTING = "flotilla-leader-zone";

  @Test
  void leadersMoveToTheZoneFallBackAndReturn(@TempDir Path directory) throws Exception {
    try (NodesInProcess nodes =
        new NodesInProcess(directory, 3)
            .with("cluster.shards", "2")
            .withStableLeaders()
            .withZones("west", "west", "süd")) {
      nodes.startAll();
      ManagedChannel channel =
          ManagedChannelBuilder.forAddress("127.0.0.1", nodes.port("n3", "admin"))
              .usePlaintext()
              .build();
      try (RespClient client = new RespClient(nodes.port("n2", "client"))) {
        AdminBlockingStub admin = AdminGrpc.newBlockingStub(channel);
        assertThatThrownBy(() -> setZone(admin, "West"))
            .hasMessageContaining("no node is in zone \"West\"; use one of: süd, west");
        assertThat(client.call("CONFIG SET " + SETTING + " east"))
            .contains("ERR CONFIG SET failed", "no node is in zone \"east\"");

        String encoded = Ascii.text("süd".getBytes(StandardCharsets.UTF_8));
        await().until(() -> client.call("CONFIG SET " + SETTING + " " + encoded).equals("OK"));
        assertThat(client.call("CONFIG GET " + SETTING)).contains(encoded);
        awaitLeaders(admin, "n3", "n3");
        assertThat(status(admin).getLeaderZone()).isEqualTo("süd");
        assertThat(status(admin).getWarningsList()).isEmpty();
        assertThatThrownBy(() ->
                admin.transferLeader(
                    TransferLeaderRequest.newBuilder().setShard("0").setToNode("n1").build()))
            .hasMessageContaining("node n1 is outside the leader zone");

        admin.drain(DrainRequest.getDefaultInstance());
        await()
            .untilAsserted(() ->
                assertThat(status(admin).getWarningsList())
                    .containsExactly(
                        "shards 0, 1 are led from outside zone \"süd\" until n3 is undrained"));
        admin.drain(DrainRequest.newBuilder().setUndrain(true).build());
        awaitLeaders(admin, "n3", "n3");

        setZone(admin, "west");
        awaitLeaders(admin, "n1", "n2");
      } finally {
        channel.shutdownNow();
      }
    }
  }

  private static void setZone(AdminBlockingStub admin, String zone) {
    admin.setConfig(SetConfigRequest.newBuilder().setName(SETTING).setValue(zone).build());
  }

  private static ClusterStatus status(AdminBlockingStub admin) {
    return admin.status(StatusRequest.getDefaultInstance());
  }

  private static void awaitLeaders(AdminBlockingStub admin, String... names) {
    await()
        .untilAsserted(() ->
            assertThat(status(admin).getShardsList())
                // A node may win an election before the metadata prefers it.
                .filteredOn(
                    shard -> shard.getGroup().getLeaderId().equals(shard.getPreferredLeaderId()))
                .map(shard -> shard.getGroup().getLeaderName())
                .containsExactlyInAnyOrder(names));
  }
}
