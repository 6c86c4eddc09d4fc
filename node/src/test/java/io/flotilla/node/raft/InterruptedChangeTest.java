package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.RaftHost.Members;
import io.flotilla.node.raft.transport.RaftLinks;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A leader is elected in the middle of a membership change. */
@Tag("cluster")
final class InterruptedChangeTest {
  @TempDir Path dir;

  @Test
  void nothingCommitsWhileOldQuorumLacksTheChange() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.quick())) {
      GroupId group = cluster.createGroup();
      List<NodeId> old = List.copyOf(cluster.nodes());
      NodeId fresh = cluster.addNode();
      cluster.start(fresh).joinEmpty(group).join();
      Members before = new Members(peers(cluster, old), List.of());
      NodeId leader = interrupt(cluster, group, old, before, List.of(fresh));
      NodeId staying = othersOf(old, leader).getFirst();
      long committed = status(cluster, leader, group).committed();

      // One of the old voters grants its vote, but receives no entry.
      cluster.interceptRpcs((subject, request) ->
          subject == RaftLinks.Subject.APPEND
              ? CompletableFuture.failedFuture(new IOException("lost"))
              : request.get());
      cluster.firewall().join(leader, staying);
      soon("it leads again").until(() -> cluster.log(leader, group).isLeader());
      cluster.firewall().isolate(staying, cluster.others(staying));
      cluster.interceptRpcs((subject, request) -> request.get());

      soon("it commits or gives up")
          .until(() ->
              !cluster.log(leader, group).isLeader()
                  || status(cluster, leader, group).committed() > committed);
      assertThat(status(cluster, leader, group).committed())
          .as("the two others can elect a leader of their own")
          .isEqualTo(committed);
    }
  }

  /**
   * If a node is a listener in the old configuration and a voter in the new one, every elected
   * leader fails, forever.
   */
  @Test
  void groupRecoversFromInterruptedPromotion() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.quick())) {
      GroupId group = cluster.createGroup();
      List<NodeId> old = List.copyOf(cluster.nodes());
      NodeId fresh = cluster.addNode();
      cluster.start(fresh).joinEmpty(group).join();
      cluster.retryAtLeader(
          group, host -> host.addMembers(group, List.of(), peers(cluster, List.of(fresh))).join());
      Members before = new Members(peers(cluster, old), peers(cluster, List.of(fresh)));
      NodeId leader = interrupt(cluster, group, old, before, List.of(fresh));
      cluster.firewall().join(leader, othersOf(old, leader).getFirst());

      cluster.awaitApplied(leader, group, cluster.write(group, "afterwards").index());
      assertThat(cluster.journal(leader, group).entries()).endsWith("afterwards");
    }
  }

  @Test
  void memberRemovedByInterruptedChangeCanRejoin() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.quick())) {
      GroupId group = cluster.createGroup();
      List<NodeId> old = List.copyOf(cluster.nodes());
      NodeId leader =
          interrupt(cluster, group, old, new Members(peers(cluster, old), List.of()), List.of());
      NodeId leaving = othersOf(old, leader).getLast();
      cluster.firewall().join(leader, othersOf(old, leader).getFirst());
      cluster.write(group, "with two");
      cluster.host(leaving).removeGroup(group, true).join();
      cluster.host(leaving).joinEmpty(group).join();
      cluster.firewall().heal();

      cluster.retryAtLeader(
          group,
          host -> host.addMembers(group, peers(cluster, List.of(leaving)), List.of()).join());
      cluster.awaitApplied(leaving, group, cluster.write(group, "with three").index());
      assertThat(status(cluster, leaving, group).voters()).hasSize(3);
    }
  }

  /**
   * Isolates the leader's two followers and starts replacing the second of them with the joining
   * nodes.
   *
   * @return that leader, after it has stepped down
   */
  private static NodeId interrupt(
      RaftCluster cluster, GroupId group, List<NodeId> old, Members before, List<NodeId> joining) {
    return soon("a change has begun before its leader stepped down")
        .until(
            () -> {
              cluster.firewall().heal();
              cluster.write(group, "before");
              NodeId leader = cluster.leader(group);
              othersOf(old, leader)
                  .forEach(node -> cluster.firewall().isolate(node, cluster.others(node)));
              List<NodeId> wanted = new ArrayList<>(joining);
              wanted.addAll(List.of(leader, othersOf(old, leader).getFirst()));
              assertThat(
                      cluster
                          .host(leader)
                          .changeMembers(
                              group, before, new Members(peers(cluster, wanted), List.of())))
                  .failsWithin(TestTimeouts.WAIT);
              soon("it steps down").until(() -> !cluster.log(leader, group).isLeader());
              return leader;
            },
            leader -> !cluster.log(leader, group).voters().old().isEmpty());
  }

  private static ConditionFactory soon(String what) {
    return await(what).pollInterval(Duration.ofMillis(10));
  }

  private static List<NodeId> othersOf(List<NodeId> nodes, NodeId not) {
    return nodes.stream().filter(node -> !node.equals(not)).toList();
  }

  private static List<Peer> peers(RaftCluster cluster, List<NodeId> nodes) {
    return nodes.stream().map(cluster::peer).toList();
  }

  private static GroupStatus status(RaftCluster cluster, NodeId node, GroupId group) {
    return Objects.requireNonNull(cluster.host(node).status(group));
  }
}
