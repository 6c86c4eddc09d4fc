package io.flotilla.node.replicas;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.UnusableDirectoryException;
import io.flotilla.node.raft.JournalMachine;
import io.flotilla.node.raft.Peer;
import io.flotilla.node.raft.RaftCluster;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.raft.RaftHostOptions;
import io.flotilla.node.raft.RaftSettings;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.proto.identity.HeldGroup;
import io.flotilla.proto.identity.Membership;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestPorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests how a node handles the groups recorded in its data directory: it creates only replicas that
 * cannot have voted, and never recreates one that may have.
 */
@Tag("slow")
class ReplicaRegistryTest {
  private static final GroupId METADATA = new GroupId(new UUID(1, 1));
  private static final GroupId SHARD = new GroupId(new UUID(1, 2));

  @TempDir Path dir;
  private DataDirectory directory;
  private RaftHost raft;
  private Peer self;

  @BeforeEach
  void open() throws IOException {
    directory = DataDirectory.open(dir, "n1");
    directory.join("c".repeat(40), METADATA.toString(), List.of(), 1, false);
    self = new Peer(directory.nodeId(), "127.0.0.1", TestPorts.one());
    start();
  }

  private void start() throws IOException {
    raft = host(self, directory.raft());
  }

  private static RaftHost host(Peer peer, Path raftDir) throws IOException {
    return RaftHost.open(
        RaftHostOptions.of(
            peer.node(),
            peer.host(),
            peer.port(),
            raftDir,
            RaftCluster.quick().withTransport(RaftSettings.Transport.GRPC),
            null),
        (group, log, loop) -> new JournalMachine(log, loop),
        (reason, cause) -> {
          throw new AssertionError(reason, cause);
        });
  }

  @AfterEach
  void close() throws IOException {
    raft.close();
    directory.close();
  }

  private Membership membership() {
    return Objects.requireNonNull(directory.membership());
  }

  @Test
  void joiningGroupOpensEmptyAndReopensAfterRestart() throws Exception {
    ReplicaRegistry groups = new ReplicaRegistry(directory, raft);
    groups.open(membership(), plan -> {});
    assertThat(raft.groups()).containsExactly(METADATA);
    assertThat(directory.groups()).containsEntry(METADATA, HeldGroup.State.STATE_CREATING);
    groups.join(SHARD);
    groups.join(SHARD);
    groups.markCounted();
    assertThat(directory.groups())
        .as("not counted as a member yet")
        .containsEntry(SHARD, HeldGroup.State.STATE_CREATING);

    raft.close();
    start();
    new ReplicaRegistry(directory, raft).open(membership(), plan -> {});
    assertThat(raft.groups()).containsExactlyInAnyOrder(METADATA, SHARD);
  }

  @Test
  void replicaShutDownAsNonMemberCanRejoin(@TempDir Path leaderDir) throws Exception {
    Peer other = new Peer(new NodeId("d".repeat(40)), "127.0.0.1", TestPorts.one());
    try (RaftHost leader = host(other, leaderDir)) {
      leader.createGroup(SHARD, List.of(other), List.of()).join();
      await().until(Objects.requireNonNull(leader.log(SHARD))::isLeaderReady);
    }
    // The restart appends a configuration entry that is newer than this node's empty log.
    try (RaftHost leader = host(other, leaderDir)) {
      await().until(Objects.requireNonNull(leader.log(SHARD))::isLeaderReady);
      // As after a removal that this node has missed.
      raft.createGroup(SHARD, List.of(self, other), List.of()).join();
      directory.mark(SHARD, HeldGroup.State.STATE_HELD);
      await("the replica shuts down").until(() -> raft.status(SHARD) == null);

      ReplicaRegistry groups = new ReplicaRegistry(directory, raft);
      await("the leader adds the replica")
          .ignoreExceptionsInstanceOf(CompletionException.class)
          .until(() -> {
            // In this order, or the replica may campaign and shut down again.
            CompletableFuture<Void> added = leader.addMembers(SHARD, List.of(self), List.of());
            groups.join(SHARD);
            added.join();
            return true;
          });
      assertThat(Objects.requireNonNull(leader.log(SHARD)).voters().current())
          .containsExactlyInAnyOrder(self.node(), other.node());
    }
  }

