package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.nio.file.Path;
import java.util.List;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLogBase;
import org.apache.ratis.server.raftlog.segmented.SegmentedRaftLog;
import org.apache.ratis.util.AutoCloseableLock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Eviction of log segments from the heap. */
@Tag("cluster")
final class LogEvictionTest {
  @Test
  void leaderKeepsClosedSegmentUntilAllFollowersHaveIt(@TempDir Path directory) throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId leader = cluster.leader(group);
      NodeId lagging = cluster.others(leader).getFirst();
      cluster.stop(lagging);
      long last = 0;
      for (int i = 0; i < 10; i++) { // one and a half segments
        last = cluster.write(group, "x".repeat(40_000)).index();
      }
      RaftHost follower = cluster.host(cluster.others(leader).getLast());
      await().until(() -> follower.evictConsumedSegments() == 1);
      assertThat(cluster.host(leader).evictConsumedSegments()).isZero();

      cluster.start(lagging);
      cluster.awaitApplied(lagging, group, last);

      await().until(() -> cluster.host(leader).evictConsumedSegments() == 1);
      assertThat(cluster.host(leader).evictConsumedSegments()).isZero();
      assertThat(cluster.division(leader, group).getRaftLog().get(1).getIndex()).isEqualTo(1);
    }
  }

  @Test
  void segmentsShrinkWithTheNumberOfGroups(@TempDir Path directory) throws Exception {
    RaftSettings settings =
        RaftCluster.stable().withSegmentBytes(2 << 20).withAllLogCachesBytesMax(4 << 20);
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 1, settings)) {
      RaftHost host = cluster.host(cluster.nodes().getFirst());
      GroupId first = cluster.createGroup();
      host.resizeSegments();
      for (int i = 0; i < 40; i++) {
        cluster.write(first, "x".repeat(40_000));
      }
      assertThat(host.evictConsumedSegments()).as("one group has whole segments").isZero();

      GroupId unused = cluster.createGroup();
      host.resizeSegments();
      cluster.write(first, "x");

      await().until(() -> host.evictConsumedSegments() == 1);
    }
  }

  @Test
  void entryThatExceedsASegmentGetsItsOwn(@TempDir Path directory) throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 1, RaftCluster.stable())) {
      NodeId node = cluster.nodes().getFirst();
      GroupId group = cluster.createGroup();
      cluster.write(group, "small");
      ((SegmentedRaftLog) cluster.division(node, group).getRaftLog()).setSegmentMaxSize(10_000);

      cluster.write(group, "x".repeat(40_000));

      await().until(() -> cluster.host(node).evictConsumedSegments() == 1);
    }
  }

  /** Segments accumulate while the eviction thread is delayed. */
  @Test
  void absentFollowerKeepsNoBacklogOnTheHeap(@TempDir Path directory) throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId leader = cluster.leader(group);
      cluster.stop(cluster.others(leader).getFirst());
      for (int i = 0; i < 60; i++) { // ten segments
        cluster.write(group, "x".repeat(40_000));
      }
      SegmentedRaftLog log = (SegmentedRaftLog) cluster.division(leader, group).getRaftLog();
      AutoCloseableLock lock = log.writeLock();
      try (lock) {
        for (long index = 1; index <= 60; index++) {
          assertThat(log.get(index)).isNotNull();
        }
      }

      await()
          .until(() -> {
            long last = cluster.write(group, "x".repeat(40_000)).index();
            return !log.isCachedFrom(last - 20);
          });
    }
  }

  @Test
  void restartedFollowerEvictsReplayedSegment(@TempDir Path directory) throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId leader = cluster.leader(group);
      NodeId follower = cluster.others(leader).getFirst();
      for (int i = 0;
          i < 900;
          i++) { // one and a half segments, with more records than stay objects
        cluster.propose(leader, group, i + "x".repeat(400));
      }
      long last = cluster.write(group, "last").index();
      cluster.awaitApplied(follower, group, last);

      cluster.stop(follower);
      cluster.start(follower);

      cluster.awaitApplied(follower, group, last);
      await().until(() -> cluster.host(follower).evictConsumedSegments() > 0);
      assertThat(cluster.journal(follower, group).entries())
          .isEqualTo(cluster.journal(leader, group).entries());
    }
  }

  /** A new leader has evicted entries that it did not need as a follower. */
  @Test
  void appenderThreadLoadsEvictedEntriesForSlightlyLaggingFollower(@TempDir Path directory)
      throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      long first = cluster.write(group, "first").index();
      NodeId lagging = cluster.others(cluster.leader(group)).getFirst();
      NodeId successor = cluster.others(cluster.leader(group)).getLast();
      cluster.awaitApplied(lagging, group, first);
      cluster.stop(lagging);
      long last = 0;
      for (int i = 0; i < 10; i++) { // one and a half segments
        last = cluster.write(group, "x".repeat(40_000)).index();
      }
      await().until(() -> cluster.host(successor).evictConsumedSegments() == 1);
      cluster.transferLeadership(group, successor);

      Object segment = segmentOf(cluster.division(successor, group), first);
      synchronized (segment) { // Loading a segment takes its monitor.
        cluster.start(lagging);
        List<String> loading =
            await("a load").until(() -> BlockedThreads.on(segment), names -> !names.isEmpty());

        assertThat(loading).singleElement().asString().contains("LogAppenderDaemon");
      }
      cluster.awaitApplied(lagging, group, last);
    }
  }

  private static Object segmentOf(RaftServer.Division replica, long index)
      throws ReflectiveOperationException {
    Field cache = replica.getRaftLog().getClass().getDeclaredField("cache");
    cache.setAccessible(true);
    Method getSegment = cache.getType().getDeclaredMethod("getSegment", long.class);
    getSegment.setAccessible(true);
    return getSegment.invoke(cache.get(replica.getRaftLog()), index);
  }

  /** Closing a log joins its cache eviction thread, which may need the log's write lock. */
  @Test
  void closeStopsEvictionThreadBeforeTakingLock(@TempDir Path directory) throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 1, RaftCluster.stable())) {
      NodeId node = cluster.nodes().getFirst();
      GroupId group = cluster.createGroup();
      RaftServer.Division replica = cluster.division(node, group);
      List<Thread> evicting =
          Thread.getAllStackTraces().keySet().stream()
              .filter(
                  thread -> thread.getName().startsWith(replica.getMemberId() + "-cacheEviction"))
              .toList();
      assertThat(evicting).hasSize(1);

      Thread closer;
      AutoCloseableLock lock = ((RaftLogBase) replica.getRaftLog()).writeLock();
      try (lock) {
        closer =
            Thread.ofPlatform()
                .start(() -> {
                  try {
                    replica.getRaftLog().close();
                  } catch (IOException e) {
                    throw new UncheckedIOException(e);
                  }
                });
        assertThat(evicting.getFirst().join(TestTimeouts.WAIT)).isTrue();
      }
      assertThat(closer.join(TestTimeouts.WAIT)).isTrue();
    }
  }
}
