package io.flotilla.node.rpc;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import java.time.Duration;

/** This node's part in a consistency check. The node must belong to a cluster. */
public interface ConsistencyCheckHandler {
  /** Commits a CHECK entry in a group that this node leads. */
  LogPosition check(GroupId group, long checkId, Duration timeout);

  /**
   * Returns the digest that the local replica computed at that CHECK entry, whose index is 0 if
   * unknown.
   */
  Digest digest(GroupId group, long checkId, long index, Duration timeout);

  /**
   * A digest and the log index at which it was computed.
   *
   * @param members the replica's configuration at that index, as canonical text; empty if unknown
   */
  record Digest(long index, String hex, String members) {}
}
