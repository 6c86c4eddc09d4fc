package io.flotilla.node.tracking;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;

/** Who listens to which prefixes. A key costs a look-up for each length that prefixes have. */
final class PrefixIndex<T> {
  private final NavigableMap<Integer, Map<String, Set<T>>> byLength = new TreeMap<>();

  void add(String prefix, T listener) {
    byLength
        .computeIfAbsent(prefix.length(), any -> new HashMap<>())
        .computeIfAbsent(prefix, any -> new HashSet<>())
        .add(listener);
  }

  void remove(String prefix, T listener) {
    byLength.computeIfPresent(
        prefix.length(),
        (length, prefixes) -> {
          prefixes.computeIfPresent(
              prefix, (any, all) -> all.remove(listener) && all.isEmpty() ? null : all);
          return prefixes.isEmpty() ? null : prefixes;
        });
  }

  /** Visits each prefix that the key has, with each who listens to it. */
  void forEachOf(String key, BiConsumer<String, T> visitor) {
    byLength
        .headMap(key.length(), true)
        .forEach((length, prefixes) -> {
          String prefix = key.substring(0, length);
          prefixes.getOrDefault(prefix, Set.of()).forEach(each -> visitor.accept(prefix, each));
        });
  }

  int size() {
    return byLength.values().stream().mapToInt(Map::size).sum();
  }
}
