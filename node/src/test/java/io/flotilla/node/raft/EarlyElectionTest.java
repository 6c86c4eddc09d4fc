package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Why: a leader whose process has ended is replaced without a time-out, and one follower's broken
 * link unseats nobody.
 */
@Tag("cluster")
final class EarlyElectionTest {
  /** Longer than any wait of the test, so that only an early election can raise the term. */
  private static final RaftSettings PATIENT =
      RaftCluster.quick()
          .withElectionTimeouts(
              TestTimeouts.WAIT.multipliedBy(10), TestTimeouts.WAIT.multipliedBy(12));

  @TempDir Path dir;

  @Test
  void followersStandWhenTheirLeadersLinksClose() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, PATIENT)) {
      GroupId group = growToThree(cluster);
      long term = cluster.write(group, "before").term();
      NodeId leader = cluster.leader(group);
      await()
          .until(() ->
              cluster.others(leader).stream()
                  .allMatch(node -> cluster.log(node, group).leader() != null));

      EarlyElection.maybeBegin(
          Objects.requireNonNull(cluster.host(cluster.others(leader).getFirst()).replica(group)),
          leader);
      await().during(Duration.ofSeconds(1)).until(() -> cluster.log(leader, group).isLeader());
      assertThat(cluster.write(group, "still").term()).isEqualTo(term);
      await()
          .until(() ->
              cluster.others(leader).stream()
                  .allMatch(node -> cluster.log(node, group).leader() != null));

      cluster.stop(leader);
      await()
          .until(() ->
              cluster.others(leader).stream()
                  .anyMatch(node -> cluster.log(node, group).currentTerm() > term));
    }
  }

  /**
   * One voter wins its first election for sure; a split vote of three would wait for the time-out.
   */
  private static GroupId growToThree(RaftCluster cluster) throws IOException {
    GroupId group = cluster.createGroup();
    for (int more = 0; more < 2; more++) {
      NodeId node = cluster.addNode();
      cluster.start(node).joinEmpty(group).join();
      CompletableFuture<Void> added =
          cluster
              .host(cluster.leader(group))
              .addMembers(group, List.of(cluster.peer(node)), List.of());
      await()
          .until(() -> {
            cluster.write(group, "in the stead of a heartbeat");
            return added.isDone();
          });
      added.join();
    }
    return group;
  }
}
