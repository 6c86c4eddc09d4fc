package io.flotilla.search.replica;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Consumer;

/** Finds the indexes that have a prefix of a key, without visiting the others. Immutable. */
final class PrefixTable {
  private final NavigableMap<byte[], List<ReplicaIndex>> byPrefix =
      new TreeMap<>(Arrays::compareUnsigned);

  PrefixTable(Collection<ReplicaIndex> indexes) {
    for (ReplicaIndex index : indexes) {
      for (byte[] prefix : index.definition.prefixes()) {
        byPrefix.computeIfAbsent(prefix, absent -> new ArrayList<>(1)).add(index);
      }
    }
  }

  /** Visits an index once for each of its prefixes that matches. */
  void forEach(byte[] key, Consumer<ReplicaIndex> visitor) {
    Map.Entry<byte[], List<ReplicaIndex>> entry = byPrefix.floorEntry(key);
    while (entry != null) {
      byte[] prefix = entry.getKey();
      int common = Arrays.mismatch(prefix, key);
      if (common < 0 || common == prefix.length) {
        entry.getValue().forEach(visitor);
        entry = byPrefix.lowerEntry(prefix);
      } else {
        entry = byPrefix.floorEntry(Arrays.copyOf(key, common));
      }
    }
  }
}
