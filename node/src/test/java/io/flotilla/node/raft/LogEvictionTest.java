package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.metadata.NodeId;
import java.nio.file.Path;
import java.util.List;
import org.apache.ratis.protocol.RaftGroupId;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A log cannot wait for a thread that has ended; and a new version of Ratis must not hide it
 * unseen.
 */
@Tag("cluster")
final class LogEvictionTest {
  @Test
  void theThreadEndsBeforeTheLogIsClosed(@TempDir Path directory) throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(directory, 1, RaftCluster.quick())) {
      NodeId node = cluster.nodes().getFirst();
      String name = node.hex() + "@" + RaftGroupId.valueOf(cluster.createGroup().uuid());
      List<Thread> evicting =
          Thread.getAllStackTraces().keySet().stream()
              .filter(thread ->
                  thread.getName().startsWith(name) && thread.getName().contains("cacheEviction"))
              .toList();

      cluster.host(node).replicas().forEach(LogEviction::end);

      assertThat(evicting).isNotEmpty().noneMatch(Thread::isAlive);
    }
  }
}
