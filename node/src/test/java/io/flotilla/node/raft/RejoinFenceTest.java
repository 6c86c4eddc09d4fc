package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.raft.storage.CorruptStorageException;
import io.flotilla.node.raft.storage.RejoinFence;
import io.flotilla.node.raft.transport.InboundRpcQueue;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A replica that catches up from the start of the log sees old configurations, and must not lead or
 * vote based on them.
 */
@Tag("cluster")
final class RejoinFenceTest {
  @TempDir Path dir;

  @Test
  void replicaSurvivesRestartOnlyAfterReachingFence() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 2, RaftCluster.stable())) {
      GroupId caughtUp = cluster.createGroup();
      GroupId behind = cluster.createGroup();
      NodeId third = cluster.addNode();
      cluster.start(third);
      cluster.host(third).rejoin(caughtUp, cluster.write(caughtUp, "one")).join();
      cluster
          .host(third)
          .rejoin(behind, new LogPosition(cluster.write(behind, "one").term(), 1000))
          .join();
      for (GroupId group : List.of(caughtUp, behind)) {
        cluster.retryAtLeader(
            group,
            leader -> leader.addMembers(group, List.of(cluster.peer(third)), List.of()).join());
        cluster.awaitApplied(third, group, cluster.write(group, "two").index());
      }
      assertThat(cluster.host(third).hasReachedFence(behind)).isFalse();

      cluster.stop(third);
      assertThat(cluster.start(third).groups()).containsExactly(caughtUp);

      cluster.host(third).rejoin(caughtUp, new LogPosition(1, 1000)).join();
      assertThat(cluster.host(third).hasReachedFence(caughtUp))
          .as("a reopened replica keeps its data")
          .isTrue();
      cluster.awaitApplied(third, caughtUp, cluster.write(caughtUp, "three").index());
    }
  }

  /** Ratis alone would count it after the first append, which leaves it less than 1000 behind. */
  @Test
  void newMemberIsNotCountedBelowFence() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 2, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId leader = cluster.leader(group);
      LogPosition fence = writeBeyondOneAppend(cluster, group);
      NodeId third = cluster.addNode();
      cluster.start(third).rejoin(group, fence).join();
      AtomicBoolean held = new AtomicBoolean(true);
      CodeInjectionForTesting.put(
          "RaftServerImpl.appendEntries",
          (local, remote, args) -> {
            List<LogEntryProto> entries = ((AppendEntriesRequestProto) args[1]).getEntriesList();
            if (held.get() && entries.stream().anyMatch(e -> e.getIndex() == fence.index())) {
              throw new IllegalStateException("the append is lost");
            }
            return false;
          });

      CompletableFuture<Void> added =
          cluster.host(leader).addMembers(group, List.of(cluster.peer(third)), List.of());
      await("the first append")
          .failFast(added::isDone)
          .until(() -> cluster.status(third, group).flushed() > 0);
      await("no membership change")
          .during(Duration.ofSeconds(1))
          .failFast(() -> cluster.log(leader, group).voters().current().contains(third))
          .until(() -> !added.isDone());

      held.set(false);
      assertThat(added).succeedsWithin(TestTimeouts.WAIT);
    }
  }

  /** Some proposals of a burst may be rejected or overwritten, so the loop checks the index. */
  private static LogPosition writeBeyondOneAppend(RaftCluster cluster, GroupId group) {
    NodeId leader = cluster.leader(group);
    LogPosition last;
    do {
      for (int i = 0; i < 100; i++) {
        cluster.propose(leader, group, "entry");
      }
      last = cluster.write(group, "last");
    } while (last.index() <= InboundRpcQueue.MAX_QUEUED_ENTRIES);
    return last;
  }

  @Test
  void nodesBehindFenceAreRejected() throws IOException {
    RejoinFence fence = new RejoinFence(dir.resolve("floor"));
    fence.write(new LogPosition(5, 100));
    fence.admitLeader(5);
    fence.admitCandidate(last(5, 100));

    assertThatThrownBy(() -> fence.admitLeader(4)).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> fence.admitCandidate(last(5, 99))).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> fence.admitCandidate(last(4, 200))).isInstanceOf(IOException.class);
    Files.write(dir.resolve("floor"), new byte[24]);
    assertThatThrownBy(() -> fence.isReachedBy(0)).isInstanceOf(CorruptStorageException.class);
  }

  private static TermIndexProto last(long term, long index) {
    return TermIndexProto.newBuilder().setTerm(term).setIndex(index).build();
  }
}
