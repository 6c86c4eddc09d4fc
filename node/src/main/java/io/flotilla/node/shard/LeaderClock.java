package io.flotilla.node.shard;

import io.flotilla.node.shard.hooks.Clocks;
import java.util.function.LongSupplier;

/**
 * Source of the timestamps that a leader puts on its entries (docs/architecture.md#determinism,
 * Time).
 *
 * <p>All expiration in a shard follows these timestamps, so they must neither go backward (an
 * expired key would reappear) nor jump forward (keys would expire too early). On election the clock
 * starts at the later of the replicated clock and the wall clock. It then advances with {@code
 * nanoTime}, 10% faster or slower while it differs from the wall clock, so it follows an operator's
 * correction without jumping or stopping. Rejected alternative: following the wall clock with the
 * replicated clock as a lower bound, which stops for an hour when the wall clock is set back by an
 * hour.
 *
 * <p>Invariant: between two elections {@link #nowMillis} never decreases, and while {@code
 * nanoTime} advances by n it advances by at least 9n/10 and at most 11n/10.
 *
 * <p>Thread-safe. The time sources are injected so that tests can advance them.
 */
final class LeaderClock {
  /** The clock runs at most one part in this many faster or slower than {@code nanoTime}. */
  static final long SLEW = 10;

  private static final long NANOS_PER_MILLI = 1_000_000;

  /** Thirty years; keeps the nanosecond arithmetic far from overflow. */
  private static final long MAX_SKEW_MILLIS = 1_000_000_000_000L;

  /**
   * Receives clock skew warnings for the operator. Called under the clock's lock, so it must return
   * quickly.
   */
  interface Alarm {
    /**
     * Called when leader time and the wall clock differ by more than the threshold.
     *
     * @param aheadMillis leader time minus wall clock
     */
    void onSkew(long aheadMillis);
  }

  private final LongSupplier nanoTime;
  private final LongSupplier wallMillis;
  private final Alarm alarm;

  private long millis;
  private long nanosOfMilli;
  private long lastNanos;
  private boolean alarmed;

  LeaderClock(LongSupplier nanoTime, LongSupplier wallMillis, Alarm alarm) {
    this.nanoTime = nanoTime;
    this.wallMillis = wallMillis;
    this.alarm = alarm;
    this.lastNanos = nanoTime.getAsLong();
    this.millis = wallMillis.getAsLong();
  }

  /** Starts a term. From now on, the time is at least the replicated clock's. */
  synchronized void elected(long replicatedClockMillis) {
    long wall = wallMillis.getAsLong();
    lastNanos = nanoTime.getAsLong();
    millis = Math.max(replicatedClockMillis, wall);
    nanosOfMilli = 0;
    alarmed = false;
    checkSkew(wall);
  }

  /**
   * Leader time, in milliseconds since the epoch. Meaningful only while this replica is the leader.
   */
  synchronized long nowMillis() {
    long nanos = nanoTime.getAsLong();
    long wall = wallMillis.getAsLong();
    long elapsed = Math.max(0, nanos - lastNanos);
    lastNanos = nanos;
    long maxSlew = elapsed / SLEW;
    long skewMillis = Math.clamp(wall - millis, -MAX_SKEW_MILLIS, MAX_SKEW_MILLIS);
    long behindNanos = skewMillis * NANOS_PER_MILLI - nanosOfMilli - elapsed;
    if (behindNanos < 0) {
      // The wall clock is truncated, so any time within its millisecond may be exact.
      behindNanos = Math.min(0, behindNanos + NANOS_PER_MILLI - 1);
    }
    nanosOfMilli += elapsed + Math.clamp(behindNanos, -maxSlew, maxSlew);
    millis += nanosOfMilli / NANOS_PER_MILLI;
    nanosOfMilli %= NANOS_PER_MILLI;
    checkSkew(wall);
    return millis;
  }

  /** The same in microseconds. */
  synchronized long nowMicros() {
    return nowMillis() * 1000 + nanosOfMilli / 1000;
  }

  /**
   * Raises the alarm once when the skew exceeds the threshold, and again only after the clocks have
   * converged.
   */
  private void checkSkew(long wall) {
    long ahead = millis - wall;
    if (Math.abs(ahead) <= Clocks.SKEW_ALARM_MILLIS) {
      alarmed = false;
    } else if (!alarmed) {
      alarmed = true;
      alarm.onSkew(ahead);
    }
  }
}
