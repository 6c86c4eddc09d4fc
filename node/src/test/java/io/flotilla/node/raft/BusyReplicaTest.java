package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.LogPosition;
import io.flotilla.node.raft.RaftLinks.Subject;
import io.flotilla.statemachine.metadata.NodeId;
import java.lang.management.LockInfo;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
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
 * A replica that waits for its disk holds up no other group of its node: heartbeats, rounds of
 * reads and clients of all groups pass through a few threads, which must never wait with it.
 */
@Tag("cluster")
class BusyReplicaTest {
  private static final String APPEND = "RaftServerImpl.appendEntries";

  @TempDir Path dir;

  @Test
  void aSnapshotThatIsSlowlyPutInPlaceHoldsUpNoOtherGroup() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable())) {
      GroupId filled = cluster.createGroup();
      GroupId other = cluster.createGroup();
      NodeId node = cluster.others(cluster.leader(filled)).getFirst();
      LogPosition last = LaggingReplica.leaveBehind(cluster, filled, node, 900, "x".repeat(1000));
      CompletableFuture<Void> begins = new CompletableFuture<>();
      cluster.road((subject, question) ->
          subject == Subject.SNAPSHOT ? begins.thenCompose(now -> question.get()) : question.get());
      cluster.start(node);
      cluster.transferLeadership(other, node);
      SnapshotFiles files = cluster.snapshots(node, filled);
      synchronized (files) { // To put a snapshot in place takes this, under Ratis' lock.
        begins.complete(null);
        await("the snapshot arrives").until(() -> somebodyWaitsFor(files));
        servesAlone(cluster, other, node);
      }
      cluster.awaitApplied(node, filled, last.index());
      assertThat(cluster.halts()).isEmpty();
    }
  }

  /** More than Ratis' log takes in without blocking whoever brings it. */
  @Test
  void aLongCatchUpOnASlowDiskHoldsUpNoOtherGroup() throws Exception {
    RaftSettings large = RaftCluster.stable().withLog(1 << 20, 4 << 20, 64L << 20, 1_000_000, 0);
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, large)) {
      GroupId filled = cluster.createGroup();
      GroupId other = cluster.createGroup();
      NodeId node = cluster.others(cluster.leader(filled)).getFirst();
      cluster.stop(node);
      NodeId leader = cluster.leader(filled);
      for (int i = 0; i < 60; i++) {
        for (int j = 0; j < 99; j++) {
          cluster.propose(leader, filled, "a short one");
        }
        RaftCluster.awaitEvent(cluster.propose(leader, filled, "and wait"), "applied");
      }
      long last = cluster.write(filled, "last").index();
      try (StillDisk disk = new StillDisk(node, filled)) {
        CountDownLatch hears = new CountDownLatch(1);
        ByteString id = RaftGroupId.valueOf(filled.uuid()).toByteString();
        CodeInjectionForTesting.put(
            APPEND,
            (local, remote, args) -> {
              AppendEntriesRequestProto request = (AppendEntriesRequestProto) args[1];
              if (node.hex().equals(String.valueOf(local))
                  && request.getEntriesCount() > 0
                  && request.getServerRequest().getRaftGroupId().getId().equals(id)) {
                hears.countDown();
              }
              return false;
            });
        cluster.start(node);
        await("the first append reaches the replica").until(() -> hears.getCount() == 0);
        cluster.transferLeadership(other, node);
        servesAlone(cluster, other, node);
        disk.goOn();
        cluster.awaitApplied(node, filled, last);
      } finally {
        CodeInjectionForTesting.remove(APPEND);
      }
      assertThat(cluster.halts()).isEmpty();
    }
  }

  /** A log can be larger than the heap, and a restart replays all of it. */
  @Test
  void committedEntriesStayInTheLogWhileTheReplicasLoopIsBusy() throws Exception {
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
        await("Ratis has handed over all that it will")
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
  void aBusyReplicaThatLearnsOfItsRemovalDoesNotHaltItsNode() throws Exception {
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
        cluster.changing(
            group,
            leader ->
                leader
                    .changeMembers(group, cluster.voters(cluster.nodes()), cluster.voters(others))
                    .join());
        cluster.firewall().heal();
        await().until(() -> division.getInfo().getLifeCycleState() == LifeCycle.State.CLOSING);
        await("the watchdog leaves it alone")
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
   * Commits some dozens of writes and waits until both followers have applied them, which takes an
   * append and a later heartbeat on each link. The busy replica stays blocked until this returns,
   * so a thread that waited with it would fail the test however long the timeouts are.
   */
  private static void servesAlone(RaftCluster cluster, GroupId group, NodeId leader) {
    long term = cluster.log(leader, group).currentTerm();
    for (int i = 0; i < 50; i++) {
      RaftCluster.awaitEvent(cluster.propose(leader, group, "served " + i), "applied");
    }
    long last = cluster.write(group, "last").index();
    cluster.others(leader).forEach(follower -> cluster.awaitApplied(follower, group, last));
    assertThat(cluster.log(leader, group).currentTerm()).isEqualTo(term);
  }

  private static boolean somebodyWaitsFor(Object lock) {
    return Arrays.stream(ManagementFactory.getThreadMXBean().dumpAllThreads(false, false))
        .anyMatch(thread -> {
          LockInfo waits = thread.getLockInfo();
          return thread.getThreadState() == Thread.State.BLOCKED
              && waits != null
              && waits.getIdentityHashCode() == System.identityHashCode(lock);
        });
  }
}
