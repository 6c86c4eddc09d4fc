package io.flotilla.node.archive.recovery;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** One FLUSHALL or FLUSHDB as its user saw it: at most one entry in each shard's log. */
final class ClusterFlush {
  /** The log entry that flushed one shard. */
  record Entry(long index, long timeMillis) {}

  private List<Integer> databases;
  private final Map<String, Entry> entries = new HashMap<>();
  private long firstMillis;
  private long lastMillis;
  private boolean decisionMissing;

  ClusterFlush(List<Integer> databases, String groupId, long index, long timeMillis) {
    this.databases = databases;
    this.firstMillis = timeMillis;
    this.lastMillis = timeMillis;
    entries.put(groupId, new Entry(index, timeMillis));
  }

  /** Adds other entries. Of two in one shard, the earlier counts. */
  void merge(ClusterFlush other) {
    databases =
        databases.isEmpty() || other.databases.isEmpty()
            ? List.of()
            : Stream.concat(databases.stream(), other.databases.stream())
                .distinct()
                .sorted()
                .toList();
    other.entries.forEach(
        (group, entry) -> entries.merge(group, entry, (a, b) -> a.index() < b.index() ? a : b));
    decisionMissing |= other.decisionMissing;
    firstMillis = Math.min(firstMillis, other.firstMillis);
    lastMillis = Math.max(lastMillis, other.lastMillis);
  }

  /** Records that the logs lack its DECIDE. A base may have it, and an export would complete it. */
  void markDecisionMissing() {
    decisionMissing = true;
  }

  boolean sharesShardWith(ClusterFlush other) {
    return other.entries.keySet().stream().anyMatch(entries::containsKey);
  }

  String command() {
    return databases.isEmpty()
        ? "FLUSHALL"
        : databases.stream().map(String::valueOf).collect(Collectors.joining(",", "FLUSHDB ", ""));
  }

  /** The databases that FLUSHDB has emptied; none for FLUSHALL. */
  List<Integer> databases() {
    return databases;
  }

  /** When the first shard was flushed. */
  long timeMillis() {
    return firstMillis;
  }

  /** When the last shard was flushed. */
  long lastMillis() {
    return lastMillis;
  }

  /** The entry that flushed this shard, or null if it was not flushed. */
  @Nullable Entry entry(String groupId) {
    return entries.get(groupId);
  }

  List<Integer> shardNumbers(ShardHistory history) {
    return entries.keySet().stream()
        .map(group -> Objects.requireNonNull(history.find(group)).shard().getNumber())
        .sorted()
        .toList();
  }

  /** Whether the base precedes this flush, and all logs reach it. */
  boolean isRecoverableFrom(Timeline timeline) {
    return !decisionMissing
        && entries.entrySet().stream()
            .allMatch(entry ->
                timeline
                    .log(entry.getKey())
                    .filter(log -> log.has(entry.getValue().index()))
                    .isPresent())
        && timeline.open().stream()
            .allMatch(log -> entries.containsKey(log.groupId()) || log.endMillis() >= firstMillis);
  }
}
