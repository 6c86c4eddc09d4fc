package io.flotilla.node.consensus;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * The state machine that a Raft group drives: a shard's or the metadata state machine, wrapped in
 * the node's wiring.
 *
 * <p>All methods are called on the group's {@link ShardLoop}, one at a time and in log order. An
 * exception thrown by any of them terminates the process; the state machine reports its own errors
 * as replies, never as exceptions.
 */
public interface ReplicatedStateMachine {
  /** The {@link #applyCost} of an entry that may take long. */
  int UNBOUNDED_COST = Integer.MAX_VALUE;

  /**
   * Applies the committed entry at (term, index).
   *
   * @param entry its bytes; read-only and valid during the call
   * @param own the proposal, if this replica proposed the entry in the current process and still
   *     tracks it
   */
  void apply(long term, long index, ByteBuffer entry, @Nullable Proposal own);

  /**
   * An upper bound on the work of applying this replica's own proposal as the next entry, in units
   * of about a microsecond. A cheap entry may be applied on a thread that other groups depend on.
   */
  default int applyCost(Proposal own) {
    return UNBOUNDED_COST;
  }

  /**
   * Advances past an entry that carries nothing for the state machine (Raft's configuration and
   * metadata entries).
   */
  void pass(long term, long index);

  /** Called when the local division's view of the leader changes. */
  void leaderChanged(ShardLog.@Nullable LeaderHint leader, boolean selfIsLeader);

  /** Unlike the other methods, this may be called on any thread. */
  default ReplicationHooks hooks() {
    return ReplicationHooks.NONE;
  }

  /** Its state, unless that is always small. Called once, on any thread. */
  default @Nullable UnloadableState unloadableState() {
    return null;
  }

  /** Called when the local division, as leader, becomes ready to serve. */
  default void leaderReady() {}

  /**
   * Whether a snapshot taken now would contain the whole state. If not, that changes with a later
   * entry.
   */
  default boolean canSnapshot() {
    return true;
  }

  /** How much bulk loads added to the state in the last entry. */
  default long loadedBytes() {
    return 0;
  }

  /**
   * Starts a point-in-time snapshot at the last applied position. It is written on another thread
   * while the state machine keeps applying entries.
   */
  PendingSnapshot beginSnapshot();

  /**
   * Replaces the whole state with a snapshot written by {@link PendingSnapshot#writeTo}. If this
   * throws, the old state may be lost and the caller must not use the state machine again.
   */
  void restore(LogPosition position, InputStream snapshot) throws IOException;

  /** A point-in-time snapshot in progress. */
  interface PendingSnapshot {
    /** The log position of the snapshot. */
    LogPosition position();

    /** Writes the snapshot. Called once, off the loop; may block. */
    void writeTo(OutputStream out) throws IOException;

    /** Makes {@link #writeTo} stop pausing for the sake of clients. Thread-safe. */
    default void hurry() {}

    /** Makes a long {@link #writeTo} end soon, as if it had been superseded. Thread-safe. */
    default void abandon() {}

    /** Releases the snapshot, whether or not it was written. Idempotent and thread-safe. */
    void close();
  }
}
