package io.flotilla.node.routing;

import io.flotilla.statemachine.bytes.SlotSet;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * The slots that a cluster client may expect on this node: those that it leads, or has led
 * recently. SCAN has no redirects, and a client can keep its list of masters for long.
 *
 * <p>A node that leads no slots forgets none, as a Redis master keeps its keys when it becomes a
 * replica. Thread-safe.
 */
public final class LedSlots {
  /** How long a lost slot is remembered. Meanwhile a scan of all masters finds its keys twice. */
  static final Duration RETENTION = Duration.ofHours(1);

  /** Losses within this time share an element, which bounds their number. */
  private static final long GRANULARITY_NANOS = Duration.ofMinutes(1).toNanos();

  /** Slots that were lost before this time. */
  private record Loss(SlotSet slots, long nanos) {}

  private final Deque<Loss> losses = new ArrayDeque<>();
  private SlotSet current = SlotSet.NONE;
  private SlotSet all = SlotSet.NONE;

  /**
   * Records the slots that the node leads from now on.
   *
   * @param empty slots in which no key has existed, so that a scan cannot miss one
   */
  synchronized void update(SlotSet led, SlotSet empty, long nowNanos) {
    addLost(current.minus(led).minus(empty), nowNanos);
    current = led;
    all = losses.stream().map(Loss::slots).reduce(current, SlotSet::union);
  }

  /** Records slots that the node has led until about now, possibly in an earlier process. */
  public synchronized void addLost(SlotSet slots, long nowNanos) {
    if (slots.isEmpty()) {
      return;
    }
    expire(nowNanos);
    Loss last = losses.peekLast();
    if (last != null && nowNanos - last.nanos < 0) {
      losses.removeLast();
      losses.add(new Loss(last.slots.union(slots), last.nanos));
    } else {
      losses.add(new Loss(slots, nowNanos + GRANULARITY_NANOS));
    }
    all = all.union(slots);
  }

  /** The current and the remembered slots. */
  public synchronized SlotSet recent(long nowNanos) {
    expire(nowNanos);
    return all;
  }

  private void expire(long nowNanos) {
    if (!current.isEmpty()
        && losses.removeIf(each -> nowNanos - each.nanos > RETENTION.toNanos())) {
      all = losses.stream().map(Loss::slots).reduce(current, SlotSet::union);
    }
  }
}
