package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The preferred leader campaigns after 10 to 40 ms, but waits longer than that for the votes. */
@Tag("cluster")
final class SlowFirstElectionTest {
  private static final GroupId GROUP = new GroupId(new UUID(0xF107111AL, 0x510));

  /** The other nodes' timers never expire, so only the preferred leader can be elected. */
  private static final RaftSettings SETTINGS =
      RaftCluster.quick().withElectionTimeouts(Duration.ofHours(1), Duration.ofHours(2));

  @Test
  void preferredLeaderIsElectedWhenVotesTakeLongerThanItsFirstTimeout(@TempDir Path dir)
      throws IOException {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 0, SETTINGS)) {
      List<NodeId> nodes = List.of(cluster.addNode(), cluster.addNode(), cluster.addNode());
      NodeId preferred = nodes.getLast();
      cluster.firstLeaders(Map.of(GROUP, preferred));
      cluster.interceptRpcs((subject, request) ->
          request
              .get()
              .whenCompleteAsync(
                  (reply, failure) -> {},
                  CompletableFuture.delayedExecutor(100, TimeUnit.MILLISECONDS)));
      for (NodeId node : nodes) {
        cluster.start(node).createGroup(GROUP, cluster.voters(nodes).voters(), List.of()).join();
      }

      assertThat(cluster.leader(GROUP)).isEqualTo(preferred);
    }
  }
}
