package io.flotilla.node.consensus;

import java.nio.ByteBuffer;

/**
 * An entry proposed to a group's log, with callbacks for its outcome.
 *
 * <pre>
 *   propose ──▶ rejected                                    definitely not applied
 *      │
 *      ▼
 *   appended ──▶ apply(own = this)                          applied
 *      │
 *      ├──▶ unknown ──▶ apply(own = this)                   applied after all, even under another leader
 *      │       │
 *      │       └──────▶ overwritten                         definitely not applied after all
 *      └──▶ (the process dies: no further callback)
 * </pre>
 *
 * <p>{@link #rejected}, {@link #unknown} and {@link #overwritten} are called on the group's loop,
 * never from within {@code propose}, and at most once each. No callback may ever follow {@code
 * unknown} (the replica installed a snapshot from another node), so callers need their own
 * deadline.
 */
public interface Proposal {
  /**
   * The entry's bytes, from position 0 to the limit. Read-only, and stable until there is an
   * outcome.
   */
  ByteBuffer entry();

  /** Called if the entry did not reach the log, so it is definitely not applied. */
  void rejected(Rejection reason);

  /**
   * Called when the entry is appended, uncommitted, at this position of the local log. Precedes
   * every other outcome except {@code rejected}. Runs on the proposing thread under Raft's lock, so
   * it must only record the position.
   */
  default void appended(LogPosition position) {}

  /**
   * Called if the entry may or may not be committed later: leadership was lost, or the log is
   * closing.
   */
  void unknown(String reason);

  /**
   * Called after {@link #unknown} if another entry was applied at this entry's index, so it is
   * definitely not applied.
   */
  default void overwritten() {}

  /** The reason an entry definitely did not reach the log. */
  enum Rejection {
    /** This replica is not the group's leader. */
    NOT_LEADER,
    /** This replica is the leader, but has not yet applied an entry of its own term. */
    NOT_READY,
    /** The log's own queue is full. */
    OVERLOADED,
    /** The group is stopping or stopped. */
    CLOSED
  }
}
