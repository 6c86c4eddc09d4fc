package io.flotilla.node.shard.readindex;

import io.flotilla.node.consensus.GroupId;
import java.util.Map;

/**
 * A node's report to its peers on the progress of its shard replicas; see {@link ReplicaProgress}.
 *
 * @param wantsResponse whether the receiver should respond with its own report
 */
public record ProgressReport(boolean wantsResponse, Map<GroupId, Progress> replicas) {
  /**
   * The progress of one replica.
   *
   * @param applied the index of its last applied entry
   * @param leads whether it is the leader and has applied everything that earlier leaders committed
   * @param caughtUp whether it has applied everything that was acknowledged before it was opened
   * @param wantsEagerCommits whether it should be notified of commits immediately
   */
  public record Progress(
      long applied, boolean leads, boolean caughtUp, boolean wantsEagerCommits) {}
}
