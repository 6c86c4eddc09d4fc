package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A follower receives entries more than once whenever a response is late or a link breaks. It must
 * acknowledge them only once they are on its disk, not because it has seen them before.
 *
 * <p>This once lost an acknowledged write: the follower's disk was slow, a heartbeat was lost, the
 * leader resent the entry, Ratis found it in its log and acknowledged it, and the client got OK.
 * Then that follower and the leader went down.
 */
@Tag("cluster")
class RepeatedAppendTest {
  /** Runs on a follower before it processes an append. */
  private static final String APPEND = "RaftServerImpl.appendEntries";

  /** Runs on a follower once its log has accepted the entries. */
  private static final String LOG_COMPLETE = "RaftServerImpl.appendEntries.logComplete";

  @TempDir Path dir;

  @Test
  void resentEntryIsAcknowledgedAfterFsync() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      cluster.write(group, "before");
      NodeId leader = cluster.leader(group);
      assertWriteSurvives(
          cluster,
          group,
          leader,
          cluster.others(leader).getFirst(),
          RepeatedAppendTest::loseHeartbeatsAfterEntries);
    }
  }

  /**
   * When the entry replaces others, the log's flush index refers to those until they are truncated,
   * so it proves nothing.
   */
  @Test
  void resentReplacementEntryIsAcknowledgedAfterFsync() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      long before = cluster.write(group, "before").index();
      NodeId deposed = cluster.leader(group);
      cluster.firewall().isolate(deposed, cluster.nodes());
      for (int i = 0; i < 10; i++) {
        cluster.propose(deposed, group, "never committed");
      }
      await("entries that no other node has")
          .until(() -> status(cluster, deposed, group).flushed() >= before + 10);
      assertWriteSurvives(
          cluster,
          group,
          cluster.leaderOtherThan(group, deposed),
          deposed,
          RepeatedAppendTest::loseHeartbeatsAfterEntries);
    }
  }

  /** Heartbeats have their own gRPC stream, so this breaks the stream that carries entries. */
  @Test
  void resentEntryIsAcknowledgedAfterFsyncOverGrpc() throws Exception {
    try (RaftCluster cluster =
        RaftCluster.ofJournals(
            dir, 3, RaftCluster.stable().withTransport(RaftSettings.Transport.GRPC))) {
      GroupId group = cluster.createGroup();
      cluster.write(group, "before");
      NodeId leader = cluster.leader(group);
      assertWriteSurvives(
          cluster,
          group,
          leader,
          cluster.others(leader).getFirst(),
          RepeatedAppendTest::breakStreamAfterEntry);
    }
  }

  /**
   * Makes a write that only the leader and a follower with a slow disk can store, while every other
   * later message is lost. Then both stop, and the follower restarts with the third node.
   */
  private static void assertWriteSurvives(
      RaftCluster cluster,
      GroupId group,
      NodeId leader,
      NodeId follower,
      Function<NodeId, CountDownLatch> fault) {
    NodeId third =
        cluster.nodes().stream()
            .filter(node -> !node.equals(leader) && !node.equals(follower))
            .findFirst()
            .orElseThrow();
    cluster.awaitApplied(third, group, cluster.log(leader, group).lastApplied().index());
    cluster.stop(follower);
    cluster.firewall().heal();
    try (StalledDisk disk = new StalledDisk(follower)) {
      start(cluster, follower);
      cluster.awaitApplied(follower, group, 1);
      cluster.stop(third);
      CountDownLatch sends = fault.apply(follower);

      TestProposal write = cluster.propose(leader, group, "acknowledged");
      await("the entry is resent repeatedly, or acknowledged")
          .pollInterval(Duration.ofMillis(5))
          .until(() -> !write.events().isEmpty() || sends.getCount() == 0);
      await("no outcome while the follower's disk is stalled")
          .during(Duration.ofMillis(500))
          .failFast(() -> !write.events().isEmpty())
          .until(() -> write.events().isEmpty());
      disk.resume();
      RaftCluster.awaitEvent(write, "applied");
    } finally {
      CodeInjectionForTesting.remove(APPEND);
      CodeInjectionForTesting.remove(LOG_COMPLETE);
    }
    cluster.stop(follower);
    cluster.stop(leader);
    start(cluster, follower);
    start(cluster, third);
    long after = cluster.write(group, "after").index();
    cluster.awaitApplied(follower, group, after);
    assertThat(cluster.journal(follower, group).entries())
        .containsExactly("before", "acknowledged", "after");
  }

  /** Drops every other heartbeat; dropping all would make the leader step down. */
  private static CountDownLatch loseHeartbeatsAfterEntries(NodeId follower) {
    CountDownLatch sends = new CountDownLatch(4);
    AtomicInteger heartbeats = new AtomicInteger();
    onAppend(
        follower,
        request -> {
          if (request.getEntriesCount() > 0) {
            sends.countDown();
          } else if (sends.getCount() < 4 && heartbeats.incrementAndGet() % 2 == 1) {
            throw new IllegalStateException("a heartbeat is lost");
          }
        });
    return sends;
  }

  /** Breaks the stream once, after the log has accepted the entry. */
  private static CountDownLatch breakStreamAfterEntry(NodeId follower) {
    CountDownLatch sends = new CountDownLatch(2);
    AtomicReference<@Nullable Thread> first = new AtomicReference<>();
    onAppend(
        follower,
        request -> {
          if (request.getEntriesCount() > 0) {
            if (sends.getCount() == 2) {
              first.set(Thread.currentThread());
            }
            sends.countDown();
          }
        });
    CodeInjectionForTesting.put(
        LOG_COMPLETE,
        (local, remote, args) -> {
          if (first.compareAndSet(Thread.currentThread(), null)) {
            throw new IllegalStateException("the stream breaks");
          }
          return false;
        });
    return sends;
  }

  private static void onAppend(NodeId follower, Consumer<AppendEntriesRequestProto> observer) {
    CodeInjectionForTesting.put(
        APPEND,
        (local, remote, args) -> {
          if (follower.hex().equals(String.valueOf(local))) {
            observer.accept((AppendEntriesRequestProto) args[1]);
          }
          return false;
        });
  }

  /**
   * A leader whose connection broke resends on the new one while the old one is still being read.
   * If two threads append, Ratis throws and then considers an append in flight forever; such a
   * replica never campaigned again.
   */
  @Test
  void followerStillCampaignsAfterConcurrentDuplicateAppends() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.quick())) {
      GroupId group = cluster.createGroup();
      NodeId leader = cluster.leader(group);
      cluster.setDuplicateAppends(true);
      for (int i = 0; i < 500; i++) {
        cluster.propose(leader, group, "entry " + i);
        if (i % 10 == 0) {
          cluster.write(group, "and wait " + i);
        }
      }
      long last = cluster.write(group, "last").index();
      cluster.setDuplicateAppends(false);
      for (NodeId node : cluster.nodes()) {
        cluster.awaitApplied(node, group, last);
      }
      cluster.stop(leader);
      cluster.write(group, "after");
      assertThat(cluster.halts()).isEmpty();
    }
  }

  private static GroupStatus status(RaftCluster cluster, NodeId node, GroupId group) {
    return Objects.requireNonNull(cluster.host(node).status(group));
  }

  private static void start(RaftCluster cluster, NodeId node) {
    try {
      cluster.start(node);
    } catch (java.io.IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }
}
