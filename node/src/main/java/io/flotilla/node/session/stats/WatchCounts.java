package io.flotilla.node.session.stats;

import java.util.Collection;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;

/** Counts the clients of a node that watch keys, and the distinct keys. Thread-safe. */
public final class WatchCounts {
  private final LongAdder clients = new LongAdder();
  private final Map<Object, Integer> watchers = new ConcurrentHashMap<>();

  /** Records that a client watches one more key, which may be its first. */
  public void add(Object key, boolean first) {
    watchers.merge(key, 1, Integer::sum);
    if (first) {
      clients.increment();
    }
  }

  /** Records that a client has stopped watching its keys, of which it had at least one. */
  public void removeClient(Collection<?> keys) {
    keys.forEach(
        key -> watchers.computeIfPresent(key, (same, count) -> count == 1 ? null : count - 1));
    clients.decrement();
  }

  public long clients() {
    return clients.sum();
  }

  public long keys() {
    return watchers.size();
  }
}
