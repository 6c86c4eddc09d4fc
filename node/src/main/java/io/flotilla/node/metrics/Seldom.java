package io.flotilla.node.metrics;

import java.time.Duration;

/** Lets something be said at once, and then at most once in a while. Any thread. */
public final class Seldom {
  private final long pauseNanos;
  private boolean said;
  private long saidNanos;

  public Seldom(Duration pause) {
    this.pauseNanos = pause.toNanos();
  }

  /** Whether it is to be said now; it counts as said then. */
  public synchronized boolean isDue(long nowNanos) {
    if (said && nowNanos - saidNanos < pauseNanos) {
      return false;
    }
    said = true;
    saidNanos = nowNanos;
    return true;
  }
}
