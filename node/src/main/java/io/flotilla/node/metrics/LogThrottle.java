package io.flotilla.node.metrics;

import java.time.Duration;

/** Allows a log message immediately, and then at most once per interval. Thread-safe. */
public final class LogThrottle {
  private final long intervalNanos;
  private boolean logged;
  private long loggedNanos;

  public LogThrottle(Duration interval) {
    this.intervalNanos = interval.toNanos();
  }

  /** Returns whether to log now and, if so, starts a new interval. */
  public synchronized boolean isDue(long nowNanos) {
    if (logged && nowNanos - loggedNanos < intervalNanos) {
      return false;
    }
    logged = true;
    loggedNanos = nowNanos;
    return true;
  }
}
