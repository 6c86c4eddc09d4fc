package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.GroupTerm;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.raft.Peer;
import io.flotilla.node.raft.RaftCluster;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.shard.readindex.ReadIndexRounds;
import io.flotilla.node.shard.readindex.ReadPoint;
import io.flotilla.node.shard.readindex.TermCheckRequest;
import io.flotilla.node.shard.readindex.TermCheckResponse;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * While Ratis changes a group's membership, a read is confirmed only by a quorum of both the old
 * and the new voters. The test holds the change in its joint phase by dropping the acknowledgments
 * it needs, and checks real read points with real rounds.
 */
@Tag("cluster")
class JointConfigurationTest {
  private static final long INCARNATION = 7;

  @TempDir Path dir;

  /** Whether a round confirms the read if exactly these voters acknowledge. */
  private static boolean confirms(ShardLog log, NodeId... acknowledging) {
    List<String> outcomes = new ArrayList<>();
    List<NodeId> recipients = new ArrayList<>();
    ReadIndexRounds rounds =
        new ReadIndexRounds(
            log.self(),
            INCARNATION,
            Duration.ofSeconds(1).toNanos(),
            Duration.ofSeconds(1).toNanos(),
            ReadPoint::take,
            new ReadIndexRounds.Driver() {
              @Override
              public void send(NodeId to, TermCheckRequest frame) {
                recipients.add(to);
              }

              @Override
              public void confirmed(ShardLog confirmed, long term, long readIndex) {
                outcomes.add("confirmed");
              }

              @Override
              public void failed(ShardLog failed, Failure cause) {
                outcomes.add("failed: " + cause);
              }
            });
    rounds.begin(List.of(log), 0);
    assertThat(outcomes).as("the node is the leader, but is not a quorum by itself").isEmpty();
    assertThat(recipients).contains(acknowledging);
    for (NodeId voter : acknowledging) {
      rounds.onResponse(
          voter,
          new TermCheckResponse(
              INCARNATION, 1, List.of(new GroupTerm(log.group(), log.currentTerm()))));
    }
    return outcomes.equals(List.of("confirmed"));
  }

  @Test
  void readNeedsQuorumOfBothVoterSetsExcludingListeners() throws Exception {
    // The leader must not step down while it waits for the dropped responses.
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      for (int i = 0; i < 5; i++) {
        cluster.write(group, "entry " + i);
      }
      NodeId a = cluster.leader(group);
      NodeId b = cluster.others(a).get(0);
      NodeId c = cluster.others(a).get(1);
      NodeId d = cluster.addNode();
      cluster.start(d).joinEmpty(group).join();
      ShardLog log = cluster.log(a, group);
      List<Peer> before = peers(cluster, a, b, c);
      List<Peer> after = peers(cluster, a, b, d);

      List<Peer> between = peers(cluster, a, b, c, d);

      cluster.firewall().muteAcknowledgements(b);
      cluster.firewall().muteAcknowledgements(c);
      CompletableFuture<Void> addition = change(cluster, group, before, between, List.of());
      awaitVoters(log, Set.of(a, b, c, d), Set.of(a, b, c));
      assertThat(confirms(log, c)).as("a quorum of the old voters only").isFalse();
      assertThat(confirms(log, c, d)).as("a quorum of both").isTrue();
      assertThat(log.voters().old()).as("the configuration stayed joint").isNotEmpty();
      cluster.firewall().heal();
      addition.join();
      awaitVoters(log, Set.of(a, b, c, d), Set.of());

      cluster.firewall().muteAcknowledgements(b);
      cluster.firewall().muteAcknowledgements(c);
      CompletableFuture<Void> removal = change(cluster, group, between, after, List.of());
      awaitVoters(log, Set.of(a, b, d), Set.of(a, b, c, d));
      assertThat(confirms(log, d)).as("a quorum of the new voters only").isFalse();
      assertThat(confirms(log, c, d)).as("a quorum of both").isTrue();
      assertThat(log.voters().old()).as("the configuration stayed joint").isNotEmpty();
      cluster.firewall().heal();
      removal.join();
      awaitVoters(log, Set.of(a, b, d), Set.of());
      assertThat(confirms(log, d)).isTrue();

      NodeId e = cluster.addNode();
      cluster.start(e).joinEmpty(group).join();
      await("a listener")
          .ignoreException(CompletionException.class)
          .until(() -> {
            change(cluster, group, after, after, peers(cluster, e)).join();
            return true;
          });
      LogPosition end = cluster.write(group, "heard by a listener");
      cluster.awaitApplied(e, group, end.index());
      assertThat(log.voters()).isEqualTo(new ShardLog.Voters(Set.of(a, b, d), Set.of()));
      assertThat(cluster.log(e, group).voters().current()).doesNotContain(e);
    }
  }

  private static List<Peer> peers(RaftCluster cluster, NodeId... nodes) {
    return Arrays.stream(nodes).map(cluster::peer).toList();
  }

  private static CompletableFuture<Void> change(
      RaftCluster cluster,
      GroupId group,
      List<Peer> before,
      List<Peer> after,
      List<Peer> listeners) {
    return cluster
        .host(cluster.leader(group))
        .changeMembers(
            group, new RaftHost.Members(before, List.of()), new RaftHost.Members(after, listeners));
  }

  private static void awaitVoters(ShardLog log, Set<NodeId> current, Set<NodeId> old) {
    await()
        .pollInterval(Duration.ofMillis(5))
        .untilAsserted(() -> assertThat(log.voters()).isEqualTo(new ShardLog.Voters(current, old)));
  }
}
