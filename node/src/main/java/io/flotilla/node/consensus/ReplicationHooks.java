package io.flotilla.node.consensus;

import java.nio.ByteBuffer;

/**
 * The points at which leases take part in replication. Called on any thread, under Ratis's locks;
 * must not block.
 */
public interface ReplicationHooks {
  ReplicationHooks NONE = new ReplicationHooks() {};

  /** Called after this replica has won an election. */
  default void elected(long term) {}

  /**
   * Returns the last index that this leader may commit now. If that is below the quorum's, {@link
   * ShardLog#recheckCommit} must follow.
   */
  default long limitCommit(long term, long quorumIndex) {
    return quorumIndex;
  }

  /** Whether {@link #received} is needed now. */
  default boolean observesEntries() {
    return false;
  }

  /**
   * Called before a follower appends or rejects an entry from the leader of this term. The bytes
   * stay valid.
   */
  default void received(long leaderTerm, long index, ByteBuffer entry) {}
}
