package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.transport.RaftLinks;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.apache.ratis.server.impl.ElectionHooks;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("cluster")
final class LeaderYieldTest {
  @TempDir Path directory;

  @Test
  void abstainingNodeVotesButDoesNotCampaign() throws IOException {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId old = cluster.leader(group);
      long index = cluster.write(group, "a").index();
      cluster.nodes().forEach(node -> cluster.awaitApplied(node, group, index));
      cluster.nodes().forEach(node -> cluster.host(node).leaderYield().setAbstaining(true));
      AtomicInteger voteRequests = new AtomicInteger();
      cluster.interceptRpcs((subject, request) -> {
        voteRequests.addAndGet(subject == RaftLinks.Subject.VOTE ? 1 : 0);
        return request.get();
      });

      // A transfer to a non-member is refused, so the leader steps down instead.
      var unused = cluster.host(old).leaderYield().yieldTo(group, cluster.addNode());
      await().until(() -> !cluster.log(old, group).isLeader());
      ElectionHooks.campaign(cluster.division(old, group));
      await().until(() -> !cluster.division(old, group).getInfo().isCandidate());
      assertThat(voteRequests).hasValue(0);

      NodeId healthy = cluster.others(old).getLast();
      cluster.host(healthy).leaderYield().setAbstaining(false);
      await()
          .until(() -> {
            ElectionHooks.campaign(cluster.division(healthy, group));
            return cluster.log(healthy, group).isLeader();
          });
    }
  }

  /** Ratis creates the state machines of stored groups while the host is still being built. */
  @Test
  void reopenedReplicasMayCampaign() throws IOException {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 1, RaftCluster.quick())) {
      NodeId node = cluster.nodes().getFirst();
      List<GroupId> groups = Stream.generate(cluster::createGroup).limit(16).toList();
      groups.forEach(group -> cluster.write(group, "a"));
      for (int restart = 0; restart < 3; restart++) {
        cluster.stop(node);
        cluster.start(node);
        for (GroupId group : groups) {
          var hook = (ElectionHooks.Abstention) cluster.division(node, group).getStateMachine();
          assertThat(hook.abstains(0)).isFalse();
        }
      }
    }
  }

  @Test
  void abstainingNodeLeadsIfNoOtherDoes() throws IOException {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 2, RaftCluster.quick())) {
      cluster.nodes().forEach(node -> cluster.host(node).leaderYield().setAbstaining(true));
      assertThat(cluster.write(cluster.createGroup(), "a").index()).isPositive();
    }
  }
}