  @Test
  void concurrentCallsOpenReplicaOnce() throws Exception {
    ReplicaRegistry groups = new ReplicaRegistry(directory, raft);
    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      Callable<Boolean> join =
          () -> {
            groups.join(SHARD);
            return raft.status(SHARD) != null;
          };
      for (Future<Boolean> opened : threads.invokeAll(Collections.nCopies(8, join))) {
        assertThat(opened.get()).isTrue();
      }
    }
  }

  @Test
  void lostReplicaThatMayHaveVotedIsNotRecreated() throws Exception {
    directory.mark(METADATA, HeldGroup.State.STATE_HELD);
    ReplicaRegistry groups = new ReplicaRegistry(directory, raft);
    assertThatThrownBy(() -> groups.open(membership(), plan -> {}))
        .isInstanceOf(UnusableDirectoryException.class)
        .hasMessageContaining("is missing")
        .hasMessageContaining("flotilla node replace");
    assertThatThrownBy(() -> groups.join(METADATA))
        .isInstanceOfSatisfying(
            AdminException.class, e -> assertThat(e.reason()).isEqualTo("lost-replica"));
    assertThat(raft.groups()).isEmpty();
  }

  @Test
  void unrecordedReplicaIsRejected() throws Exception {
    raft.createGroup(SHARD, List.of(self), List.of()).join();
    assertThatThrownBy(() -> new ReplicaRegistry(directory, raft).open(membership(), plan -> {}))
        .isInstanceOf(UnusableDirectoryException.class)
        .hasMessageContaining("not assigned to this node");
  }

  @Test
  void countedReplicaIsHeldAndLeavesOnlyAfterRemoval() throws Exception {
    ReplicaRegistry groups = new ReplicaRegistry(directory, raft);
    groups.open(membership(), plan -> {});
    raft.createGroup(SHARD, List.of(self), List.of()).join();
    directory.mark(SHARD, HeldGroup.State.STATE_CREATING);
    groups.markCounted();
    assertThat(directory.groups()).containsEntry(SHARD, HeldGroup.State.STATE_HELD);
    assertThatThrownBy(() -> groups.leave(SHARD))
        .isInstanceOfSatisfying(
            AdminException.class, e -> assertThat(e.reason()).isEqualTo("still-member"));

    // The empty metadata replica is not a member.
    groups.leave(METADATA);
    assertThat(raft.groups()).containsExactly(SHARD);
    assertThat(directory.groups()).doesNotContainKey(METADATA);
    groups.leave(METADATA);
  }

  @Test
  void interruptedLeaveCompletesAtNextStart() throws Exception {
    ReplicaRegistry groups = new ReplicaRegistry(directory, raft);
    groups.open(membership(), plan -> {});
    groups.join(SHARD);
    directory.mark(SHARD, HeldGroup.State.STATE_LEAVING);
    groups.open(membership(), plan -> {});
    assertThat(raft.groups()).containsExactly(METADATA);
    assertThat(directory.groups()).doesNotContainKey(SHARD);
    assertThat(Files.exists(directory.raft().resolve("groups").resolve(SHARD.toString())))
        .isFalse();
  }

  @Test
  void failedChangeMapsToAdminErrorKind() {
    assertThatThrownBy(
            () -> ReplicaRegistry.awaitChange(raft.stepDown(SHARD), Duration.ofSeconds(30)))
        .isInstanceOfSatisfying(
            AdminException.class,
            e -> {
              assertThat(e.kind()).isEqualTo(AdminException.Kind.NOT_FOUND);
              assertThat(e.reason()).isEqualTo("no-such-group");
            });
    assertThatThrownBy(
            () -> ReplicaRegistry.awaitChange(new CompletableFuture<Void>(), Duration.ofMillis(1)))
        .isInstanceOfSatisfying(
            AdminException.class,
            e -> assertThat(e.kind()).isEqualTo(AdminException.Kind.UNKNOWN_OUTCOME));
  }
}
