package io.flotilla.node.shard;

import io.flotilla.node.timing.MajorityClock;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Source of the timestamps that a leader puts on its entries (docs/architecture.md#determinism,
 * Time).
 *
 * <p>All expiration in a shard follows these timestamps, so they must neither go backward (an
 * expired key would reappear) nor jump forward (keys would expire too early). In each term the
 * clock starts at the cluster's time, and is raised to the replicated clock once the leader has
 * applied all earlier terms. It then advances with {@code nanoTime}, 10% faster or slower while it
 * differs from the cluster's time, so it follows an operator's correction without jumping or
 * stopping. Rejected alternative: following the cluster's time with the replicated clock as a lower
 * bound, which stops for an hour when the clocks are set back by an hour.
 *
 * <p>Invariant: apart from that raise and a {@link #reset}, {@link #nowMillis} never decreases
 * within a term, and while {@code nanoTime} advances by n it advances by 9n/10 to 11n/10.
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
     * Called when leader time and the cluster's time differ by more than the threshold.
     *
     * @param aheadMillis leader time minus the cluster's time
     */
    void onSkew(long aheadMillis);
  }

  private static final long NO_TERM = Long.MIN_VALUE;

  private final LongSupplier nanoTime;
  private final LongSupplier clusterMillis;
  private final BooleanSupplier isTimeKnown;
  private final LongSupplier currentTerm;
  private final Alarm alarm;

  private long millis;
  private long nanosOfMilli;
  private long lastNanos;
  private boolean alarmed;

  /** The term of {@link #millis}. A leader can propose before its shard loop learns of the term. */
  private long startedTerm = NO_TERM;

  private long resetTerm = NO_TERM;
  private long replicatedTerm = NO_TERM;
  private long replicatedMillis;

  LeaderClock(
      LongSupplier nanoTime,
      LongSupplier clusterMillis,
      BooleanSupplier isTimeKnown,
      LongSupplier currentTerm,
      Alarm alarm) {
    this.nanoTime = nanoTime;
    this.clusterMillis = clusterMillis;
    this.isTimeKnown = isTimeKnown;
    this.currentTerm = currentTerm;
    this.alarm = alarm;
  }

  /**
   * Records the replicated clock after an entry of that term. It counts only in the same term,
   * because an entry that is not applied yet may set it back.
   */
  synchronized void applied(long term, long replicatedClockMillis) {
    replicatedTerm = term;
    replicatedMillis = replicatedClockMillis;
  }

  /** Jumps to the cluster's time and returns it, if that term is still the current one. */
  synchronized long reset(long term) {
    if (term == currentTerm.getAsLong()) {
      resetTerm = term;
      start(term);
    }
    return nowMillis();
  }

  private void start(long term) {
    startedTerm = term;
    millis = clusterMillis.getAsLong();
    lastNanos = nanoTime.getAsLong();
    nanosOfMilli = 0;
    alarmed = false;
  }

  /** How far the shard's time is ahead of the cluster's; 0 while that is unknown. */
  synchronized long aheadMillis() {
    long now = nowMillis();
    return now == 0
        ? 0
        : Math.max(now, replicatedTerm == startedTerm ? replicatedMillis : 0)
            - clusterMillis.getAsLong();
  }

  /**
   * Leader time, in milliseconds since the epoch. It is 0, which expires nothing, until the
   * cluster's time is known.
   */
  synchronized long nowMillis() {
    long term = currentTerm.getAsLong();
    if (term != startedTerm) {
      if (!isTimeKnown.getAsBoolean()) {
        nanosOfMilli = 0;
        return 0;
      }
      start(term);
    }
    long nanos = nanoTime.getAsLong();
    long wall = clusterMillis.getAsLong();
    long elapsed = Math.max(0, nanos - lastNanos);
    lastNanos = nanos;
    long maxSlew = elapsed / SLEW;
    long skewMillis = Math.clamp(wall - millis, -MAX_SKEW_MILLIS, MAX_SKEW_MILLIS);
    long behindNanos = skewMillis * NANOS_PER_MILLI - nanosOfMilli - elapsed;
    if (behindNanos < 0) {
      // The cluster's time is truncated, so any time within its millisecond may be exact.
      behindNanos = Math.min(0, behindNanos + NANOS_PER_MILLI - 1);
    }
    nanosOfMilli += elapsed + Math.clamp(behindNanos, -maxSlew, maxSlew);
    millis += nanosOfMilli / NANOS_PER_MILLI;
    nanosOfMilli %= NANOS_PER_MILLI;
    if (replicatedTerm == term && resetTerm != term && replicatedMillis > millis) {
      millis = replicatedMillis;
      nanosOfMilli = 0;
    }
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
    if (!MajorityClock.isAlarming(ahead)) {
      alarmed = false;
    } else if (!alarmed) {
      alarmed = true;
      alarm.onSkew(ahead);
    }
  }
}
