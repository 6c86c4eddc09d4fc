package io.flotilla.node.raft;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.util.concurrent.CountDownLatch;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.util.CodeInjectionForTesting;

/**
 * Simulates a stalled disk on one node: the logs of one or all of its replicas accept entries but
 * write none until it resumes.
 *
 * <p>Uses Ratis's test hook at the start of the log writer thread, so it affects only replicas
 * opened afterward. The hook is global to the JVM, so only one instance may exist at a time.
 */
final class StalledDisk implements AutoCloseable {
  private static final String LOG_WRITER = "SegmentedRaftLogWorker.runWorker";

  private final CountDownLatch resumed = new CountDownLatch(1);

  StalledDisk(NodeId node) {
    this(node, "");
  }

  StalledDisk(NodeId node, GroupId group) {
    this(node, RaftGroupId.valueOf(group.uuid()).toString());
  }

  /**
   * @param group a substring of the name of the group's log writer thread
   */
  private StalledDisk(NodeId node, String group) {
    CodeInjectionForTesting.put(
        LOG_WRITER,
        (local, remote, args) -> {
          if (node.hex().equals(String.valueOf(local))
              && Thread.currentThread().getName().contains(group)) {
            try {
              resumed.await();
            } catch (InterruptedException e) {
              Thread.currentThread().interrupt();
            }
          }
          return false;
        });
  }

  void resume() {
    resumed.countDown();
  }

  @Override
  public void close() {
    resume();
    CodeInjectionForTesting.remove(LOG_WRITER);
  }
}
