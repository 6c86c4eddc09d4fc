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

  @BeforeEach
  void writeUntilAFollowerIsSpare(@TempDir Path dir) throws IOException {
    RaftSettings settings =
        RaftCluster.quick()
            .withElectionTimeouts(Duration.ofSeconds(2), Duration.ofSeconds(4))
            .withSpareLag(Duration.ofHours(1));
    cluster = RaftCluster.ofJournals(dir, 3, settings);
    group = cluster.createGroup();
    spare =
        await()
            .pollInterval(Duration.ofMillis(1))
            .until(this::writeAndFindSpare, Optional::isPresent)
            .orElseThrow();
    leader = cluster.leader(group);
    last = cluster.write(group, "acknowledged").index();
    assertThat(division(spare).getRaftLog().getNextIndex()).isLessThanOrEqualTo(last);
  }

  private Optional<NodeId> writeAndFindSpare() {
    long index = cluster.write(group, "busy").index();
    NodeId leads = cluster.leader(group);
    return cluster.others(leads).stream()
        .filter(node -> replica(leads).spares().verdict(node, index) == Verdict.HOLD)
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
    cluster.host(leader).transferLeadership(group, spare).join();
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
    assertThat(cluster.journal(spare, group).entries()).contains("acknowledged");
  }

  private Replica replica(NodeId node) {
    return Objects.requireNonNull(cluster.host(node).replica(group));
  }

  private RaftServer.Division division(NodeId node) {
    return Objects.requireNonNull(replica(node).division());
  }
}
