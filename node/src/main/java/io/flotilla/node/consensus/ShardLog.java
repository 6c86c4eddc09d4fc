package io.flotilla.node.consensus;

import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The local replica's view of a Raft group's log: the interface between Flotilla and Apache Ratis.
 *
 * <p>Contract: no method blocks, sleeps or throws because of cluster state (a stopped group rejects
 * proposals). All methods may be called from any thread. The getters are single volatile reads of
 * the local Raft division and may be stale immediately; reads are safe because of the order in
 * which {@code ReadIndexRounds} calls them (docs/internals/replication.md#reads).
 */
public interface ShardLog {
  GroupId group();

  /** The local node. */
  NodeId self();

  /**
   * Submits an entry to the local leader's log. Entries from one thread are appended in call order.
   * See {@link Proposal} for the callbacks. May be called on the group's loop, including from
   * apply, which is where the next batch is sent.
   */
  void propose(Proposal proposal);

  /** The current term of the local division. It is raised and persisted before a vote is sent. */
  long currentTerm();

  /** Whether the local division is leader and has applied an entry of its own term. */
  boolean isLeaderReady();

  /** Whether the local division considers itself the leader, ready or not. */
  boolean isLeader();

  /** Whether the state machine is on disk, or has waited for memory for seconds. */
  default boolean isShortOfMemory() {
    return false;
  }

  /** The highest index known to be committed here. */
  long committedIndex();

  /**
   * The last position that the group's state machine has applied on its loop, including Ratis's
   * internal entries.
   */
  LogPosition lastApplied();

  /** The leader as the local division knows it, with the term in which it leads. */
  @Nullable LeaderHint leader();

  /**
   * The voters of the current configuration and, during joint consensus, of the old one (otherwise
   * empty).
   */
  Voters voters();

  /**
   * The number of other voters that have reported to this leader that the entry at this index is on
   * disk; 0 if this replica is not the leader. Meant for on-demand use by commands, not for every
   * entry.
   */
  int followersPersisted(long index);

  /**
   * For the next few seconds, makes this leader notify the follower of each commit immediately
   * instead of with the next entry or heartbeat. Costs one message per entry. Implementations may
   * ignore this hint.
   */
  default void sendCommitsEagerly(NodeId follower) {}

  /**
   * Sets whether this replica, while it is a follower, may delay committed entries by up to 100 ms
   * to apply them in batches. Initially it may not; turning it off applies the delayed entries.
   */
  default void setBatchedApply(boolean enabled) {}

  /** The last index that a follower has acknowledged to this leader; −1 if that is unknown. */
  default long matchIndex(NodeId follower) {
    return -1;
  }

  /** An upper bound of the committed entries that this replica has acknowledged, in any process. */
  default long persistedIndex() {
    return Long.MAX_VALUE;
  }

  /**
   * False only if no entry after this index passes the test. It reads no disk, and is only for
   * {@link ReplicationHooks#limitCommit}.
   */
  default boolean mayHaveEntry(long afterIndex, Predicate<ByteBuffer> test) {
    return true;
  }

  /** Makes this leader ask {@link ReplicationHooks#limitCommit} again. */
  default void recheckCommit() {}

  /** Steps down if this replica is the leader, optionally hinting at a successor. Never blocks. */
  void stepDown(String reason);

  /** The presumed leader. The hint with the highest term wins. */
  record LeaderHint(long term, NodeId node) {}

  /** The voter sets that each need their own quorum; listeners are in neither. */
  record Voters(Set<NodeId> current, Set<NodeId> old) {}
}
