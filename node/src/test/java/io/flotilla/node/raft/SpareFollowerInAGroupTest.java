package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.raft.SpareFollowers.Verdict;
import io.flotilla.statemachine.metadata.NodeId;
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
 * Why: a spare follower lacks acknowledged entries, and must get them when it is needed. No bunch
 * is due while these tests run.
 */
@Tag("cluster")
final class SpareFollowerInAGroupTest {
  private RaftCluster cluster;
  private GroupId group;
  private NodeId leader;
  private NodeId spare;
  private long last;
  private int writes;

  @BeforeEach
  void writeUntilAFollowerIsSpare(@TempDir Path dir) throws IOException {
    RaftSettings settings = RaftCluster.stable().withSpareLag(Duration.ofHours(1));
    cluster = RaftCluster.ofJournals(dir, 3, settings);
    group = cluster.createGroup();
    leader = cluster.leader(group);
    spare =
        await()
            .pollInterval(Duration.ofMillis(1))
            .until(this::writeAndFindSpare, Optional::isPresent)
            .orElseThrow();
  }

  /** Writes once, and returns a spare follower that lacks the entry. A stall can end that role. */
  private Optional<NodeId> writeAndFindSpare() {
    last = cluster.write(group, "acknowledged " + ++writes).index();
    return cluster.others(leader).stream()
        .filter(node -> replica(leader).spares().verdict(node, last) == Verdict.HOLD)
        .filter(node -> division(node).getRaftLog().getNextIndex() <= last)
        .findAny();
  }

  @AfterEach
  void stop() {
    cluster.close();
    assertThat(cluster.halts()).isEmpty();
  }

  @Test
  void itMakesTheMajorityWhenTheOtherIsLost() {
    cluster.others(leader).stream().filter(node -> !node.equals(spare)).forEach(cluster::stop);
    cluster.awaitApplied(spare, group, cluster.write(group, "with the spare").index());
    assertSpareHasAll();
  }

  @Test
  void itGetsFromTheNextLeaderWhatTheLostOneHeldBack() {
    cluster.stop(leader);
    cluster.awaitApplied(spare, group, last);
    assertSpareHasAll();
  }

  @Test
  void itCanBeHandedTheLeadership() {
    cluster.transferLeadership(group, spare);
    assertThat(cluster.leaderOtherThan(group, leader)).isEqualTo(spare);
    assertSpareHasAll();
  }

  @Test
  void itGetsAllWhenItIsRead() {
    cluster.log(leader, group).hurryCommits(spare);
    cluster.awaitApplied(spare, group, last);
    assertSpareHasAll();
  }

  @Test
  void itGetsAllWhenAClientWaitsForItsDisk() {
    await().until(() -> cluster.log(leader, group).followersHolding(last) == 2);
  }

  private void assertSpareHasAll() {
    assertThat(cluster.journal(spare, group).entries()).contains("acknowledged " + writes);
  }

  private Replica replica(NodeId node) {
    return Objects.requireNonNull(cluster.host(node).replica(group));
  }

  private RaftServer.Division division(NodeId node) {
    return Objects.requireNonNull(replica(node).division());
  }
}
