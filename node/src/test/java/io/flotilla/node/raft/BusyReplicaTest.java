package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.raft.storage.SnapshotFiles;
import io.flotilla.node.raft.transport.RaftLinks.Subject;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.apache.ratis.util.LifeCycle;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A replica that waits for its disk must not stall the node's other groups: heartbeats, ReadIndex
 * rounds and clients of all groups share a few threads, which must never block on it.
 */
@Tag("cluster")
class BusyReplicaTest {
  private static final String APPEND = "RaftServerImpl.appendEntries";

  @TempDir Path dir;

  @Test
  void slowSnapshotInstallDoesNotStallOtherGroups() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable())) {
      GroupId catchingUp = cluster.createGroup();
      GroupId other = cluster.createGroup();
      NodeId node = cluster.others(cluster.leader(catchingUp)).getFirst();
      LogPosition last =
          LaggingReplica.leaveBehind(cluster, catchingUp, node, 900, "x".repeat(1000));
      CompletableFuture<Void> begins = new CompletableFuture<>();
      cluster.interceptRpcs((subject, request) ->
          subject == Subject.SNAPSHOT ? begins.thenCompose(now -> request.get()) : request.get());
      cluster.start(node);
      cluster.transferLeadership(other, node);
      SnapshotFiles files = cluster.snapshots(node, catchingUp);
      synchronized (files) { // Installing a snapshot takes this monitor while holding Ratis's lock.
        begins.complete(null);
        await("the snapshot arrives").until(() -> !BlockedThreads.on(files).isEmpty());
        assertGroupServes(cluster, other, node);
      }
      cluster.awaitApplied(node, catchingUp, last.index());
      assertThat(cluster.halts()).isEmpty();
    }
  }

  /** Sends more than Ratis's log can queue without blocking the caller. */
  @Test
  void longCatchUpOnSlowDiskDoesNotStallOtherGroups() throws Exception {
    RaftSettings large = RaftCluster.stable().withLog(1 << 20, 4 << 20, 64L << 20, 1_000_000, 0);
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, large)) {
      GroupId catchingUp = cluster.createGroup();
      GroupId other = cluster.createGroup();
      NodeId node = cluster.others(cluster.leader(catchingUp)).getFirst();
      cluster.stop(node);
      NodeId leader = cluster.leader(catchingUp);
      for (int i = 0; i < 60; i++) {
        for (int j = 0; j < 99; j++) {
          cluster.propose(leader, catchingUp, "a short one");
        }
        RaftCluster.awaitEvent(cluster.propose(leader, catchingUp, "and wait"), "applied");
      }
      long last = cluster.write(catchingUp, "last").index();
      try (StalledDisk disk = new StalledDisk(node, catchingUp)) {
        CountDownLatch received = new CountDownLatch(1);
        ByteString id = RaftGroupId.valueOf(catchingUp.uuid()).toByteString();
        CodeInjectionForTesting.put(
            APPEND,
            (local, remote, args) -> {
              AppendEntriesRequestProto request = (AppendEntriesRequestProto) args[1];
              if (node.hex().equals(String.valueOf(local))
                  && request.getEntriesCount() > 0
                  && request.getServerRequest().getRaftGroupId().getId().equals(id)) {
                received.countDown();
              }
              return false;
            });
        cluster.start(node);
        await("the first append reaches the replica").until(() -> received.getCount() == 0);
        cluster.transferLeadership(other, node);
        assertGroupServes(cluster, other, node);
        disk.resume();
        cluster.awaitApplied(node, catchingUp, last);
      } finally {
        CodeInjectionForTesting.remove(APPEND);
      }
      assertThat(cluster.halts()).isEmpty();
    }
  }

  /** A log can be larger than the heap, and a restart replays all of it. */
  @Test
  void committedEntriesStayInLogWhileLoopIsBusy() throws Exception {
    int entries = 48;
    RaftSettings large = RaftCluster.stable().withLog(1 << 20, 4 << 20, 64L << 20, 1_000_000, 0);
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, large)) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.others(cluster.leader(group)).getFirst();
      JournalMachine journal = cluster.journal(node, group);
      CompletableFuture<Void> release = new CompletableFuture<>();
      CompletableFuture<Integer> queued = new CompletableFuture<>();
      long last;
      journal.loop().execute(release::join);
      try {
        for (int i = 0; i < entries; i++) {
          cluster.write(group, "x".repeat(256 << 10));
        }
        last = cluster.write(group, "last").index();
        RaftServer.Division division = cluster.division(node, group);
        await("Ratis has delivered all the entries that it will")
            .until(() -> division.getRaftLog().getLastCommittedIndex() >= last && isIdle(division));
        journal.loop().execute(() -> queued.complete(journal.entries().size()));
      } finally {
        release.complete(null);
      }
      assertThat(queued.join()).as("entries of 256 KiB in the loop's queue").isBetween(1, 17);
      cluster.awaitApplied(node, group, last);
      assertThat(journal.entries()).hasSize(entries + 1);
    }
  }

  /** Ratis applies all committed entries before it closes a replica and reports the reason. */
  @Test
  void removalOfBusyReplicaDoesNotHaltNode() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.quick())) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.others(cluster.leader(group)).getFirst();
      List<NodeId> others = cluster.others(node);
      RaftServer.Division division = cluster.division(node, group);
      CompletableFuture<Void> release = new CompletableFuture<>();
      cluster.journal(node, group).loop().execute(release::join);
      try {
        long last = cluster.write(group, "unapplied").index();
        await().until(() -> division.getRaftLog().getLastCommittedIndex() >= last);
        cluster.firewall().isolate(node, others);
        cluster.retryAtLeader(
            group,
            leader ->
                leader
                    .changeMembers(group, cluster.voters(cluster.nodes()), cluster.voters(others))
                    .join());
        cluster.firewall().heal();
        await().until(() -> division.getInfo().getLifeCycleState() == LifeCycle.State.CLOSING);
        await("the watchdog does not halt the node")
            .during(Duration.ofMillis(2 * CloseTimer.REPORT_MILLIS_MAX))
            .failFast(() -> !cluster.halts().isEmpty())
            .until(() -> cluster.halts().isEmpty());
      } finally {
        release.complete(null);
      }
      await().until(() -> cluster.host(node).status(group) == null);
      assertThat(cluster.halts()).isEmpty();
    }
  }

  private static boolean isIdle(RaftServer.Division division) {
    String applyThread = division.getMemberId() + "-StateMachineUpdater";
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().equals(applyThread))
        .anyMatch(thread -> thread.getState() == Thread.State.TIMED_WAITING);
  }

  /**
   * Commits a few dozen writes and waits until both followers have applied them, which takes an
   * append and a later heartbeat on each link. The busy replica stays blocked until this returns,
   * so a shared thread blocked on it would fail the test however long the timeouts are.
   */
  private static void assertGroupServes(RaftCluster cluster, GroupId group, NodeId leader) {
    long term = cluster.log(leader, group).currentTerm();
    for (int i = 0; i < 50; i++) {
      RaftCluster.awaitEvent(cluster.propose(leader, group, "served " + i), "applied");
    }
    long last = cluster.write(group, "last").index();
    cluster.others(leader).forEach(follower -> cluster.awaitApplied(follower, group, last));
    assertThat(cluster.log(leader, group).currentTerm()).isEqualTo(term);
  }
}
