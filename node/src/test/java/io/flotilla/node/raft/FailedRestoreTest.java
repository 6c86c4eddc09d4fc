package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A state machine drops its state before it reads a snapshot, so a failure leaves it empty. */
@Tag("cluster")
final class FailedRestoreTest {
  @Test
  void failedInstallHaltsReplicaBeforeNextTask(@TempDir Path dir) throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId node = cluster.nodes().getFirst();
      LogPosition last = cluster.write(group, "entry");
      Replica replica =
          ((RatisStateMachine) cluster.division(node, group).getStateMachine()).replica();
      AtomicBoolean served = new AtomicBoolean();
      InputStream unreadable =
          new InputStream() {
            @Override
            public int read() throws IOException {
              replica.post(() -> served.set(true));
              throw new IOException("unreadable");
            }

            @Override
            public int read(byte[] into, int offset, int length) throws IOException {
              return read();
            }
          };

      assertThatThrownBy(() -> replica.install(last, unreadable)).hasMessage("unreadable");
      replica.loop().close();

      assertThat(cluster.halts()).singleElement().asString().contains("snapshot");
      assertThat(served).isFalse();
    }
  }
}
