package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import org.apache.ratis.server.RaftServer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A deferred follower lacks acknowledged entries, and must receive them when it is needed. No batch
 * becomes due during these tests.
 */
@Tag("cluster")
final class DeferredFollowersClusterTest {
  private RaftCluster cluster;
  private GroupId group;
  private NodeId leader;
  private NodeId deferred;
  private long last;
  private int writes;

  @BeforeEach
  void writeUntilFollowerIsDeferred(@TempDir Path dir) throws IOException {
    RaftSettings settings = RaftCluster.stable().withSpareLag(Duration.ofHours(1));
    cluster = RaftCluster.ofJournals(dir, 3, settings);
    group = cluster.createGroup();
    leader = cluster.leader(group);
    deferred =
        await()
            .pollInterval(Duration.ofMillis(1))
            .until(this::writeAndFindDeferred, Optional::isPresent)
            .orElseThrow();
  }

  /**
   * Writes once, and returns a deferred follower that lacks the entry. A stall can end the
   * deferral.
   */
  private Optional<NodeId> writeAndFindDeferred() {
    last = cluster.write(group, "acknowledged " + ++writes).index();
    return cluster.others(leader).stream()
        .filter(node -> replica(leader).deferredFollowers().holdsBack(node, last))
        .filter(node -> division(node).getRaftLog().getNextIndex() <= last)
        .findAny();
  }

  @AfterEach
  void stop() {
    cluster.close();
    assertThat(cluster.halts()).isEmpty();
  }

  @Test
  void joinsQuorumWhenOtherFollowerIsLost() {
    cluster.others(leader).stream().filter(node -> !node.equals(deferred)).forEach(cluster::stop);
    cluster.awaitApplied(deferred, group, cluster.write(group, "with the spare").index());
    assertDeferredHasAll();
  }

  @Test
  void receivesDeferredEntriesFromNextLeader() {
    cluster.stop(leader);
    cluster.awaitApplied(deferred, group, last);
    assertDeferredHasAll();
  }

  @Test
  void acceptsLeadershipTransfer() {
    cluster.transferLeadership(group, deferred);
    assertThat(cluster.leaderOtherThan(group, leader)).isEqualTo(deferred);
    assertDeferredHasAll();
  }

  @Test
  void catchesUpForReplicaRead() {
    cluster.log(leader, group).sendCommitsEagerly(deferred);
    cluster.awaitApplied(deferred, group, last);
    assertDeferredHasAll();
  }

  @Test
  void catchesUpWhenClientWaitsForItsDisk() {
    await().until(() -> cluster.log(leader, group).followersPersisted(last) == 2);
  }

  private void assertDeferredHasAll() {
    assertThat(cluster.journal(deferred, group).entries()).contains("acknowledged " + writes);
  }

  private Replica replica(NodeId node) {
    return Objects.requireNonNull(cluster.host(node).replica(group));
  }

  private RaftServer.Division division(NodeId node) {
    return Objects.requireNonNull(replica(node).division());
  }
}
