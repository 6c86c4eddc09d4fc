package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.raft.transport.RaftLinks.Subject;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a leader keeps for a follower that is absent or slow, and what it sends to it. */
@Tag("cluster")
final class LaggingFollowerTest {
  private static final String TEXT = "x".repeat(20_000);

  /** A tenth of them fill three log segments. */
  private static final int ENTRIES = 400;

  private RaftCluster cluster;
  private GroupId group;
  private NodeId leader;
  private NodeId lagging;
  private final AtomicLong deliveredBytes = new AtomicLong();

  @BeforeEach
  void fill(@TempDir Path dir) throws IOException {
    RaftSettings settings = RaftCluster.stable().with().keepForFollowers(true).build();
    cluster = RaftCluster.ofJournals(dir, 3, settings);
    group = cluster.createGroup();
    leader = cluster.leader(group);
    lagging = cluster.others(leader).getFirst();
    awaitMatched(write(group, ENTRIES));
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  @Test
  void followerThatMissesATenthReceivesLessThanAFifth() throws IOException {
    cluster.stop(lagging);
    LogPosition end = writeAndSnapshot(ENTRIES / 10);
    cluster.interceptRequests((to, subject, body, request) ->
        request
            .get()
            .whenComplete((response, failure) ->
                deliveredBytes.addAndGet(failure == null && to.equals(lagging) ? body.length : 0)));

    assertThat(restartNeedsSnapshot(end)).isFalse();
    assertThat(deliveredBytes).hasValueLessThan(cluster.snapshots(leader, group).latestBytes() / 5);

    writeAndSnapshot(1);
    await("a purged log").until(() -> cluster.status(leader, group).logFirst() > ENTRIES + 15);
  }

  /** The leader of the outage may be elected after it began, and then knows no match index. */
  @Test
  void briefOutagesNeedASnapshotOnlyIfTheDiskIsLow() throws IOException {
    Random random = new Random(TestSeed.get());
    int firstKind = random.nextInt(4);
    for (int round = 0; round < Math.max(4, TestScale.of(4)); round++) {
      boolean election = (firstKind + round) % 2 == 0;
      boolean lowDisk = (firstKind + round) % 4 >= 2;
      lagging = cluster.others(leader).get(random.nextInt(2));
      cluster.stop(lagging);
      write(group, random.nextInt(20));
      if (election) {
        leader = cluster.others(leader).getFirst();
        cluster.transferLeadership(group, leader);
      }
      LogPosition end = writeAndSnapshot(30 + random.nextInt(20));
      if (random.nextBoolean()) {
        end = writeAndSnapshot(random.nextInt(20));
      }
      cluster.host(leader).setDiskSpace(lowDisk ? DiskSpace.LOW : DiskSpace.AMPLE);

      assertThat(restartNeedsSnapshot(end))
          .as("seed %s, round %s, election %s", TestSeed.get(), round, election)
          .isEqualTo(lowDisk);
      cluster.host(leader).setDiskSpace(DiskSpace.AMPLE);
      awaitMatched(cluster.write(group, "round " + round));
    }
  }

  /** A follower that stays away costs at most one snapshot's size; here the state is the log. */
  @Test
  void logThatExceedsTheSnapshotIsPurged() throws IOException {
    GroupId small = cluster.createGroup();
    cluster.transferLeadership(small, leader);
    cluster.awaitApplied(lagging, small, cluster.write(small, "first").index());
    cluster.stop(lagging);
    write(small, 100);
    cluster.host(leader).takeSnapshot(small).join();
    await("a purged log").until(() -> cluster.status(leader, small).logFirst() > 50);
  }

  /** The link stalls behind the first large request, and delivers in order. */
  @Test
  void backlogsOfAllGroupsShareASmallWindowAndHeartbeatsBypassIt() throws IOException {
    // A leader's window may have grown while the group was filled. This node has sent nothing yet.
    leader = cluster.others(leader).getLast();
    GroupId second = cluster.createGroup();
    GroupId compacted = cluster.createGroup();
    List<GroupId> groups = List.of(group, second, compacted);
    groups.forEach(each -> cluster.transferLeadership(each, leader));
    cluster.stop(lagging);
    groups.forEach(each -> write(each, 100));
    cluster.host(leader).takeSnapshot(compacted).join();
    await("a purged log").until(() -> cluster.status(leader, compacted).logFirst() > 50);

    CompletableFuture<Void> resumed = new CompletableFuture<>();
    AtomicInteger heartbeats = new AtomicInteger();
    CompletableFuture<Void> started = new CompletableFuture<>();
    cluster.interceptRequests((to, subject, body, request) -> {
      if (!to.equals(lagging)) {
        return request.get();
      }
      if (!started.isDone()) {
        throw new IOException("the link is down");
      }
      boolean isLarge = body.length > 2000;
      heartbeats.addAndGet(!isLarge && subject == Subject.APPEND ? 1 : 0);
      return deliveredBytes.addAndGet(isLarge ? body.length : 0) == 0
          ? request.get()
          : resumed.thenCompose(now -> request.get());
    });
    cluster.start(lagging);
    started.complete(null);
    await().until(() -> deliveredBytes.get() > 0);
    int before = heartbeats.get();
    groups.forEach(each -> write(each, 100));
    await("heartbeats").until(() -> heartbeats.get() > before + 20);
    assertThat(deliveredBytes).hasValueLessThan(128 << 10);

    resumed.complete(null);
    for (GroupId each : groups) {
      cluster.awaitApplied(lagging, each, cluster.write(each, "last").index());
    }
  }

  private LogPosition write(GroupId to, int entries) {
    NodeId at = cluster.leader(to);
    for (int i = 1; i < entries; i++) {
      TestProposal proposal = cluster.propose(at, to, TEXT);
      if (i % 10 == 0) {
        RaftCluster.awaitEvent(proposal, "applied");
      }
    }
    return cluster.write(to, TEXT);
  }

  /** Returns the position of an entry that the leader has applied after purging its log. */
  private LogPosition writeAndSnapshot(int entries) {
    write(group, entries);
    cluster.host(leader).takeSnapshot(group).join();
    return cluster.write(group, "after the snapshot");
  }

  private boolean restartNeedsSnapshot(LogPosition end) throws IOException {
    long installedIndex = cluster.snapshots(leader, group).latestIndex();
    cluster.start(lagging);
    cluster.awaitApplied(lagging, group, end.index());
    assertThat(cluster.journal(lagging, group).entries())
        .isEqualTo(cluster.journal(leader, group).entries());
    return cluster.snapshots(lagging, group).latestIndex() == installedIndex;
  }

  private void awaitMatched(LogPosition position) {
    await()
        .until(() ->
            cluster.status(leader, group).followers().stream()
                .allMatch(follower -> follower.matched() >= position.index()));
  }
}
