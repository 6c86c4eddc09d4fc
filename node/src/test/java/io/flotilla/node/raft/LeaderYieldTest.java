package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.transport.RaftLinks;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.apache.ratis.server.impl.ElectionHooks;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("cluster")
final class LeaderYieldTest {
  @TempDir Path directory;

  @Test
  void abstainingNodeVotesButDoesNotCampaign() throws IOException {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId old = cluster.leader(group);
      long index = cluster.write(group, "a").index();
      cluster.nodes().forEach(node -> cluster.awaitApplied(node, group, index));
      cluster.nodes().forEach(node -> cluster.host(node).leaderYield().setAbstaining(true));
      AtomicInteger voteRequests = new AtomicInteger();
      cluster.interceptRpcs((subject, request) -> {
        voteRequests.addAndGet(subject == RaftLinks.Subject.VOTE ? 1 : 0);
        return request.get();
      });

      // A transfer to a non-member is refused, so the leader steps down instead.
      var unused = cluster.host(old).leaderYield().yieldTo(group, cluster.addNode());
      await().until(() -> !cluster.log(old, group).isLeader());
      ElectionHooks.campaign(cluster.division(old, group));
      await().until(() -> !cluster.division(old, group).getInfo().isCandidate());
      assertThat(voteRequests).hasValue(0);

      NodeId healthy = cluster.others(old).getLast();
      cluster.host(healthy).leaderYield().setAbstaining(false);
      await()
          .until(() -> {
            ElectionHooks.campaign(cluster.division(healthy, group));
            return cluster.log(healthy, group).isLeader();
          });
    }
  }

  @Test
  void replicaWithBacklogStandsOnlyAfterTheOthersHaveFailed() throws IOException {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId replaying = cluster.others(cluster.leader(group)).getFirst();
      CompletableFuture<Void> replayed = beginReplay(cluster, group, replaying);
      try {
        var hook = (ElectionHooks.Abstention) cluster.division(replaying, group).getStateMachine();
        await().until(() -> hook.abstains(0));
        assertThat(List.of(hook.abstains(0), hook.abstains(0))).containsExactly(true, false);

        cluster.transferLeadership(group, followerOtherThan(cluster, group, replaying));
        await().until(() -> hook.abstains(0));

        // No replica is known to be better.
        cluster.host(replaying).leaderYield().setAppliedIndexes((node, any) -> -1);
        assertThat(hook.abstains(0)).isFalse();

        cluster.host(replaying).leaderYield().setReluctant(true);
        assertThat(List.of(hook.abstains(0), hook.abstains(0))).containsExactly(true, false);
      } finally {
        replayed.complete(null);
      }
    }
  }

  @Test
  void replayingLeaderYieldsToCurrentReplica() throws IOException {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId replaying = cluster.others(cluster.leader(group)).getFirst();
      CompletableFuture<Void> replayed = beginReplay(cluster, group, replaying);
      try {
        forceElection(cluster, group, replaying);
        await().until(() -> !cluster.log(replaying, group).isLeader());
        cluster.write(group, "during the replay");
        assertThat(cluster.journal(replaying, group).entries()).isEmpty();
      } finally {
        replayed.complete(null);
      }
    }
  }

  @Test
  void replayingLeaderDoesNotYieldToNodeThatCannotServe() throws IOException {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId replaying = cluster.others(cluster.leader(group)).getFirst();
      NodeId recovering = cluster.others(replaying).getLast();
      CompletableFuture<Void> replayed = beginReplay(cluster, group, replaying);
      try {
        LeaderYield leaderYield = cluster.host(replaying).leaderYield();
        AtomicInteger comparisons = new AtomicInteger();
        leaderYield.setSuccessorRanks(node -> -comparisons.incrementAndGet());
        forceElection(cluster, group, replaying);
        await().until(() -> comparisons.get() > 10);
        assertThat(cluster.log(replaying, group).isLeader()).isTrue();

        leaderYield.setSuccessorRanks(node -> node.equals(recovering) ? 1 : -1);
        await().until(() -> cluster.log(recovering, group).isLeader());
      } finally {
        replayed.complete(null);
      }
    }
  }

  /** A step-down would also wait for an election timeout. */
  @Test
  void replayingLeaderStaysWithoutBetterReplicaAndCanTransfer() throws IOException {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId old = cluster.leader(group);
      NodeId replaying = cluster.others(old).getFirst();
      CompletableFuture<Void> replayed = beginReplay(cluster, group, replaying);
      try {
        AtomicInteger comparisons = new AtomicInteger();
        cluster
            .host(replaying)
            .leaderYield()
            .setAppliedIndexes((node, any) -> {
              comparisons.incrementAndGet();
              return 0;
            });
        forceElection(cluster, group, replaying);
        await().until(() -> comparisons.get() > 10);
        assertThat(cluster.log(replaying, group).isLeader()).isTrue();

        await()
            .ignoreException(CompletionException.class)
            .until(() -> {
              cluster.host(replaying).transferLeadership(group, old).join();
              return true;
            });
      } finally {
        replayed.complete(null);
      }
    }
  }

  /** Keeps the node from applying a committed entry until the returned future is completed. */
  private static CompletableFuture<Void> beginReplay(
      RaftCluster cluster, GroupId group, NodeId node) {
    cluster.shareAppliedIndexes();
    CompletableFuture<Void> replayed = new CompletableFuture<>();
    cluster.journal(node, group).beforeApply(entry -> replayed.join());
    long index = cluster.write(group, JournalMachine.SLOW).index();
    await().until(() -> cluster.log(node, group).committedIndex() >= index);
    return replayed;
  }

  private static NodeId followerOtherThan(RaftCluster cluster, GroupId group, NodeId not) {
    return cluster.others(cluster.leader(group)).stream()
        .filter(node -> !node.equals(not))
        .findAny()
        .orElseThrow();
  }

  /** Without the node's check, a transfer considers only the target's log. */
  private static void forceElection(RaftCluster cluster, GroupId group, NodeId winner) {
    long elections = cluster.host(winner).counters().elections.sum();
    RaftHost leader = cluster.host(cluster.leader(group));
    await()
        .ignoreException(CompletionException.class)
        .until(() -> {
          if (cluster.host(winner).counters().elections.sum() > elections) {
            return true;
          }
          leader.transferLeadership(group, winner).join();
          return false;
        });
  }

  /** Ratis creates the state machines of stored groups while the host is still being built. */
  @Test
  void reopenedReplicasMayCampaign() throws IOException {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 1, RaftCluster.quick())) {
      NodeId node = cluster.nodes().getFirst();
      List<GroupId> groups = Stream.generate(cluster::createGroup).limit(16).toList();
      groups.forEach(group -> cluster.write(group, "a"));
      for (int restart = 0; restart < 3; restart++) {
        cluster.stop(node);
        cluster.start(node);
        for (GroupId group : groups) {
          var hook = (ElectionHooks.Abstention) cluster.division(node, group).getStateMachine();
          assertThat(hook.abstains(0)).isFalse();
        }
      }
    }
  }

  @Test
  void abstainingNodeLeadsIfNoOtherDoes() throws IOException {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 2, RaftCluster.quick())) {
      cluster.nodes().forEach(node -> cluster.host(node).leaderYield().setAbstaining(true));
      assertThat(cluster.write(cluster.createGroup(), "a").index()).isPositive();
    }
  }
}
