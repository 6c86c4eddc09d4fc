package io.flotilla.node.session;

/**
 * The state of CLIENT PAUSE.
 *
 * @param untilMillis when it expires, on the session context's wall clock
 * @param all whether reads are paused too
 */
public record Pause(long untilMillis, boolean all) {
  public static final Pause NONE = new Pause(0, false);

  /** Returns a pause of the given duration. */
  public static Pause starting(long startMillis, long millis, boolean all) {
    return new Pause(startMillis + Math.min(millis, Long.MAX_VALUE - startMillis), all);
  }

  /** Combines two pauses. As in Redis, an active pause is never shortened or weakened. */
  public Pause with(Pause other, long nowMillis) {
    if (!isActive(nowMillis)) {
      return other;
    }
    return other.isActive(nowMillis)
        ? new Pause(Math.max(untilMillis, other.untilMillis), all || other.all)
        : this;
  }

  /** Whether it has not expired yet. */
  public boolean isActive(long nowMillis) {
    return untilMillis > nowMillis;
  }
}
