package io.flotilla.node.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.raft.storage.DurableFiles;
import io.flotilla.node.session.RespClient;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.Endpoint;
import io.flotilla.proto.admin.ReplaceNodeRequest;
import io.flotilla.proto.admin.ReshapeRequest;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The only initial member of a cluster that has grown loses its disk. */
@Tag("cluster")
final class LostFounderTest {
  private static final List<String> FOUNDER = List.of("n1");
  private static final List<String> ADDED = List.of("n2", "n3");

  @TempDir Path directory;

  @Test
  void secondClusterStopsAndItsNodeCanBeReplaced() throws Exception {
    try (NodesInProcess nodes = new NodesInProcess(directory, 3).withLongDeadlines()) {
      nodes.start(FOUNDER, FOUNDER);
      await().until(() -> call(nodes, "n1", "SET key kept").equals("OK"));
      growAndStop(nodes);

      // No peer is running, so nothing prevents a second formation.
      DurableFiles.removeTree(nodes.directory("n1"));
      nodes.start(FOUNDER, FOUNDER);
      nodes.start(ADDED, List.of());
      FutureTask<NodeExitCode> exit = new FutureTask<>(nodes.node("n1")::awaitStop);
      Thread.startVirtualThread(exit);
      assertThat(exit.get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS))
          .isEqualTo(NodeExitCode.CORRUPT_STORAGE);
      nodes.stop("n1");
      assertThatThrownBy(() -> nodes.start(FOUNDER, FOUNDER))
          .cause()
          .hasMessageContaining("second cluster");

      // The empty node has no settings that name a member, but learns of one.
      DurableFiles.removeTree(nodes.directory("n1"));
      Future<RunningNode> empty = nodes.startAsync("n1", List.of());
      await()
          .untilAsserted(() ->
              assertThatThrownBy(() -> replace(nodes, "n1"))
                  .hasMessageContaining("flotilla node replace n1 -e 127.0.0.1:"));
      replace(nodes, "n2");
      try (RunningNode replaced = empty.get()) {
        assertThat(replaced.views().get().nodes())
            .containsKey(new NodeId(nodes.node("n2").self().getId()));
        await()
            .until(() ->
                nodes.names().stream()
                    .anyMatch(name -> call(nodes, name, "GET key").equals("\"kept\"")));
      }
    }
  }

  private static void growAndStop(NodesInProcess nodes) throws Exception {
    var starting = ADDED.stream().map(name -> nodes.startAsync(name, List.of())).toList();
    ReshapeRequest.Builder add = ReshapeRequest.newBuilder();
    for (String name : ADDED) {
      add.getAddNodesBuilder()
          .addAdmins(Endpoint.newBuilder().setHost("127.0.0.1").setPort(nodes.port(name, "admin")));
    }
    await()
        .ignoreException(StatusRuntimeException.class)
        .untilAsserted(() -> admin(nodes, "n1", stub -> stub.reshape(add.build())));
    try (RunningNode n2 = starting.get(0).get();
        RunningNode n3 = starting.get(1).get()) {
      await()
          .until(() ->
              requireNonNull(n3.member()).metadata().state().getOperationsList().stream()
                  .anyMatch(each -> each.getState() == Operation.State.STATE_DONE));
      await()
          .untilAsserted(() ->
              assertThat(n2.views().get().shards())
                  .allSatisfy(shard -> assertThat(shard.replicas()).hasSize(3)));
      nodes.stop("n1");
    }
  }

  private static void replace(NodesInProcess nodes, String via) {
    ReplaceNodeRequest request = ReplaceNodeRequest.newBuilder().setOldNode("n1").build();
    admin(nodes, via, stub -> stub.replaceNode(request).forEachRemaining(progress -> {}));
  }

  private static void admin(
      NodesInProcess nodes, String name, Consumer<AdminGrpc.AdminBlockingStub> call) {
    ManagedChannel channel =
        ManagedChannelBuilder.forAddress("127.0.0.1", nodes.port(name, "admin"))
            .usePlaintext()
            .build();
    try {
      call.accept(
          AdminGrpc.newBlockingStub(channel)
              .withDeadlineAfter(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS));
    } finally {
      channel.shutdownNow();
    }
  }

  private static String call(NodesInProcess nodes, String name, String command) {
    try (RespClient client = new RespClient(nodes.port(name, "client"))) {
      return client.call(command);
    }
  }
}
