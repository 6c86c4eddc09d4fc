package io.flotilla.node.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.KnownCommits;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.HistoryFile;
import io.flotilla.node.raft.BitFlips;
import io.flotilla.node.raft.storage.GroupDirectories;
import io.flotilla.node.raft.storage.SegmentFile;
import io.flotilla.node.recovery.DirectoryRecovery;
import io.flotilla.node.session.RespClient;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code unsafe-recover} of a node with lagging or damaged replicas. */
@Tag("cluster")
final class DirectoryRecoveryTest {
  /** More metadata entries than the recovered node writes during the test. */
  private static final int LOST_CHANGES = 30;

  @TempDir Path directory;

  @Test
  void shardAheadOfMetadataAppliesLaterSettingsAndLibraries() throws Exception {
    try (NodesInProcess nodes =
        new NodesInProcess(directory, 2).with("cluster.shards", "1").withLongDeadlines()) {
      nodes.startAll();
      nodes.stop("n1");
      Path metadata = metadataDirectory(nodes.directory("n1"));
      copy(metadata, directory.resolve("lagging"));
      nodes.start(List.of("n1"), nodes.names());
      try (RespClient client = new RespClient(nodes.port("n1", "client"))) {
        for (int i = 0; i < LOST_CHANGES; i++) {
          String change = "CONFIG SET set-max-intset-entries " + (100 + i);
          await().until(() -> client.call(change).equals("OK"));
        }
        await().until(() -> loadFunction(client, "lost").equals("\"lib\""));
        // Returns only when n1's replica has applied it, and so the library too.
        await().until(() -> client.call("CONFIG SET set-max-intset-entries 1").equals("OK"));
      }
      nodes.names().forEach(nodes::stop);
      Files.move(metadata, directory.resolve("current"));
      Files.move(directory.resolve("lagging"), metadata);

      String report = recover(nodes);
      recover(nodes); // as after an interruption

      nodes.start(List.of("n1"), nodes.names());
      try (RespClient client = new RespClient(nodes.port("n1", "client"))) {
        assertThat(client.call("CLUSTER INFO"))
            .as("the only surviving node")
            .contains("cluster_state:ok");
        client.expect("CONFIG SET set-max-intset-entries 2", "OK");
        client.expect("SADD two 1 2", "2").expect("OBJECT ENCODING two", "\"intset\"");
        assertThat(loadFunction(client, "new")).isEqualTo("\"lib\"");
        client.expect("FCALL f 1 k", "\"new\"");
      }
      assertThat(report).contains("settings").contains("function libraries");

      nodes.stop("n1");
      nodes.start(List.of("n1"), nodes.names());
      try (RespClient client = new RespClient(nodes.port("n1", "client"))) {
        client.expect("FCALL f 1 k", "\"new\"").expect("FUNCTION FLUSH", "OK");
      }
      assertThat(nodes.halted()).isNull();
    }
  }

  @Test
  void damagedReplicasContinueFromTheirLastIntactEntry() throws Exception {
    try (NodesInProcess nodes =
        new NodesInProcess(directory, 2)
            .with("cluster.shards", "1")
            .withLongDeadlines()
            .withPlainPorts()) {
      nodes.startAll();
      GroupId shard = nodes.node("n1").views().get().shards().getFirst().group();
      try (RespClient client = new RespClient(nodes.port("n1", "plain"))) {
        client.expect("SET a in-snapshot", "OK").expect("GET a", "\"in-snapshot\"");
        requireNonNull(nodes.node("n1").member()).raft().takeSnapshot(shard).join();
        client
            .expect("SET b in-log", "OK")
            .expect("SET c flipped", "OK")
            .expect("SET d later", "OK");
      }
      await()
          .until(
              () -> requireNonNull(HistoryFile.read(nodes.directory("n1"))).getGroupsCount() == 2);
      nodes.names().forEach(nodes::stop);
      Path raft = nodes.directory("n1").resolve("raft");
      GroupDirectories replicas = new GroupDirectories(raft, change -> {});
      for (SegmentFile segment : SegmentFile.list(replicas.of(shard))) {
        if (Files.readString(segment.file(), StandardCharsets.ISO_8859_1).contains("flipped")) {
          BitFlips.flipIn(segment.file(), "flipped");
        }
      }
      replicas.inspect(1 << 20, true, KnownCommits.NONE);
      Path metadata = metadataDirectory(nodes.directory("n1"));
      Files.delete(metadata.resolve("current/raft-meta")); // No start has seen this damage.

      Path quarantined = raft.resolve("quarantine/" + shard);
      assertThat(recover(nodes, false, NodeExitCode.USAGE))
          .contains("shard 0 is damaged", "metadata group is damaged");
      Path aside = Files.move(quarantined, directory.resolve("aside"));
      Files.createDirectory(quarantined);
      assertThat(recover(nodes, true, NodeExitCode.DIRECTORY_UNUSABLE))
          .contains("no complete replica of shard 0");
      Files.move(aside, quarantined, StandardCopyOption.REPLACE_EXISTING);
      recover(nodes);
      Files.createDirectory(quarantined); // as after an interruption
      recover(nodes);

      nodes.start(List.of("n1"), nodes.names());
      try (RespClient client = new RespClient(nodes.port("n1", "plain"))) {
        client.expect("GET a", "\"in-snapshot\"").expect("GET b", "\"in-log\"");
        client.expect("EXISTS c", "0").expect("EXISTS d", "0").expect("SET e new", "OK");
      }
      assertThat(raft.resolve("quarantine")).isEmptyDirectory();
      assertThat(raft.resolve("removed")).isDirectoryRecursivelyContaining("glob:**/snapshot.*");
      assertThat(nodes.halted()).isNull();
    }
  }

  private static String recover(NodesInProcess nodes) {
    return recover(nodes, true, NodeExitCode.STOPPED);
  }

  private static String recover(NodesInProcess nodes, boolean confirmed, NodeExitCode expected) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(bytes, true, StandardCharsets.UTF_8);
    NodeExitCode exit =
        new DirectoryRecovery(nodes.config("n1", nodes.names()), confirmed, out).run(out);
    String report = bytes.toString(StandardCharsets.UTF_8);
    assertThat(exit).as(report).isEqualTo(expected);
    return report;
  }

  private static String loadFunction(RespClient client, String result) {
    client.raw(
        "FUNCTION LOAD REPLACE \"#!lua name=lib\\nredis.register_function('f', function() return '%s' end)\"\r\n"
            .formatted(result));
    return client.reply();
  }

  private static Path metadataDirectory(Path node) throws IOException {
    try (DataDirectory data = DataDirectory.open(node, "n1")) {
      String group = requireNonNull(data.membership()).getMetadataGroupId();
      return data.raft().resolve("groups").resolve(group);
    }
  }

  private static void copy(Path from, Path to) throws IOException {
    try (Stream<Path> files = Files.walk(from)) {
      for (Path file : files.toList()) {
        Files.copy(file, to.resolve(from.relativize(file)));
      }
    }
  }
}
