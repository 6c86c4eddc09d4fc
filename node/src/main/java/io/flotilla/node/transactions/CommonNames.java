package io.flotilla.node.transactions;

import io.flotilla.proto.admin.NameCount;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The commonest names of a stream, in bounded memory (Misra and Gries, 1982). Each count is too low
 * by at most a 64th of the stream. Not thread-safe.
 */
final class CommonNames {
  private static final int CAPACITY = 63;
  private static final int REPORTED = 5;

  private final Map<String, Long> counts = new HashMap<>();

  void add(String name, long count) {
    counts.merge(name, count, Long::sum);
    if (counts.size() > CAPACITY) {
      long least = counts.values().stream().min(Comparator.naturalOrder()).orElseThrow();
      counts.replaceAll((any, before) -> before - least);
      counts.values().removeIf(left -> left == 0);
    }
  }

  /** The commonest first, among those with at least this count. */
  List<NameCount> top(long minCount) {
    return counts.entrySet().stream()
        .filter(each -> each.getValue() >= minCount)
        .sorted(
            Map.Entry.<String, Long>comparingByValue()
                .reversed()
                .thenComparing(Map.Entry.comparingByKey()))
        .limit(REPORTED)
        .map(
            each -> NameCount.newBuilder().setName(each.getKey()).setCount(each.getValue()).build())
        .toList();
  }
}
