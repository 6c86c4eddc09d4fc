package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A token alone protects a cluster's raft port from outsiders, with either transport. */
@Tag("cluster")
final class ClusterSecretTest {

  @TempDir Path directory;

  private String fileOf(String token) throws IOException {
    return Files.writeString(directory.resolve(token), token).toString();
  }

  /** With two nodes, a write needs both. */
  private static void awaitWrite(NodesInProcess nodes) {
    await()
        .until(() ->
            nodes.names().stream()
                .anyMatch(name -> {
                  try (RespClient client = new RespClient(nodes.port(name, "client"))) {
                    return client.call("SET k v").equals("OK");
                  }
                }));
  }

  @ParameterizedTest
  @ValueSource(strings = {"links", "grpc"})
  void newClusterRequiresTokenAcceptsSecondTokenAndReloadsBoth(String transport) throws Exception {
    try (NodesInProcess nodes =
        new NodesInProcess(directory, 2)
            .with("cluster.shards", "1")
            .with("raft.transport", transport)) {
      nodes
          .with("admin.token-file", fileOf("old"))
          .with("admin.second-token-file", fileOf("new"))
          .startAll();
      awaitWrite(nodes);
      nodes.stop("n2");
      nodes
          .with("admin.token-file", fileOf("new"))
          .with("admin.second-token-file", fileOf("old"))
          .start(List.of("n2"), nodes.names());
      awaitWrite(nodes);
      for (String name : nodes.names()) {
        RunningNode node = nodes.node(name);
        assertThat(node.secret().isRequired()).isTrue();
        assertThat(node.secret().rejections()).isZero();
        assertThat(Objects.requireNonNull(node.membership()).getFeatureLevel())
            .as("persisted for the next startup")
            .isGreaterThanOrEqualTo(2);
      }

      // The restarted n1 accepts only what n2 has reloaded. n2 is the node that keeps running,
      // because gRPC channels use the secret of the node that started last in this process.
      nodes.stop("n1");
      Files.writeString(directory.resolve("old"), "third");
      Files.writeString(directory.resolve("new"), "third");
      await().until(() -> nodes.node("n2").secret().callerOf("Bearer old").isEmpty());
      nodes.start(List.of("n1"), nodes.names());
      awaitWrite(nodes);
      assertThat(nodes.node("n1").secret().rejections()).isZero();
    }
  }
}
