package io.flotilla.node.shard.lease;

import io.flotilla.node.timing.Backoff;
import java.time.Duration;

/**
 * A leader's record of one follower's leases. Commits wait for the follower until the last lease
 * has ended, whatever happens to its connection or its membership.
 *
 * <p>A follower that delays a commit for too long is refused further leases: briefly if that is
 * rare, as with a collector's pause, and for up to five seconds if it recurs.
 *
 * <p>Guarded by its {@link CommitLimit}.
 */
final class Hold {
  private static final long MAX_LAG_NANOS = Lease.RENEWAL_NANOS;
  private static final Duration MAX_REFUSAL = Duration.ofSeconds(5);
  private static final int REFUSAL_GROWTH = 10;

  /** A lag is rare if the follower has kept up for this long before it. */
  private static final Duration FORGIVEN_AFTER = Duration.ofSeconds(1);

  private static final long NONE = -1;

  private final Backoff refusal =
      new Backoff(Duration.ofNanos(Lease.WAIT_NANOS), REFUSAL_GROWTH, MAX_REFUSAL, FORGIVEN_AFTER);
  private long endNanos;
  private long requestedNanos;

  /**
   * What it must have before a new hold begins: the commits at its last request, and any that it
   * delayed.
   */
  private long requiredIndex;

  /** The quorum's index when the follower fell behind it, and that time. */
  private long awaitedIndex = NONE;

  private long awaitedNanos;

  /** The highest index that the follower has reported during a hold. */
  private long matchedIndex = NONE;

  Hold(long nowNanos, long committedIndex) {
    endNanos = nowNanos;
    requiredIndex = committedIndex;
  }

  long remainingNanos(long nowNanos) {
    return endNanos - nowNanos;
  }

  /** Whether a commit check may return this index. */
  boolean allows(long nowNanos, long index) {
    return remainingNanos(nowNanos) <= 0 || index <= matchedIndex;
  }

  boolean isUnused(long nowNanos) {
    return nowNanos - requestedNanos > 2 * MAX_REFUSAL.toNanos();
  }

  /** Begins or extends the hold unless the follower lags, and returns whether it has. */
  boolean extend(long nowNanos, long matchIndex, long committedIndex) {
    checkLag(nowNanos);
    boolean keepsUp = remainingNanos(nowNanos) > 0 || matchIndex >= requiredIndex;
    requiredIndex = Math.max(requiredIndex, committedIndex);
    requestedNanos = nowNanos;
    if (!keepsUp || refusal.isActive(nowNanos)) {
      return false;
    }
    endNanos = nowNanos + Lease.WAIT_NANOS;
    return true;
  }

  /** Records the follower's progress at a commit check during the hold. */
  void recordProgress(long nowNanos, long matchIndex, long quorumIndex) {
    matchedIndex = Math.max(matchedIndex, matchIndex);
    checkLag(nowNanos);
    if (refusal.isActive(nowNanos) || matchIndex < awaitedIndex) {
      return;
    }
    awaitedIndex = matchIndex < quorumIndex ? quorumIndex : NONE;
    awaitedNanos = nowNanos;
  }

  private void checkLag(long nowNanos) {
    if (awaitedIndex != NONE && nowNanos - awaitedNanos > MAX_LAG_NANOS) {
      refusal.fail(nowNanos);
      requiredIndex = Math.max(requiredIndex, awaitedIndex);
      awaitedIndex = NONE;
    }
  }
}
