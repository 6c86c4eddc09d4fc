package io.flotilla.node.session;

import io.flotilla.node.resp.Connection;
import java.util.EnumSet;
import java.util.Set;

/**
 * The reasons a session accepts no further requests. While any reason is set nothing is decoded, so
 * later requests wait too.
 *
 * <pre>
 *   IN_ORDER      a request observes, changes or emits what       ── the earlier replies are ready
 *                 earlier requests may still change
 *   COMMITS       the same, for writes across shards that have    ── their COMMITs have an outcome
 *                 had their replies
 *   NO_LEADER     a request waits for its shard to have a known   ── a new view or leader, or timeout
 *                 leader, or for its slot's cutover to end
 *   PAUSED        a request waits for CLIENT PAUSE to end         ── UNPAUSE, or the pause expires
 *   PUSHES        a request waits for a {@link PushSource}        ── earlier pushes have arrived
 *   REPLY_MEMORY  a node command is likely to have a large reply  ── the node has memory for replies
 *   LIMIT_CHECKS  EXEC waits for its {@link TransactionLimits}    ── they have a result
 *   PARKED        requests failed without effect: {@link ParkedRequests} ── each has its reply
 *   BLOCKED       a blocking command has started                  ── its reply is ready
 *   HELD          a running command must not be overtaken         ── its reply is ready
 *   BACKPRESSURE  a shard has applied backpressure                ── the shard releases it
 *   YIELDING      its commands have kept the loop busy too long   ── the loop's next pass
 *   EXECUTING     an EXEC's node commands take several passes     ── the last one has started
 *   CHANGING_SESSION  an EXEC has node commands or a SELECT      ── its reply is ready
 *   CLOSING       the connection closes after its replies         ── never
 * </pre>
 *
 * <p>The first seven hold the request in the {@link CommandDispatcher}; there is at most one, since
 * nothing is decoded after it. When such a wait ends, the request is dispatched again from the
 * start and may hit another reason.
 */
final class SessionPauseReasons {
  enum Reason {
    IN_ORDER,
    COMMITS,
    NO_LEADER,
    PAUSED,
    PUSHES,
    REPLY_MEMORY,
    LIMIT_CHECKS,
    PARKED,
    BLOCKED,
    HELD,
    BACKPRESSURE,
    YIELDING,
    EXECUTING,
    CHANGING_SESSION,
    CLOSING
  }

  private final Connection connection;
  private final Set<Reason> reasons = EnumSet.noneOf(Reason.class);

  SessionPauseReasons(Connection connection) {
    this.connection = connection;
  }

  boolean has(Reason reason) {
    return reasons.contains(reason);
  }

  boolean hasAnyExcept(Reason ignored) {
    return reasons.size() > (reasons.contains(ignored) ? 1 : 0);
  }

  void begin(Reason reason) {
    reasons.add(reason);
    connection.stall();
  }

  /**
   * Clears a reason. The caller must call {@link #resume} once it has finished changing reasons.
   */
  void end(Reason reason) {
    reasons.remove(reason);
  }

  /** Resumes decoding requests if no reason remains. */
  void resume() {
    if (reasons.isEmpty()) {
      connection.resume();
    }
  }
}
