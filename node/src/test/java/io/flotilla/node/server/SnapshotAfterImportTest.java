package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.ListShardsRequest;
import io.flotilla.statemachine.bytes.Ascii;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A restart after a large import starts from snapshots instead of replaying the import. */
@Tag("cluster")
final class SnapshotAfterImportTest {
  private static final int LENGTH = 9 << 20;

  @Test
  void allReplicasTakeSnapshot(@TempDir Path directory) throws Exception {
    ByteBuffer file = ByteBuffer.allocate(LENGTH + 26);
    file.put(Ascii.bytes("REDIS0009\0\1k\200")).putInt(LENGTH).put(new byte[LENGTH]).put((byte) -1);
    try (NodesInProcess nodes =
        new NodesInProcess(directory, 3).with("cluster.shards", "1").withStableLeaders()) {
      nodes.startAll();

      EarlierDataTest.restore(nodes, file.array());

      ManagedChannel channel =
          Grpc.newChannelBuilderForAddress(
                  "127.0.0.1", nodes.port("n1", "admin"), InsecureChannelCredentials.create())
              .build();
      try {
        AdminGrpc.AdminBlockingStub admin = AdminGrpc.newBlockingStub(channel);
        await()
            .untilAsserted(() ->
                assertThat(
                        admin
                            .listShards(ListShardsRequest.getDefaultInstance())
                            .getShards(0)
                            .getGroup()
                            .getReplicasList())
                    .hasSize(3)
                    .allMatch(replica -> replica.getSnapshotIndex() > 0));
      } finally {
        channel.shutdownNow();
      }
    }
  }
}
