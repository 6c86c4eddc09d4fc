package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.Endpoint;
import io.flotilla.proto.admin.FinalizeUpgradeResponse;
import io.flotilla.proto.admin.ReplaceNodeRequest;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.testing.TestTimeouts;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Three nodes of a released version that were killed and never finalized. One lacks acknowledged
 * writes, and one has an uncommitted entry; see record-three-nodes.py.
 */
@Tag("cluster")
final class EarlierClusterTest {
  @TempDir private Path directory = Path.of("");

  @ParameterizedTest
  @CsvSource({"1, none", "1, n1", "1, n2", "1, n3", "5, none", "5, n1", "5, n2", "5, n3"})
  @Timeout(value = 3, unit = TimeUnit.MINUTES)
  void opensWholeAfterFinalizationEvenWithALostNode(int level, String lost) throws Exception {
    EarlierDataTest.unpack("three-nodes-of-level-" + level + ".zip", directory);
    try (NodesInProcess nodes = new NodesInProcess(directory, 3)) {
      List<String> survivors = nodes.names().stream().filter(name -> !name.equals(lost)).toList();
      nodes.start(survivors, nodes.names());
      if (nodes.names().contains(lost)) {
        Files.move(nodes.directory(lost), directory.resolve("lost"));
        replace(nodes, lost, survivors.getFirst());
      }

      FinalizeUpgradeResponse upgrade =
          await()
              .ignoreExceptions()
              .until(() -> EarlierDataTest.finalizeUpgrade(nodes), any -> true);
      assertThat(upgrade.getFeatureLevel()).isEqualTo(FeatureLevel.NEWEST);
      nodes.names().forEach(nodes::stop);
      nodes.start(nodes.names(), nodes.names());

      List<String> lines = Files.readAllLines(directory.resolve("answers.txt"));
      for (String name : nodes.names()) {
        await(name).untilAsserted(() -> assertReplies(nodes, name, lines));
      }
      await("one outcome of the uncommitted entry")
          .until(() ->
              nodes.names().stream()
                      .map(name -> read(nodes, name, "GET uncommitted"))
                      .distinct()
                      .count()
                  == 1);
      assertThat(nodes.halted()).isNull();
    }
  }

  private static void replace(NodesInProcess nodes, String lost, String via) throws Exception {
    Future<RunningNode> empty = nodes.startAsync(lost, List.of());
    ReplaceNodeRequest request =
        ReplaceNodeRequest.newBuilder()
            .setOldNode(lost)
            .setNewAdmin(
                Endpoint.newBuilder().setHost("127.0.0.1").setPort(nodes.port(lost, "admin")))
            .build();
    ManagedChannel channel =
        ManagedChannelBuilder.forAddress("127.0.0.1", nodes.port(via, "admin"))
            .usePlaintext()
            .build();
    try {
      await("the replacement")
          .ignoreExceptions()
          .untilAsserted(() ->
              AdminGrpc.newBlockingStub(channel)
                  .withDeadlineAfter(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS)
                  .replaceNode(request)
                  .forEachRemaining(progress -> {}));
    } finally {
      channel.shutdownNow();
    }
    empty.get().close();
    nodes.start(List.of(lost), List.of());
  }

  private static void assertReplies(NodesInProcess nodes, String name, List<String> lines) {
    for (int i = 0; i < lines.size(); i += 2) {
      assertThat(read(nodes, name, lines.get(i))).isEqualTo(lines.get(i + 1).strip());
    }
  }

  /** Reads the node's own replica. */
  private static String read(NodesInProcess nodes, String name, String command) {
    try (RespClient client = new RespClient(nodes.port(name, "client"))) {
      return client.expect("READONLY", "OK").call(command);
    }
  }
}
