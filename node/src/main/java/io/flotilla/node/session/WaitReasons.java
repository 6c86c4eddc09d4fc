package io.flotilla.node.session;

import io.flotilla.node.resp.Connection;
import java.util.EnumSet;
import java.util.Set;

/**
 * Why a session takes no further request: as long as there is a reason, nothing is decoded, so what
 * came behind waits too.
 *
 * <pre>
 *   IN_TURN    a request waits for the replies before it, because it observes, changes or emits
 *              what they may still change                        ── those replies are there
 *   NO_LEADER  a request waits for the shard of its keys to have a leader that this node knows of,
 *              or for the end of its slot's cut-over
 *                                                   ── a new view or leader; or the deadline
 *   PAUSED     a request waits for the end of CLIENT PAUSE       ── UNPAUSE, or its time is over
 *   UNDONE     requests came back undone: see {@link Parking}    ── each has its reply
 *   BLOCKED    a command has begun that lets its client wait     ── its reply is there
 *   HELD       a command is under way that nothing may overtake  ── its reply is there
 *   PRESSED    a shard has asked for a rest                      ── it is relieved
 *   YIELDING   its commands have kept the loop busy for long     ── the loop's next pass
 *   EXECUTING  the node commands of an EXEC take several passes  ── the last has begun
 *   LEAVING    the connection ends behind its replies            ── never
 * </pre>
 *
 * <p>The first three keep the request ({@link CommandPath}): at most one, since nothing is decoded
 * behind it. At the end of such a wait the request is looked at from the beginning, so it may run
 * into another reason.
 */
final class WaitReasons {
  enum Reason {
    IN_TURN,
    NO_LEADER,
    PAUSED,
    UNDONE,
    BLOCKED,
    HELD,
    PRESSED,
    YIELDING,
    EXECUTING,
    LEAVING
  }

  private final Connection connection;
  private final Set<Reason> reasons = EnumSet.noneOf(Reason.class);

  WaitReasons(Connection connection) {
    this.connection = connection;
  }

  boolean has(Reason reason) {
    return reasons.contains(reason);
  }

  void begin(Reason reason) {
    reasons.add(reason);
    connection.stall();
  }

  /** Ends a reason; whoever has done so for good calls {@link #resume}. */
  void end(Reason reason) {
    reasons.remove(reason);
  }

  /** Lets requests come again if nothing speaks against it. */
  void resume() {
    if (reasons.isEmpty()) {
      connection.resume();
    }
  }
}
