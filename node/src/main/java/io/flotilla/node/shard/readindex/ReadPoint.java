package io.flotilla.node.shard.readindex;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.consensus.ShardLog.Voters;

/**
 * The term, read index and voters that a leader captures in order to confirm that it had not been
 * deposed when it took the read index.
 *
 * <p><b>Correctness depends on the order of these steps.</b> Each getter of {@link ShardLog} is a
 * separate read, and the division may change between any two of them:
 *
 * <ol>
 *   <li>Read the current term, t. All later steps refer to t.
 *   <li>Check that the division is the leader and is ready. Ratis changes the role before it raises
 *       the term; checking readiness first could pair the leadership of an old term with a newer
 *       term, which every voter would acknowledge.
 *   <li>Check that the last applied entry has term t. Then the leadership of step 2 belongs to t,
 *       and everything committed by earlier leaders is at or below the commit index.
 *   <li>Take the commit index as the read index. Everything this leader has acknowledged is at or
 *       below it.
 *   <li>Read the voters. This follows the read index so that any configuration this leader had
 *       appended by then is included.
 *   <li>Check that the current term is still t.
 * </ol>
 *
 * A quorum that responds with t to a request sent after step 6 had not voted for any later leader
 * at step 4. So no later leader had been elected by then, and none had acknowledged a write above
 * the read index (docs/internals/replication.md#reads; the ReadIndex method of Ongaro's thesis,
 * §6.4, with terms instead of heartbeats).
 */
public sealed interface ReadPoint {

  /** A read point that a quorum can confirm. */
  record Point(long term, long readIndex, Voters voters) implements ReadPoint {}

  /** No read point: this replica cannot serve reads now. */
  record None(Failure cause) implements ReadPoint {}

  /**
   * Strategy for taking a read point. Exists only so that tests can show that other step orders
   * serve stale reads.
   */
  interface Taker {
    ReadPoint take(ShardLog log);
  }

  /** Takes a read point in the only safe order. */
  static ReadPoint take(ShardLog log) {
    long term = log.currentTerm();
    if (!log.isLeaderReady()) {
      return none(log);
    }
    if (log.lastApplied().term() != term) {
      return none(log);
    }
    long readIndex = log.committedIndex();
    Voters voters = log.voters();
    if (log.currentTerm() != term) {
      return none(log);
    }
    return new Point(term, readIndex, voters);
  }

  private static None none(ShardLog log) {
    if (log.isLeader()) {
      return new None(new Failure.NotReady("the leader has not yet applied an entry of its term"));
    }
    LeaderHint hint = log.leader();
    return new None(new Failure.NotLeader(hint));
  }
}
