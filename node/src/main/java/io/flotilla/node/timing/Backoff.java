package io.flotilla.node.timing;

import java.time.Duration;

/**
 * Keeps a role from a node for some time after it has failed in it. The delay grows exponentially
 * if the node fails again soon after it has returned, and shrinks again while it does not. Only
 * time forgives: any number of successes can fit between two pauses. Not thread-safe.
 */
public final class Backoff {
  private final long firstNanos;
  private final int growth;
  private final long maxNanos;
  private final long forgivenNanos;

  /** The recent failures, up to the number that reaches the maximum delay. */
  private long failures;

  private long endNanos;

  /**
   * @param forgivenAfter how long the node must work to undo one growth of the delay
   */
  public Backoff(Duration first, int growth, Duration max, Duration forgivenAfter) {
    this.firstNanos = first.toNanos();
    this.growth = growth;
    this.maxNanos = max.toNanos();
    this.forgivenNanos = forgivenAfter.toNanos();
  }

  /** The maximum is short, because the other nodes carry this one's share in the meantime. */
  public static Backoff ofLeadership() {
    return new Backoff(Duration.ofSeconds(3), 2, Duration.ofSeconds(160), Duration.ofMinutes(1));
  }

  /** Restarts the delay. A failure during the delay continues the previous one. */
  public void fail(long nowNanos) {
    if (!isActive(nowNanos)) {
      failures = failures == 0 ? 0 : Math.max(0, failures - (nowNanos - endNanos) / forgivenNanos);
      if (failures == 0 || delayNanos() < maxNanos) {
        failures++;
      }
    }
    endNanos = nowNanos + delayNanos();
  }

  private long delayNanos() {
    return (long) Math.min(firstNanos * Math.pow(growth, failures - 1.0), (double) maxNanos);
  }

  public boolean isActive(long nowNanos) {
    return failures > 0 && nowNanos - endNanos < 0;
  }

  /** Whether the latest failure followed another one closely. */
  public boolean isRepeated() {
    return failures > 1;
  }

  /** Returns the rest of an active delay, rounded up. */
  public long remainingSeconds(long nowNanos) {
    return Math.ceilDiv(endNanos - nowNanos, Duration.ofSeconds(1).toNanos());
  }

  public void reset() {
    failures = 0;
  }
}
