package io.flotilla.node.raft;

import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.statemachine.ids.NodeId;
import java.util.Objects;

/**
 * Sets up a follower that missed entries which have since been purged, so that it needs a snapshot.
 */
final class LaggingReplica {
  private LaggingReplica() {}

  /**
   * Stops a follower, writes entries without it, and has the others purge their logs.
   *
   * @return the last entry's position; the follower is still stopped
   */
  static LogPosition leaveBehind(
      RaftCluster cluster, GroupId group, NodeId follower, int entries, String text) {
    cluster.stop(follower);
    NodeId leader = cluster.leader(group);
    TestProposal last = cluster.propose(leader, group, "first");
    for (int i = 0; i < entries; i++) {
      last = cluster.propose(leader, group, i + text);
      if (i % 50 == 0) {
        RaftCluster.awaitEvent(last, "applied");
      }
    }
    RaftCluster.awaitEvent(last, "applied");
    LogPosition end = Objects.requireNonNull(last.position());
    for (NodeId node : cluster.others(follower)) {
      cluster.awaitApplied(node, group, end.index());
      cluster.host(node).takeSnapshot(group).join();
      await("a purged log")
          .until(() -> Objects.requireNonNull(cluster.host(node).status(group)).logFirst() > 2);
    }
    return end;
  }
}
