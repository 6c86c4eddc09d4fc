package io.flotilla.node.guards;

import io.flotilla.node.consensus.GroupId;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * Spaces a faulty node's attempts to yield a group. The first retry comes soon, because a busy
 * successor can miss one election; further ones are rare, because each interrupts writes. Not
 * thread-safe.
 */
public final class YieldBackoff {
  /** Longer than a transfer can take. */
  private static final Duration FIRST_DELAY = Duration.ofSeconds(3);

  private static final Duration LATER_DELAY = Duration.ofSeconds(20);

  private final Map<GroupId, Long> dueNanos = new HashMap<>();

  public boolean isDue(GroupId group, long nowNanos) {
    return nowNanos - dueNanos.getOrDefault(group, nowNanos) >= 0;
  }

  public void recordAttempt(GroupId group, long nowNanos) {
    Duration delay = dueNanos.containsKey(group) ? LATER_DELAY : FIRST_DELAY;
    dueNanos.put(group, nowNanos + delay.toNanos());
  }

  /** Call when the fault has ended. */
  public void reset() {
    dueNanos.clear();
  }
}
