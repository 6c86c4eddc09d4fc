package io.flotilla.node.heap;

import java.util.AbstractMap;
import java.util.Collection;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A hash map that replaces its table once most entries are gone. The JDK's maps keep the table of
 * their largest size, which would outlive the reservations of those entries.
 *
 * <p>Its views are read-only, and valid for one iteration. One thread at a time may write, and
 * others may read meanwhile if the underlying maps allow that.
 */
public final class ShrinkingMap<K, V> extends AbstractMap<K, V> {
  /** The table for this many entries is too small to matter. */
  private static final int MIN_PEAK_SIZE = 256;

  private static final int SHRINK_FACTOR = 4;

  private final Supplier<Map<K, V>> factory;
  private volatile Map<K, V> map;
  private int peakSize;

  /** Creates an empty map, whose entries are in a map from the factory. */
  public ShrinkingMap(Supplier<Map<K, V>> factory) {
    this.factory = factory;
    this.map = factory.get();
  }

  @Override
  public int size() {
    return map.size();
  }

  @Override
  public boolean containsKey(Object key) {
    return map.containsKey(key);
  }

  @Override
  public @Nullable V get(Object key) {
    return map.get(key);
  }

  @Override
  public @Nullable V put(K key, V value) {
    return map.put(key, value);
  }

  @Override
  public @Nullable V remove(Object key) {
    peakSize = Math.max(peakSize, map.size());
    V removed = map.remove(key);
    if (peakSize >= MIN_PEAK_SIZE && map.size() <= peakSize / SHRINK_FACTOR) {
      Map<K, V> smaller = factory.get();
      smaller.putAll(map);
      map = smaller;
      peakSize = 0;
    }
    return removed;
  }

  @Override
  public void clear() {
    map = factory.get();
    peakSize = 0;
  }

  @Override
  public Set<K> keySet() {
    return Collections.unmodifiableSet(map.keySet());
  }

  @Override
  public Collection<V> values() {
    return Collections.unmodifiableCollection(map.values());
  }

  @Override
  public Set<Entry<K, V>> entrySet() {
    return Collections.unmodifiableSet(map.entrySet());
  }
}
