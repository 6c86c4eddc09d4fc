package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.PagedBytes;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import java.util.Arrays;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The keys whose long strings are still the arrays that the current entry stored.
 *
 * <p>They move to pages when the entry ends, because no budget includes that copy. By then, the
 * entry's chunks are released, and a script that wrote one key many times has left one value.
 * Scratch keyspaces apply no entries, so they share the arrays of their requests.
 */
final class UnpagedKeys {
  private final NavigableSet<byte[]> keys = new TreeSet<>(Arrays::compare);

  /** Records a key's new value, and returns whether it must move to pages. */
  boolean stored(byte[] key, Value value) {
    if (value instanceof StringValue string && string.needsPages()) {
      keys.add(key);
      return true;
    }
    removed(key);
    return false;
  }

  void removed(byte[] key) {
    if (!keys.isEmpty()) {
      keys.remove(key);
    }
  }

  /** Moves the strings to pages. Consecutive keys that share an array also share its pages. */
  @SuppressWarnings("ReferenceEquality") // comparing the content would cost as much as the copy
  void moveToPages(Function<byte[], @Nullable KeyEntry> lookup) {
    byte[] array = null;
    PagedBytes pages = null;
    for (byte[] key = keys.pollFirst(); key != null; key = keys.pollFirst()) {
      KeyEntry entry = lookup.apply(key); // absent if its slot was cleared
      UnpackedKey stored = entry == null ? null : entry.unpacked();
      if (entry != null
          && stored != null
          && stored.value() instanceof StringValue string
          && string.needsPages()) {
        if (pages == null || string.bytes() != array) {
          array = string.bytes();
          pages = PagedBytes.copyOf(array, array.length);
        }
        stored.value(StringValue.of(pages), entry.range.heap);
      }
    }
  }
}
