package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.lang.reflect.Method;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.protocol.ClientInvocationId;
import org.apache.ratis.server.RaftServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The memory and time needed to replay a log must stay bounded, whatever its entries are. */
@Tag("cluster")
final class ReplayBoundsTest {
  @TempDir Path dir;

  /** Replay applies up to a million entries within seconds. */
  @Test
  void appliedEntriesLeaveRetryCacheEmpty() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      long index = cluster.write(group, "entry").index();
      long later = cluster.write(group, "later").index();
      for (NodeId node : cluster.nodes()) {
        cluster.awaitApplied(node, group, later);
        RaftServer.Division division = cluster.division(node, group);
        ClientInvocationId call =
            ClientInvocationId.valueOf(division.getRaftLog().get(index).getStateMachineLogEntry());
        assertThat(division.getRetryCache().getIfPresent(call)).isNull();
      }
    }
  }

  /** A restarted follower receives new entries while it still replays the old ones. */
  @Test
  void followerKeepsFewOfTheEntriesThatItHasNotApplied() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId follower = cluster.others(cluster.leader(group)).getFirst();
      CompletableFuture<Void> resumed = new CompletableFuture<>();
      cluster.journal(follower, group).setApplyCost(Integer.MAX_VALUE);
      cluster.journal(follower, group).beforeApply(entry -> resumed.join());
      RaftServer.Division division = cluster.division(follower, group);
      long last = 0;
      try {
        for (int i = 0; i < 200; i++) {
          last = cluster.write(group, "x".repeat(60_000)).index();
        }
        long written = last;
        await().until(() -> division.getRaftLog().getFlushIndex() >= written);

        Method contexts =
            division.getClass().getDeclaredMethod("getTransactionContextMapForTesting");
        contexts.setAccessible(true);
        // Only the 4 MiB that are queued for the shard loop.
        assertThat(((Map<?, ?>) contexts.invoke(division)).size()).isLessThan(80);
      } finally {
        resumed.complete(null);
      }
      cluster.awaitApplied(follower, group, last);
    }
  }

  @Test
  void followersKeepNoCommitIndicesOfOtherMembers() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      long index = cluster.write(group, "entry").index();
      for (NodeId node : cluster.others(cluster.leader(group))) {
        cluster.awaitApplied(node, group, index);
        assertThat(cluster.division(node, group).getCommitInfos()).hasSize(1);
      }
    }
  }

  @Test
  void fiveSecondsOfApplyTimeTriggerSnapshot() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.nodes().getFirst();
      long index = cluster.write(group, "a short script that runs for long").index();
      Replica replica =
          ((RatisStateMachine) cluster.division(node, group).getStateMachine()).replica();

      replica.post(() -> {
        replica.snapshots().applied(1, TimeUnit.MILLISECONDS.toNanos(2_500), 0);
        replica.snapshots().applied(1, TimeUnit.MILLISECONDS.toNanos(2_500), 0);
      });

      await("a snapshot").until(() -> cluster.status(node, group).snapshot() == index);
    }
  }
}
