package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.raft.MembershipException.Reason;
import io.flotilla.node.raft.RaftHost.Members;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Losing a new member during catch-up does not harm its group: the change fails quickly, and
 * existing members are unaffected.
 */
@Tag("cluster")
class LostNewMemberTest {
  /** A change fails after ten election timeouts of silence; the rest allows for a busy host. */
  private static final Duration SOON = Duration.ofSeconds(25);

  @TempDir Path dir;

  /** Retries at the current leader, which may change during a request. */
  private static void change(RaftCluster cluster, GroupId group, Members from, Members to) {
    cluster.retryAtLeader(group, host -> host.changeMembers(group, from, to).join());
  }

  private static Members members(RaftCluster cluster, List<NodeId> voters, NodeId... listeners) {
    return new Members(
        voters.stream().map(cluster::peer).toList(),
        List.of(listeners).stream().map(cluster::peer).toList());
  }

  private static List<NodeId> with(List<NodeId> nodes, NodeId another) {
    List<NodeId> all = new ArrayList<>(nodes);
    all.add(another);
    return all;
  }

  /** Adds a node that joins empty and stops before the leader reaches it. */
  private static NodeId lostMember(RaftCluster cluster, GroupId group) throws Exception {
    NodeId lost = cluster.addNode();
    cluster.start(lost).joinEmpty(group).join();
    cluster.stop(lost);
    return lost;
  }

  /**
   * Asserts that the change fails because the new member is too slow. These tests need Ratis's
   * timers, so a stall can end the leadership first; the change is then retried at the next leader.
   */
  private static void assertTooSlow(RaftCluster cluster, GroupId group, Members from, Members to) {
    await("a change that fails within one term")
        .until(() -> {
          NodeId leader = cluster.leader(group);
          ShardLog log = cluster.log(leader, group);
          long term = log.currentTerm();
          CompletableFuture<Void> change = cluster.host(leader).changeMembers(group, from, to);
          Throwable failure = catchThrowable(() -> change.get(SOON.toSeconds(), TimeUnit.SECONDS));
          assertThat(failure).cause().isInstanceOf(MembershipException.class);
          if (failure.getCause() instanceof MembershipException e
              && e.reason() == Reason.NEW_MEMBER_TOO_SLOW) {
            return true;
          }
          assertThat(log.isLeader() && log.currentTerm() == term)
              .as("leadership continued after %s", failure)
              .isFalse();
          return false;
        });
  }

  /**
   * Ratis marks a new member as caught up only if it became a voter, and stops the appenders of all
   * unmarked members when a change fails. Listeners and promoted listeners then received nothing,
   * and a leadership transfer to one threw and left the group rejecting writes.
   */
  @Test
  void membersThatJoinedAsListenersStillReceiveEntries() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.quick())) {
      GroupId group = cluster.createGroup();
      List<NodeId> three = cluster.nodes();
      NodeId promoted = cluster.addNode();
      NodeId listener = cluster.addNode();
      cluster.start(promoted).joinEmpty(group).join();
      cluster.start(listener).joinEmpty(group).join();
      List<NodeId> four = with(three, promoted);
      change(cluster, group, members(cluster, three), members(cluster, three, promoted));
      change(cluster, group, members(cluster, three, promoted), members(cluster, four));
      change(cluster, group, members(cluster, four), members(cluster, four, listener));

      NodeId lost = lostMember(cluster, group);
      Members before = members(cluster, four, listener);
      Members wanted = members(cluster, with(four, lost), listener);
      await("a leader that starts bootstrapping the lost member")
          .until(() -> {
            try {
              RaftHost host = cluster.host(cluster.leader(group));
              host.changeMembers(group, before, wanted).get(SOON.toSeconds(), TimeUnit.SECONDS);
              throw new AssertionError("an unreachable member was added");
            } catch (java.util.concurrent.ExecutionException e) {
              return e.getCause() instanceof MembershipException m
                  && m.reason() == Reason.NEW_MEMBER_TOO_SLOW;
            }
          });

      LogPosition after = cluster.write(group, "after the failure");
      cluster.awaitApplied(promoted, group, after.index());
      cluster.awaitApplied(listener, group, after.index());
      cluster.transferLeadership(group, promoted);
      cluster.write(group, "led by the promoted one");
      assertThat(cluster.halts()).isEmpty();
    }
  }

  /**
   * Ratis checks new members only when one responds or after an idle election timeout, so it waited
   * for a lost one as long as writes kept coming.
   */
  @Test
  void changeFailsQuicklyInBusyGroup() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.quick())) {
      GroupId group = cluster.createGroup();
      List<NodeId> three = cluster.nodes();
      NodeId lost = lostMember(cluster, group);
      AtomicBoolean enough = new AtomicBoolean();
      Thread writes =
          Thread.ofVirtual()
              .start(() -> {
                for (int i = 0; !enough.get(); i++) {
                  cluster.write(group, "entry " + i);
                }
              });
      try {
        assertTooSlow(cluster, group, members(cluster, three), members(cluster, with(three, lost)));
        cluster.transferLeadership(group, cluster.others(cluster.leader(group)).getFirst());
      } finally {
        enough.set(true);
        writes.join();
      }
      assertThat(Objects.requireNonNull(cluster.host(three.getFirst()).status(group)).voters())
          .hasSize(3);
    }
  }

  /** A voter with an empty log still raises the quorum size. */
  @Test
  void lostOrLaggingListenerIsNotPromoted() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.quick())) {
      GroupId group = cluster.createGroup();
      List<NodeId> three = cluster.nodes();
      NodeId listener = cluster.addNode();
      cluster.start(listener).joinEmpty(group).join();
      change(cluster, group, members(cluster, three), members(cluster, three, listener));
      cluster.firewall().isolate(listener, cluster.nodes());
      Members before = members(cluster, three, listener);
      Members wanted = members(cluster, with(three, listener));
      cluster.write(group, "unheard");
      await("a listener that has been silent for longer than an election takes")
          .until(() ->
              Objects.requireNonNull(cluster.host(cluster.leader(group)).status(group))
                  .followers()
                  .stream()
                  .anyMatch(f -> f.node().equals(listener) && f.silentMillis() > 2_000));
      assertTooSlow(cluster, group, before, wanted);
      assertThat(cluster.log(cluster.leader(group), group).voters().current())
          .doesNotContain(listener);

      cluster.firewall().heal();
      change(cluster, group, before, wanted);
      assertThat(cluster.log(cluster.leader(group), group).voters().current()).contains(listener);
    }
  }
}
