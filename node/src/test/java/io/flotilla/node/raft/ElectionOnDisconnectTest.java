package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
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
 * A leader whose process has exited is replaced without waiting for a timeout, and one follower's
 * broken link does not depose a leader.
 */
@Tag("cluster")
final class ElectionOnDisconnectTest {
  /** Longer than any wait of the test, so that only an early election can raise the term. */
  private static final RaftSettings LONG_TIMEOUTS =
      RaftCluster.quick()
          .withElectionTimeouts(
              TestTimeouts.WAIT.multipliedBy(10), TestTimeouts.WAIT.multipliedBy(12));

  @TempDir Path dir;

  @Test
  void followersCampaignWhenLeadersLinksClose() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, LONG_TIMEOUTS)) {
      GroupId group = growToThree(cluster);
      long term = cluster.write(group, "before").term();
      NodeId leader = cluster.leader(group);
      await()
          .until(() ->
              cluster.others(leader).stream()
                  .allMatch(node -> cluster.log(node, group).leader() != null));

      ElectionOnDisconnect.maybeStart(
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
   * A single voter always wins its first election; a split vote among three would wait for the
   * timeout.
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
