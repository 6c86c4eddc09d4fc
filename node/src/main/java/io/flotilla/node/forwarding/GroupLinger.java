package io.flotilla.node.forwarding;

import java.util.concurrent.TimeUnit;

/**
 * Delays a connection's next group until the callers of its last one are back. Callers that share a
 * connection otherwise settle into two halves that take turns, with twice the rounds.
 *
 * <p>It applies only to a connection that has sent requests during a job, and only for as long as
 * waiting enlarges its groups. Confined to the connection's loop.
 */
final class GroupLinger {
  private static final long MAX_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  private boolean isShared;
  private int queuedAtStart;
  private long startedNanos;

  /** The requests that it waits for, and until when; 0 if it does not wait. */
  private int expected;

  private long untilNanos;

  /** The requests when it began to wait; 0 before that. */
  private int queuedAtFirst;

  /** Called with the connection's number of requests when a job starts. */
  void started(int queued, long nowNanos) {
    queuedAtStart = queued;
    startedNanos = nowNanos;
  }

  /** Called when that job has its replies, with a number that still includes its requests. */
  void replied(int queued, long nowNanos) {
    isShared |= queued > queuedAtStart;
    expected = isShared ? Math.min(queued, ForwardingStrand.MAX_RUN_CALLS) : 0;
    untilNanos = nowNanos + Math.min((nowNanos - startedNanos) / 2, MAX_NANOS);
    queuedAtFirst = 0;
  }

  /** Whether {@link #remainingNanos} may be positive. */
  boolean isActive() {
    return expected > 0;
  }

  /** How much longer this many requests should wait for others. */
  long remainingNanos(int queued, long nowNanos) {
    if (queued < expected && untilNanos - nowNanos > 0) {
      queuedAtFirst = queuedAtFirst == 0 ? queued : queuedAtFirst;
      return untilNanos - nowNanos;
    }
    isShared &= queued > queuedAtFirst;
    expected = 0;
    return 0;
  }
}
