package io.flotilla.node.shard.hooks;

import java.util.function.LongSupplier;

/**
 * A node's two clocks: a monotonic clock for timeouts and a wall clock for timestamps.
 *
 * @param nanoTime like {@link System#nanoTime}
 * @param wallMillis Unix milliseconds; may jump forward or backward
 */
public record Clocks(LongSupplier nanoTime, LongSupplier wallMillis) {
  /**
   * Skew from the wall clock that raises the alarm: well above NTP's residual error, well below
   * what a user would notice in a one-minute TTL.
   */
  public static final long SKEW_ALARM_MILLIS = 5_000;

  /** The system clocks. */
  public static final Clocks SYSTEM = new Clocks(System::nanoTime, System::currentTimeMillis);
}
