package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.raft.storage.GroupDirectories;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ThreadLocalRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Members are added and removed one at a time, and an existing group is never recreated by mistake.
 */
@Tag("cluster")
class MembershipTest {
  @TempDir Path dir;

  private static GroupId newGroup() {
    return new GroupId(new UUID(1, ThreadLocalRandom.current().nextLong(Long.MAX_VALUE)));
  }

  @Test
  void lostReplicaIsReplacedAndWiped() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      for (int i = 0; i < 10; i++) {
        cluster.write(group, "entry " + i);
      }
      NodeId leader = cluster.leader(group);
      NodeId lost = cluster.others(leader).getFirst();
      NodeId fresh = cluster.addNode();
      RaftHost newHost = cluster.start(fresh);
      assertThat(newHost.groups()).isEmpty();
      newHost.joinEmpty(group).join();

      cluster.retryAtLeader(
          group, host -> host.addMembers(group, List.of(cluster.peer(fresh)), List.of()).join());
      LogPosition added = cluster.write(group, "with four");
      cluster.awaitApplied(fresh, group, added.index());
      assertThat(cluster.journal(fresh, group).entries()).hasSize(11).endsWith("with four");

      List<Peer> four = new ArrayList<>();
      cluster.nodes().forEach(n -> four.add(cluster.peer(n)));
      List<Peer> three = four.stream().filter(p -> !p.node().equals(lost)).toList();
      cluster.retryAtLeader(
          group,
          host ->
              host.changeMembers(
                      group,
                      new RaftHost.Members(four, List.of()),
                      new RaftHost.Members(three, List.of()))
                  .join());
      cluster.host(lost).removeGroup(group, true).join();
      assertThat(cluster.groupDirectory(lost, group)).doesNotExist();
      assertThat(cluster.host(lost).groups()).doesNotContain(group);

