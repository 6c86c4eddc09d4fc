package io.flotilla.node.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.HistoryFile;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.raft.storage.DurableFiles;
import io.flotilla.node.recovery.DirectoryRecovery;
import io.flotilla.node.replicas.ReplicaRegistry;
import io.flotilla.node.session.RespClient;
import io.flotilla.proto.history.Generation;
import io.flotilla.proto.history.StoredHistory;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Node n2 returns with an earlier copy of its directory, after writes that n3 has missed. */
@Tag("cluster")
final class RolledBackNodeTest {
  /** More entries than the elections of a test append. */
  private static final int WRITES = 20;

  private final Path copy;
  private final NodesInProcess nodes;

  RolledBackNodeTest(@TempDir Path directory) {
    copy = directory.resolve("copy");
    nodes = new NodesInProcess(directory, 3).with("cluster.shards", "1").withLongDeadlines();
  }

  @BeforeEach
  void formCluster() throws InterruptedException {
    nodes.startAll();
    write("before");
  }

  @AfterEach
  void stopCluster() {
    nodes.close();
  }

  @Test
  void copyDoesNotVoteIfAPeerRemembersALaterState() throws Exception {
    nodes.stop("n3");
    copyAndWriteAndRestore();
    nodes.stop("n1");
    start("n1", "n3");
    assertThat(runUntilExit("n2")).isEqualTo(NodeExitCode.CORRUPT_STORAGE);
    await()
        .until(() ->
            Stream.of("n1", "n3")
                .anyMatch(name -> call(name, "GET key").equals("\"acknowledged\"")));
    nodes.stop("n1");
    nodes.stop("n3");
    assertRejected("n2", "rolled back");
  }

  @Test
  void intactNodeKeepsCommittedEntriesThatTheNewLeaderLacks() throws Exception {
    nodes.stop("n3");
    copyAndWriteAndRestore();
    nodes.stop("n1");
    start("n2", "n3");
    history(nodes.directory("n1"))
        .getGroupsMap()
        .forEach((group, known) -> electAfter(ReplicaRegistry.groupId(group), known.getTerm()));

    assertThat(runUntilExit("n1")).isEqualTo(NodeExitCode.CORRUPT_STORAGE);
    assertThat(exitCode(nodes.node("n2"))).isEqualTo(NodeExitCode.CORRUPT_STORAGE);
    nodes.names().forEach(nodes::stop);
    assertRejected("n1", "committed");

    var out = new PrintStream(OutputStream.nullOutputStream(), true, StandardCharsets.UTF_8);
    assertThat(new DirectoryRecovery(nodes.config("n1", nodes.names()), true, out).run(out))
        .isEqualTo(NodeExitCode.STOPPED);
    start("n1");
    assertThat(call("n1", "GET key")).isEqualTo("\"acknowledged\"");
  }

  private void copyAndWriteAndRestore() throws Exception {
    nodes.stop("n2");
    Path data = nodes.directory("n2");
    try (Stream<Path> files = Files.walk(data)) {
      for (Path file : files.toList()) {
        Files.copy(file, copy.resolve(data.relativize(file)));
      }
    }
    start("n2");
    for (int i = 0; i < WRITES; i++) {
      write("acknowledged");
    }
    String id = nodes.node("n2").self().getId();
    long copied = history(copy).getRunsList().getLast().getRun();
    await()
        .until(() ->
            history(nodes.directory("n1"))
                    .getPeersOrDefault(id, Generation.getDefaultInstance())
                    .getRun()
                > copied);
    nodes.stop("n2");
    DurableFiles.removeTree(data);
    Files.move(copy, data);
  }

  private static StoredHistory history(Path data) throws IOException {
    return requireNonNull(HistoryFile.read(data));
  }

  /** Gives n3 an entry of a later term, so that n1 cannot win an election. */
  private void electAfter(GroupId group, long term) {
    await()
        .until(() -> {
          for (String name : List.of("n2", "n3")) {
            GroupStatus status = requireNonNull(raft(name).status(group));
            if (status.role() == GroupStatus.Role.LEADER && status.term() <= term) {
              var unused = raft(name).stepDown(group);
            }
          }
          return requireNonNull(raft("n3").status(group)).applied().term() > term;
        });
  }

  private RaftHost raft(String name) {
    return requireNonNull(nodes.node(name).member()).raft();
  }

  /** On a slow host, the handshake that stops a node may come after its startup. */
  private NodeExitCode runUntilExit(String name) throws Exception {
    try (RunningNode node = nodes.startAsync(name, nodes.names()).get()) {
      return exitCode(node);
    } catch (ExecutionException e) {
      return ((StartupException) requireNonNull(e.getCause())).exitCode();
    }
  }

  private void assertRejected(String name, String reason) {
    assertThatThrownBy(() -> nodes.startAsync(name, nodes.names()).get().close())
        .cause()
        .hasMessageContaining(reason)
        .isInstanceOfSatisfying(
            StartupException.class,
            e -> assertThat(e.exitCode()).isEqualTo(NodeExitCode.CORRUPT_STORAGE));
  }

  private static NodeExitCode exitCode(RunningNode node) throws Exception {
    FutureTask<NodeExitCode> exit = new FutureTask<>(node::awaitStop);
    Thread.startVirtualThread(exit);
    return exit.get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
  }

  private void start(String... names) throws InterruptedException {
    nodes.start(List.of(names), nodes.names());
  }

  private void write(String value) {
    await()
        .until(() ->
            nodes.names().stream()
                .filter(nodes::runs)
                .anyMatch(name -> call(name, "SET key " + value).equals("OK")));
  }

  private String call(String name, String command) {
    try (RespClient client = new RespClient(nodes.port(name, "client"))) {
      return client.call(command);
    }
  }
}
