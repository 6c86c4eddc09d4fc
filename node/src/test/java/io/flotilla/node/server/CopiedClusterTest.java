package io.flotilla.node.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.HistoryFile;
import io.flotilla.node.metadata.HostAddresses;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.recovery.CopyDetachment;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.tls.PortTls;
import io.flotilla.proto.history.StoredHistory;
import io.flotilla.proto.identity.HeldGroup;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.testing.TestTimeouts;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A cold copy of a cluster runs on other ports. */
@Tag("cluster")
final class CopiedClusterTest {
  private final Path root;
  private final NodesInProcess original;
  private final NodesInProcess copy;

  CopiedClusterTest(@TempDir Path root) {
    this.root = root;
    original = new NodesInProcess(root.resolve("original"), 3).with("cluster.shards", "1");
    copy = new NodesInProcess(root.resolve("copy"), 3);
  }

  @BeforeEach
  void formCluster() throws InterruptedException {
    original.startAll();
    awaitReply(original, "SET key before", "OK");
  }

  @AfterEach
  void stopClusters() {
    copy.close();
    original.close();
  }

  @Test
  void leftoverNodeIsRefusedWhileTheOriginalServes() throws Exception {
    stopAndCopy();
    copy.startAll();
    awaitReply(copy, "SET key copy", "OK");
    awaitWitness(copy, "n1", "n2");
    awaitWitness(copy, "n1", "n3");
    copy.stop("n2");
    copy.stop("n3");

    original.startAll();
    for (String name : List.of("n2", "n3")) {
      await().until(() -> !original.node(name).peers().copyGuard().refusedCopies().isEmpty());
    }
    awaitReply(original, "GET key", "\"before\"");
    awaitReply(original, "SET key after", "OK");
    awaitWitness(original, "n2", "n1");
    assertCallRefused("another copy");
  }

  @Test
  void detachedCopyIsASeparateCluster() throws Exception {
    LiveMigration.Builder migration =
        LiveMigration.newBuilder()
            .setRevision(1)
            .setId("m")
            .setRun(1)
            .setDatabases(1)
            .setState(LiveMigration.State.STATE_COPYING);
    member(original)
        .client()
        .change(
            MetadataEntry.newBuilder().setPutLiveMigration(migration).build(), TestTimeouts.WAIT)
        .get();
    assertThat(detach(original, "n1")).contains("another process uses it");
    stopAndCopy();
    assertThat(detach(original, "n1")).contains("--same-addresses");
    copy.names().forEach(name -> assertThat(detach(copy, name)).contains("now belongs"));
    revertToFirstStep("n2");
    assertThatThrownBy(() -> copy.startAsync("n2", copy.names()).get().close())
        .hasMessageContaining("partly detached");
    assertThat(detach(copy, "n2")).contains("already belongs");

    original.startAll();
    copy.start(List.of("n1", "n2"), copy.names());
    awaitReply(copy, "GET key", "\"before\"");
    awaitReply(copy, "SET key copy", "OK");
    assertThat(clientPorts()).doesNotContain(original.port("n3", "client"));
    assertCallRefused("belongs to cluster");

    copy.start(List.of("n3"), copy.names());
    await()
        .until(() ->
            requireNonNull(copy.node("n1").membership()).getDetached().getOriginalNodesCount()
                == 0);
    assertThat(clientPorts()).contains(copy.port("n3", "client"));
    awaitReply(original, "GET key", "\"before\"");
    assertThat(member(original).metadata().state().getLiveMigration()).isEqualTo(migration.build());
  }

  /** Leaves the files as after a crash that followed the command's first write. */
  private void revertToFirstStep(String name) throws IOException {
    HistoryFile.write(copy.directory(name), history(original, name));
    try (DataDirectory directory = DataDirectory.open(copy.directory(name), name)) {
      directory.updateMembership(
          next -> next.setDetached(directory.detached().toBuilder().setIncomplete(true)));
    }
  }

  private void assertCallRefused(String reason) {
    try (ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
        GrpcNodeClient client =
            new GrpcNodeClient(
                () -> null,
                executor,
                PortTls.PLAIN,
                copy.node("n1").peers().copyGuard()::self,
                new HostAddresses())) {
      for (String name : List.of("n1", "n2")) {
        var admin = new ClusterView.Endpoint("127.0.0.1", original.port(name, "admin"));
        assertThatThrownBy(
                () -> client.propose(admin, MetadataGroup.BARRIER, TestTimeouts.WAIT).get())
            .hasMessageContaining(reason);
      }
    }
  }

  private List<Integer> clientPorts() {
    return member(copy).metadata().state().getNodesList().stream()
        .map(node -> node.getClient().getPort())
        .toList();
  }

  private void stopAndCopy() throws IOException {
    for (String name : original.names()) {
      await()
          .until(() ->
              requireNonNull(original.node(name).membership()).getGroupsList().stream()
                  .allMatch(group -> group.getState() == HeldGroup.State.STATE_HELD));
    }
    original.names().forEach(original::stop);
    Path from = root.resolve("original");
    try (Stream<Path> files = Files.walk(from)) {
      for (Path file : files.toList()) {
        Files.copy(file, root.resolve("copy").resolve(from.relativize(file)));
      }
    }
  }

  private static String detach(NodesInProcess nodes, String name) {
    var text = new ByteArrayOutputStream();
    var out = new PrintStream(text, true, StandardCharsets.UTF_8);
    new CopyDetachment(nodes.config(name, nodes.names()), "staging", false).run(out, out);
    return text.toString(StandardCharsets.UTF_8);
  }

  private static void awaitWitness(NodesInProcess nodes, String witness, String name) {
    long run = nodes.node(name).peers().copyGuard().self().getRunsList().getLast().getRunId();
    await()
        .until(() ->
            history(nodes, witness).getPeersMap().values().stream()
                .anyMatch(seen -> seen.getRunId() == run));
  }

  private static StoredHistory history(NodesInProcess nodes, String name) throws IOException {
    return requireNonNull(HistoryFile.read(nodes.directory(name)));
  }

  private static ClusterMember member(NodesInProcess nodes) {
    return requireNonNull(nodes.node("n1").member());
  }

  private static void awaitReply(NodesInProcess nodes, String command, String reply) {
    await(command)
        .until(() ->
            nodes.names().stream()
                .filter(nodes::runs)
                .anyMatch(name -> {
                  try (RespClient client = new RespClient(nodes.port(name, "client"))) {
                    return client.call(command).equals(reply);
                  }
                }));
  }
}
