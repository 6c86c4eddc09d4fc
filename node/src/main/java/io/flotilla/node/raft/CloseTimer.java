package io.flotilla.node.raft;

/**
 * Decides when a replica that Ratis is closing, but that has not reported its removal, counts as
 * dead. A removed replica first drains its committed entries and reports afterwards, so each of the
 * two phases has its own timeout.
 */
final class CloseTimer {
  /** How long a closed replica may take to report that it was removed from its group. */
  static final long REPORT_MILLIS_MAX = 2_000;

  /** How long a removed replica may take to apply its remaining entries before it closes. */
  static final long DRAIN_MILLIS_MAX = 600_000;

  private boolean draining;
  private long phaseStartMillis;

  CloseTimer(boolean draining, long nowMillis) {
    this.draining = draining;
    this.phaseStartMillis = nowMillis;
  }

  /** Records the replica's current phase, and returns whether that phase has timed out. */
  boolean isOverdue(boolean drainingNow, long nowMillis) {
    if (draining && !drainingNow) {
      phaseStartMillis = nowMillis;
    }
    draining = drainingNow;
    return nowMillis - phaseStartMillis > (draining ? DRAIN_MILLIS_MAX : REPORT_MILLIS_MAX);
  }
}
