package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.Endpoint;
import io.flotilla.proto.admin.ReplaceNodeProgress;
import io.flotilla.proto.admin.ReplaceNodeRequest;
import io.flotilla.proto.admin.ReplaceNodeState;
import io.flotilla.statemachine.ids.NodeId;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the admin call that replaces a node, on full nodes with their Raft groups. */
@Tag("cluster")
final class ReplacedNodeTest {
  @TempDir Path directory;

  /**
   * Regression test: Raft refuses to swap one of two voters in a single step, and the replacement
   * retried for a minute.
   */
  @Test
  void replacesLiveNodeWhenShardsHaveTwoReplicas() throws Exception {
    try (NodesInProcess nodes =
        new NodesInProcess(directory, 3)
            .with("cluster.shards", "3")
            .with("cluster.replicas", "2")) {
      nodes.startAll();
      NodeId old = new NodeId(nodes.node("n2").self().getId());
      nodes.add("n4");
      Future<RunningNode> fresh = nodes.startAsync("n4", List.of());

      List<ReplaceNodeProgress> progress = replace(nodes);
      assertThat(progress.getLast().getState()).isEqualTo(ReplaceNodeState.REPLACE_NODE_STATE_DONE);
      NodeId id = new NodeId(progress.getLast().getNewNodeId());
      try (RunningNode joined = fresh.get()) {
        List<Shard> shards = joined.views().get().shards();
        assertThat(shards)
            .hasSize(3)
            .allSatisfy(s -> assertThat(s.replicas()).hasSize(2).doesNotContain(old));
        assertThat(shards).filteredOn(s -> s.replicas().contains(id)).hasSize(2);
      }
    }
  }

  private static List<ReplaceNodeProgress> replace(NodesInProcess nodes) throws Exception {
    ManagedChannel channel =
        ManagedChannelBuilder.forAddress("127.0.0.1", nodes.port("n1", "admin"))
            .usePlaintext()
            .build();
    try {
      List<ReplaceNodeProgress> progress = new ArrayList<>();
      AdminGrpc.newBlockingStub(channel)
          .withDeadlineAfter(2, TimeUnit.MINUTES)
          .replaceNode(
              ReplaceNodeRequest.newBuilder()
                  .setOldNode("n2")
                  .setNewAdmin(
                      Endpoint.newBuilder().setHost("127.0.0.1").setPort(nodes.port("n4", "admin")))
                  .build())
          .forEachRemaining(progress::add);
      return progress;
    } finally {
      channel.shutdownNow();
    }
  }
}
