package io.flotilla.node.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.raft.BitFlips;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.node.raft.storage.DurableFiles;
import io.flotilla.node.raft.storage.GroupDirectory;
import io.flotilla.proto.identity.Membership;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A node starts with a damaged replica, which does not vote until it has been rebuilt. */
@Tag("cluster")
final class DamagedReplicaTest extends DamageFixture {
  private GroupId shard(int number) {
    return nodes.node("n1").views().get().shards().get(number).group();
  }

  private GroupDirectory directory(String node, GroupId group) {
    return new GroupDirectory(group, nodes.directory(node).resolve("raft/groups"));
  }

  private void damage(String node, GroupId group) throws IOException {
    BitFlips.flip(directory(node, group).marker().file(), 100);
  }

  private GroupStatus status(String node, GroupId group) {
    return Objects.requireNonNull(raft(node).status(group));
  }

  @Test
  void clusterRestartsWithDifferentDamagedReplicaOnEveryNode() throws Exception {
    Map<String, GroupId> damaged =
        Map.of("n1", shard(0), "n2", shard(1), "n3", member("n1").metadata().id());
    nodes.names().forEach(nodes::stop);
    for (Map.Entry<String, GroupId> each : damaged.entrySet()) {
      damage(each.getKey(), each.getValue());
    }

    start("n1", "n2", "n3");

    for (String node : nodes.names()) {
      assertIntact(node);
      assertThat(nodes.directory(node).resolve("raft/quarantine")).isEmptyDirectory();
    }
  }

  @Test
  void replicasWhoseDirectoriesWereEmptiedOrDeletedAreRebuilt() throws Exception {
    Path emptied = directory("n2", shard(0)).root();
    verify(); // Every replica has applied entries.
    nodes.stop("n2");
    DurableFiles.removeTree(emptied);
    Files.createDirectory(emptied);
    DurableFiles.removeTree(directory("n2", shard(1)).root());

    start("n2");

    assertThat(raft("n2").quarantine().added()).isEqualTo(2);
    assertIntact("n2");
  }

  @Test
  void metadataFromBeforeTheFenceDoesNotReplaceKnownNodes() throws Exception {
    GroupId metadata = member("n2").metadata().id();
    raft("n2").takeSnapshot(metadata).join();
    verify(); // Appends entries, which n2 cannot apply again without a leader.
    LogPosition fence = status("n2", metadata).applied();
    nodes.names().forEach(nodes::stop);
    directory("n2", metadata).rejoinFence().write(fence);
    try (DataDirectory data = DataDirectory.open(nodes.directory("n2"), "n2")) {
      Membership.Builder known = Objects.requireNonNull(data.membership()).toBuilder();
      known.addKnownNodes(
          known.getKnownNodes(2).toBuilder().setId("4".repeat(40)).setName("added-later"));
      known.getKnownNodesBuilderList().stream()
          .filter(node -> node.getName().equals("n2"))
          .forEach(node -> node.getPeerBuilder().setHost("localhost"));
      data.saveKnownNodes(known.getKnownNodesList());
    }

    Future<RunningNode> started = nodes.startAsync("n2", nodes.names());
    Path identity = nodes.directory("n2").resolve("node.identity");
    String stored =
        await("n2 stores its own address")
            .until(
                () -> Files.readString(identity, ISO_8859_1), text -> !text.contains("localhost"));
    start("n1");
    RunningNode n2 = started.get();
    try {
      assertThat(stored).contains("added-later");
      await("current metadata replaces the list")
          .until(() -> !Files.readString(identity, ISO_8859_1).contains("added-later"));
    } finally {
      n2.close();
    }
  }

  @Test
  void damagedReplicaDoesNotHelpToElectVoterThatLacksItsWrites() throws Exception {
    GroupId damaged = shard(0);
    GroupId intact = shard(1);
    nodes.stop("n3");
    write("n1", 20);
    nodes.stop("n1");
    nodes.stop("n2");
    damage("n2", damaged);

    start("n2", "n3"); // n3 campaigns in both shards while it waits for their leaders.
    nodes.stop("n2");
    start("n2");

    await().until(() -> status("n2", intact).leader() != null);
    assertThat(status("n3", damaged).leader()).isNull();
    assertThat(status("n2", damaged).term()).isZero();
    // A status omits a node that does not respond in time.
    assertThat(await().until(() -> problems("n3"), all -> !all.contains("node n2 is unreachable")))
        .filteredOn(problem -> problem.contains("damaged"))
        .singleElement()
        .asString()
        .startsWith("node n2 has a damaged replica of shard 0");

    start("n1");
    assertIntact("n2");
  }
}
