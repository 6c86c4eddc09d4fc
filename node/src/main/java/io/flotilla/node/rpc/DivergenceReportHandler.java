package io.flotilla.node.rpc;

import io.flotilla.node.consensus.GroupId;

/**
 * Receives reports that one of this node's replicas may have diverged. The node must belong to a
 * cluster.
 */
public interface DivergenceReportHandler {
  /**
   * Asynchronously checks whether the local replica differs from the majority at that CHECK entry.
   */
  void verifySuspectedReplica(GroupId group, long checkId, long index);
}
