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
      byte[] last = null;
      for (byte[] prefix :
          index.definition.prefixes().stream().sorted(Arrays::compareUnsigned).toList()) {
        if (last == null || !startsWith(prefix, last)) {
          byPrefix.computeIfAbsent(prefix, absent -> new ArrayList<>(1)).add(index);
          last = prefix;
        }
      }
    }
  }

  private static boolean startsWith(byte[] key, byte[] prefix) {
    int common = Arrays.mismatch(prefix, key);
    return common < 0 || common == prefix.length;
  }

  /** Visits each index once that has a prefix of the key. */
  void forEach(byte[] key, Consumer<ReplicaIndex> visitor) {
    Map.Entry<byte[], List<ReplicaIndex>> entry = byPrefix.floorEntry(key);
    while (entry != null) {
      byte[] prefix = entry.getKey();
      if (startsWith(key, prefix)) {
        entry.getValue().forEach(visitor);
        entry = byPrefix.lowerEntry(prefix);
      } else {
        entry = byPrefix.floorEntry(Arrays.copyOf(key, Arrays.mismatch(prefix, key)));
      }
    }
  }
}
