package io.flotilla.node.backup;

import io.flotilla.proto.text.ProtocolMessage;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Decides whether and when a backup tries again to take its snapshot. */
final class SnapshotRetries {
  /** With backoff these span half a minute, enough for several elections. */
  private static final int MAX_FAILURES = 10;

  /** A shard's replicas write their own snapshots at the same time, for minutes if it is large. */
  private static final Duration MAX_BUSY_WAIT = Duration.ofMinutes(30);

  /** Waiting does not help, so only the other two replicas are tried. */
  private static final int FAILURES_PER_FULL_HEAP = 4;

  private static final long INITIAL_BACKOFF_MILLIS = 250;
  private static final long MAX_BACKOFF_MILLIS = 5_000;

  private long backoffMillis = INITIAL_BACKOFF_MILLIS;
  private long busyMillis;
  private int failures;

  /** Returns the delay after an attempt that failed for this reason, or null to give up. */
  @Nullable Duration delayAfter(String reason) {
    long delayMillis = backoffMillis;
    backoffMillis = Math.min(2 * backoffMillis, MAX_BACKOFF_MILLIS);
    if (ProtocolMessage.SNAPSHOT_IN_PROGRESS.isIn(reason)) {
      busyMillis += delayMillis;
    } else {
      failures += ProtocolMessage.NO_HEAP_FOR_COPY.isIn(reason) ? FAILURES_PER_FULL_HEAP : 1;
    }
    return failures < MAX_FAILURES && busyMillis <= MAX_BUSY_WAIT.toMillis()
        ? Duration.ofMillis(delayMillis)
        : null;
  }
}
