package io.flotilla.cli.redis;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.function.Function;

/**
 * Sorts keys by hash slot. A batch of neighboring slots goes to one shard and changes few of its
 * tables, which saves calls, log entries and garbage collection.
 */
public final class SlotOrder {
  private SlotOrder() {}

  /** Returns a sorted copy, by counting sort. */
  public static <T> List<T> sorted(Collection<T> keys, Function<T, ByteString> name) {
    int[] slots = keys.stream().map(name).mapToInt(SlotMap::slot).toArray();
    int[] starts = new int[SlotMap.SLOTS + 1];
    for (int slot : slots) {
      starts[slot + 1]++;
    }
    for (int slot = 1; slot < SlotMap.SLOTS; slot++) {
      starts[slot] += starts[slot - 1];
    }
    List<T> sorted = new ArrayList<>(keys);
    int index = 0;
    for (T key : keys) {
      sorted.set(starts[slots[index++]]++, key);
    }
    return sorted;
  }
}