      LogPosition end = cluster.write(group, "with three again");
      cluster.awaitApplied(fresh, group, end.index());
      assertThat(cluster.log(fresh, group).voters().current())
          .containsExactlyInAnyOrderElementsOf(three.stream().map(Peer::node).toList());
      for (Peer member : three) {
        await("no link from " + member.node().brief() + " to the former member")
            .until(() -> !cluster.linked(member.node()).contains(lost));
        assertThat(cluster.linked(member.node())).contains(fresh);
      }
      assertThat(cluster.halts()).isEmpty();
    }
  }

  /**
   * When a leader re-adds a member, it sends the snapshot first, and the member responds that it is
   * already past it. The leader then assumed that the member was at the start of the log and resent
   * the snapshot forever. A chaos run hit this after a first attempt to add the member was
   * abandoned too early.
   */
  @Test
  void memberAheadOfSnapshotCanRejoin() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      String filler = "-".repeat(1000);
      NodeId writer = cluster.leader(group);
      for (int i = 0; i < 900; i++) {
        cluster.propose(writer, group, i + filler);
      }
      LogPosition last = cluster.write(group, "last");
      for (NodeId node : cluster.nodes()) {
        cluster.awaitApplied(node, group, last.index());
        cluster.host(node).takeSnapshot(group).join();
        await("a purged log")
            .until(() -> Objects.requireNonNull(cluster.host(node).status(group)).logFirst() > 2);
      }
      List<Peer> three = cluster.nodes().stream().map(cluster::peer).toList();
      NodeId fresh = cluster.addNode();
      cluster.start(fresh).joinEmpty(group).join();
      Peer listener = cluster.peer(fresh);
      RaftHost.Members without = new RaftHost.Members(three, List.of());
      RaftHost.Members with = new RaftHost.Members(three, List.of(listener));
      cluster.retryAtLeader(group, host -> host.changeMembers(group, without, with).join());
      LogPosition replicated = cluster.write(group, "heard");
      cluster.awaitApplied(fresh, group, replicated.index());

      cluster.retryAtLeader(group, host -> host.changeMembers(group, with, without).join());
      cluster.retryAtLeader(group, host -> host.changeMembers(group, without, with).join());
      LogPosition again = cluster.write(group, "again");
      cluster.awaitApplied(fresh, group, again.index());
      assertThat(cluster.host(fresh).counters().snapshotsInstalled.sum()).isEqualTo(1);
      assertThat(cluster.journal(fresh, group).entries()).endsWith("last", "heard", "again");
      assertThat(cluster.halts()).isEmpty();
    }
  }

  @Test
  void listenerReplicatesButDoesNotVote() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable())) {
      GroupId group = newGroup();
      List<Peer> voters = cluster.nodes().subList(0, 2).stream().map(cluster::peer).toList();
      Peer listener = cluster.peer(cluster.nodes().get(2));
      cluster.nodes().stream()
          .map(n -> cluster.host(n).createGroup(group, voters, List.of(listener)))
          .toList()
          .forEach(f -> f.join());
      LogPosition at = cluster.write(group, "heard");
      cluster.awaitApplied(listener.node(), group, at.index());
      assertThat(cluster.journal(listener.node(), group).entries()).containsExactly("heard");
      GroupStatus status = Objects.requireNonNull(cluster.host(listener.node()).status(group));
      assertThat(status.role()).isEqualTo(GroupStatus.Role.LISTENER);
      assertThat(status.listeners()).containsExactly(listener);
      assertThat(cluster.log(listener.node(), group).voters().current()).hasSize(2);
    }
  }

  /** Ratis regards it as bootstrapping until it restarts. */
  @Test
  void listenerThatJoinedEmptyPurgesItsLog() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.addNode();
      cluster.start(node).joinEmpty(group).join();
      cluster.retryAtLeader(
          group, host -> host.addMembers(group, List.of(), List.of(cluster.peer(node))).join());
      for (int i = 0; i < 100; i++) {
        cluster.awaitApplied(node, group, cluster.write(group, "x".repeat(10_000)).index());
      }

      cluster.host(node).takeSnapshot(group).join();

      await().until(() -> cluster.status(node, group).logFirst() > 20);
      cluster.stop(node);
      cluster.start(node);
      cluster.awaitApplied(node, group, cluster.write(group, "later").index());
      assertThat(cluster.journal(node, group).entries()).hasSize(101);
    }
  }

  /** Ratis's own ADD mode drops the existing listeners. */
  @Test
  void addingMembersKeepsExistingListeners() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 2, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      Peer listener = cluster.peer(cluster.addNode());
      Peer voter = cluster.peer(cluster.addNode());
      cluster.start(listener.node()).joinEmpty(group).join();
      cluster.start(voter.node()).joinEmpty(group).join();
      cluster.retryAtLeader(
          group, host -> host.addMembers(group, List.of(), List.of(listener)).join());
      cluster.retryAtLeader(
          group, host -> host.addMembers(group, List.of(voter), List.of()).join());
      GroupStatus now = Objects.requireNonNull(cluster.host(cluster.leader(group)).status(group));
      assertThat(now.listeners()).containsExactly(listener);
      assertThat(now.voters()).hasSize(3).contains(voter);
    }
  }

  /**
   * The Raft server rejects replacing one of two voters, or the only voter, in one step. The new
   * voter is added first and takes over leadership if needed, and then the old one leaves.
   */
  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void liveReplicaMovesInSmallGroup(int replicas) throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, replicas, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      cluster.write(group, "before");
      List<Peer> before = cluster.nodes().stream().map(cluster::peer).toList();
      NodeId old = cluster.leader(group);
      NodeId fresh = cluster.addNode();
      cluster.start(fresh).joinEmpty(group).join();
      List<Peer> both = cluster.nodes().stream().map(cluster::peer).toList();
      List<Peer> after = both.stream().filter(p -> !p.node().equals(old)).toList();
      expect(
          cluster
              .host(old)
              .changeMembers(
                  group,
                  new RaftHost.Members(before, List.of()),
                  new RaftHost.Members(
                      List.of(
                          cluster.peer(old),
                          cluster.peer(fresh),
                          new Peer(new NodeId("b".repeat(40)), "127.0.0.1", 9)),
                      List.of())),
          MembershipException.Reason.NOT_ALLOWED);

      cluster.retryAtLeader(
          group, host -> host.addMembers(group, List.of(cluster.peer(fresh)), List.of()).join());
      cluster.transferLeadership(group, fresh);
      cluster.retryAtLeader(
          group,
          host ->
              host.changeMembers(
                      group,
                      new RaftHost.Members(both, List.of()),
                      new RaftHost.Members(after, List.of()))
                  .join());
      cluster.host(old).removeGroup(group, true).join();
      LogPosition end = cluster.write(group, "after");
      cluster.awaitApplied(fresh, group, end.index());
      assertThat(cluster.journal(fresh, group).entries()).containsExactly("before", "after");
      assertThat(cluster.log(fresh, group).voters().current()).hasSize(replicas);
      assertThat(cluster.halts()).isEmpty();
    }
  }

  /**
   * Unless the members are persisted at creation, all of them would restart and wait for a leader.
   */
  @Test
  void membersStoppedBeforeFirstEntryElectLeaderAfterRestart() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.quick())) {
      GroupId group = newGroup();
      List<Peer> voters = cluster.nodes().stream().map(cluster::peer).toList();
      // Partitioned from each other: no quorum, no leader, no entry.
      cluster.nodes().forEach(n -> cluster.firewall().isolate(n, cluster.nodes()));
      for (NodeId node : cluster.nodes()) {
        cluster.host(node).createGroup(group, voters, List.of()).join();
        assertThat(cluster.log(node, group).lastApplied()).isEqualTo(LogPosition.NONE);
      }
      cluster.stopAll();
      cluster.firewall().heal();
      for (NodeId node : cluster.nodes()) {
        cluster.start(node);
      }
      cluster.write(group, "first");
      assertThat(cluster.log(cluster.nodes().getFirst(), group).voters().current()).hasSize(3);
    }
  }

  @Test
  void invalidRequestsFailWithReason() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.nodes().getFirst();
      RaftHost host = cluster.host(node);
      Peer self = cluster.peer(node);
      Peer other = new Peer(new NodeId("b".repeat(40)), "127.0.0.1", 9);
      expect(
          host.createGroup(group, List.of(self), List.of()),
          MembershipException.Reason.GROUP_EXISTS);
      expect(host.joinEmpty(group), MembershipException.Reason.GROUP_EXISTS);
      expect(host.stepDown(newGroup()), MembershipException.Reason.NO_SUCH_GROUP);
      expect(host.removeGroup(newGroup(), true), MembershipException.Reason.NO_SUCH_GROUP);
      expect(
          host.changeMembers(
              group,
              new RaftHost.Members(List.of(other), List.of()),
              new RaftHost.Members(List.of(self), List.of())),
          MembershipException.Reason.DIFFERENT_MEMBERS);
      expect(
          host.changeMembers(
              group,
              new RaftHost.Members(List.of(self), List.of()),
              new RaftHost.Members(List.of(other), List.of())),
          MembershipException.Reason.NOT_ALLOWED);
      assertThatThrownBy(() -> host.createGroup(newGroup(), List.of(other), List.of()))
          .isInstanceOf(IllegalArgumentException.class);
    }
  }

  private static void expect(
      java.util.concurrent.CompletableFuture<?> result, MembershipException.Reason reason) {
    assertThatThrownBy(result::join)
        .isInstanceOf(CompletionException.class)
        .cause()
        .isInstanceOfSatisfying(
            MembershipException.class, e -> assertThat(e.reason()).isEqualTo(reason));
  }

  @Test
  void addressInUseErrorNamesAddress() throws Exception {
    try (java.net.ServerSocket taken =
        new java.net.ServerSocket(0, 1, java.net.InetAddress.getLoopbackAddress())) {
      assertThatThrownBy(() ->
              RaftHost.open(
                  RaftHostOptions.of(
                      new NodeId("c".repeat(40)),
                      "127.0.0.1",
                      taken.getLocalPort(),
                      dir,
                      RaftCluster.quick().withTransport(RaftSettings.Transport.GRPC),
                      null),
                  (group, log, loop) -> new JournalMachine(log, loop),
                  (reason, cause) -> {
                    throw new AssertionError(reason);
                  }))
          .isInstanceOf(java.io.IOException.class)
          .hasMessageContaining(String.valueOf(taken.getLocalPort()))
          .hasRootCauseInstanceOf(java.net.BindException.class);
    }
  }

  @Test
  void removedGroupIsArchivedUnlessWiped() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.nodes().getFirst();
      cluster.write(group, "kept");
      cluster.host(node).removeGroup(group, false).join();
      assertThat(cluster.groupDirectory(node, group)).doesNotExist();
      assertThat(
              Files.isDirectory(
                  cluster
                      .dir(node)
                      .resolve(GroupDirectories.REMOVED_DIRECTORY)
                      .resolve(group.toString())))
          .isTrue();
      cluster.stop(node);
      cluster.start(node);
      assertThat(cluster.host(node).groups()).isEmpty();
      assertThat(cluster.halts()).isEmpty();
    }
  }

  /**
   * Ratis treated it as a follower: once the next leader cleared its initializing flag, it
   * campaigned at its first timeout and was closed for not being a voter.
   */
  @Test
  void lateListenerSurvivesLeaderlessPeriod() throws Exception {
    try (RaftCluster own = RaftCluster.ofJournals(dir.resolve("late"), 2, RaftCluster.quick())) {
      GroupId followed = own.createGroup();
      List<NodeId> voters = own.nodes().stream().toList();
      NodeId late = own.addNode();
      own.start(late).joinEmpty(followed).join();
      own.retryAtLeader(
          followed,
          leader -> leader.addMembers(followed, List.of(), List.of(own.peer(late))).join());
      for (int round = 0; round < 2; round++) {
        voters.forEach(own::stop);
        await()
            .during(RaftCluster.quick().electionTimeoutMax().multipliedBy(3))
            .until(() -> own.host(late).status(followed) != null);
        for (NodeId voter : voters) {
          own.start(voter);
        }
        own.awaitApplied(late, followed, own.write(followed, "round " + round).index());
      }
    }
  }
}
