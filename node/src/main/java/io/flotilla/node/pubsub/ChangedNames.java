package io.flotilla.node.pubsub;

import io.flotilla.node.heap.HeapSize;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import java.util.LinkedHashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The names whose subscriber counts have changed, on their way from the clients' event loops to the
 * {@link SubscriptionAnnouncer}. Clients can change them faster than its loop takes them.
 *
 * <p>Thread-safe.
 */
final class ChangedNames {
  /** A linked hash entry, a version, a subject and a string. */
  private static final long OVERHEAD_BYTES = 120;

  private final PubSubBroker broker;
  private final Reservation memory;

  /** Null once the names have exceeded the limit, until {@link #take}. */
  private @Nullable Set<Subject> names = new LinkedHashSet<>();

  ChangedNames(PubSubBroker broker) {
    this.broker = broker;
    this.memory = broker.pool.open(MemoryUse.PUBSUB);
  }

  /** The heap of one name that is not announced yet. */
  static long heapBytes(Subject subject) {
    return OVERHEAD_BYTES + HeapSize.ofArray(subject.name().length());
  }

  /**
   * Whether unannounced names take too much heap. Most of them then have no subscribers, so
   * announcing all subscriptions again is cheaper.
   */
  boolean exceedsLimit(long heapBytes) {
    long spareBytes = Math.min(broker.maxBytes(), broker.pool.capacityBytes() / 4);
    return heapBytes > broker.bytes() + spareBytes;
  }

  /** Returns whether this is the first change since {@link #take}. */
  synchronized boolean add(Subject subject) {
    if (names == null || !names.add(subject)) {
      return false;
    }
    boolean isFirst = names.size() == 1;
    memory.add(heapBytes(subject));
    if (exceedsLimit(memory.bytes())) {
      names = null;
      memory.close();
    }
    return isFirst;
  }

  /** Removes the names. Returns null if they were dropped, because they exceeded the limit. */
  synchronized @Nullable Set<Subject> take() {
    Set<Subject> taken = names;
    names = new LinkedHashSet<>();
    memory.close();
    return taken;
  }
}
