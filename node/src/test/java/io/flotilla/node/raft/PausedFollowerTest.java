package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** All groups that a node leads depend on the same follower, so none may wait for it for long. */
@Tag("cluster")
final class PausedFollowerTest {
  @Test
  void allGroupsCommitWhileSelectedFollowerIsPaused(@TempDir Path dir) throws Exception {
    RaftSettings settings = RaftCluster.stable().withSpareLag(Duration.ofSeconds(1));
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, settings)) {
      List<GroupId> groups = List.of(cluster.createGroup(), cluster.createGroup());
      NodeId leader = cluster.leader(groups.getFirst());
      cluster.transferLeadership(groups.getLast(), leader);
      NodeId deferred =
          await()
              .pollInterval(Duration.ofMillis(1))
              .until(() -> writeAndFindDeferred(cluster, groups, leader), Optional::isPresent)
              .orElseThrow();

      CompletableFuture<Void> resumed = new CompletableFuture<>();
      cluster.others(leader).stream()
          .filter(node -> !node.equals(deferred))
          .forEach(node -> cluster.delayRpcsTo(node, resumed));
      try {
        for (int i = 0; i < 20; i++) {
          groups.forEach(group -> cluster.write(group, "without the selected follower"));
        }
      } finally {
        resumed.complete(null);
      }
      assertThat(cluster.halts()).isEmpty();
    }
  }

  /** Writes to each group, and returns a follower from which all of them hold the entry back. */
  private static Optional<NodeId> writeAndFindDeferred(
      RaftCluster cluster, List<GroupId> groups, NodeId leader) {
    groups.forEach(group -> cluster.write(group, "entry"));
    return cluster.others(leader).stream()
        .filter(node ->
            groups.stream()
                .map(group -> (Replica) cluster.log(leader, group))
                .allMatch(replica ->
                    replica.deferredFollowers().holdsBack(node, replica.committedIndex())))
        .findAny();
  }
}
