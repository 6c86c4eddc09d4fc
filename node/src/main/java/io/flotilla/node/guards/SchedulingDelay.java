package io.flotilla.node.guards;

import io.flotilla.node.timing.Ticks;
import java.time.Duration;

/**
 * Measures how much of the recent time the process could not run, from the lateness of a periodic
 * task. The cause may be a CPU quota, a busy host, swapping or the collector. Not thread-safe.
 */
public final class SchedulingDelay {
  /** The interval between samples. It shares no factor with a CPU quota's period of 100 ms. */
  public static final Duration PERIOD = Duration.ofMillis(37);

  /** The same on an idle node, where it adds no wakeup. */
  public static final Duration IDLE_PERIOD = FaultDetector.PERIOD;

  /** Any timer may be this late. */
  private static final Duration TOLERANCE = Duration.ofMillis(10);

  /** The average covers about this many election timeouts, or seconds if those are shorter. */
  private static final int AVERAGED_TIMEOUTS = 3;

  /** Long enough for the {@link FaultDetector} to compare a pause with the other nodes'. */
  private static final Duration PAUSE_REPORTED_FOR = Duration.ofSeconds(2);

  /**
   * A measurement.
   *
   * @param percent the moving average of the share of time
   * @param paused whether a pause has just ended that was long enough to lose a leadership
   */
  public record Level(int percent, boolean paused) {
    public static final Level NONE = new Level(0, false);
  }

  private final double averagedNanos;
  private final long longPauseNanos;
  private long sampledNanos;
  private boolean wasIdle;
  private double share;
  private long pauseReportedUntilNanos;

  public SchedulingDelay(Duration electionTimeoutMax, long nowNanos) {
    long timeoutNanos = Math.max(electionTimeoutMax.toNanos(), Duration.ofSeconds(1).toNanos());
    averagedNanos = (double) AVERAGED_TIMEOUTS * timeoutNanos;
    // A pause can begin this long before a sample is due.
    longPauseNanos = timeoutNanos - IDLE_PERIOD.toNanos();
    sampledNanos = nowNanos;
    pauseReportedUntilNanos = nowNanos;
  }

  /**
   * Call from a {@link io.flotilla.node.timing.Ticker}, with the two periods. Returns the delay, or
   * 0 if it is tolerated.
   */
  public long sample(long nowNanos, boolean idle) {
    long periodNanos = (idle || wasIdle ? IDLE_PERIOD : PERIOD).toNanos();
    long lateNanos = nowNanos - Ticks.next(sampledNanos, periodNanos);
    long delayNanos = lateNanos > TOLERANCE.toNanos() ? lateNanos : 0;
    share *= weightAfter(nowNanos - sampledNanos - delayNanos);
    share = 1 - (1 - share) * weightAfter(delayNanos);
    if (delayNanos >= longPauseNanos) {
      pauseReportedUntilNanos = nowNanos + PAUSE_REPORTED_FOR.toNanos();
    }
    sampledNanos = nowNanos;
    wasIdle = idle;
    return delayNanos;
  }

  private double weightAfter(long nanos) {
    return Math.exp(-nanos / averagedNanos);
  }

  public Level level() {
    return new Level((int) Math.round(100 * share), sampledNanos - pauseReportedUntilNanos < 0);
  }
}
