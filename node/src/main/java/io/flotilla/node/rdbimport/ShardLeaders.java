package io.flotilla.node.rdbimport;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;

/** Sends import work to a shard's current leader. */
@FunctionalInterface
public interface ShardLeaders {
  /**
   * Executes the request once on the shard's leader and waits for the result. Cluster failures are
   * never thrown: if there is no leader or no response, each outcome reports it. Thread-safe.
   */
  LoadResponse load(GroupId group, LoadRequest request);
}
