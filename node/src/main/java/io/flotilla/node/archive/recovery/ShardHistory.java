package io.flotilla.node.archive.recovery;

import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Shard;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BinaryOperator;
import org.jspecify.annotations.Nullable;

/** When each shard was added and how it was removed, from states of the metadata in any order. */
final class ShardHistory {
  /** A shard, and the time of the first state that has it. */
  record Addition(Shard shard, long timeMillis) {}

  private static final Comparator<ArchiveConfig> ORDER =
      Comparator.comparingLong(ArchiveConfig::getGeneration)
          .thenComparingLong(ArchiveConfig::getGapRequest);

  private final Map<String, Addition> additions = new HashMap<>();

  /** By group: the archive's configuration in the first state in which the shard is removed. */
  private final Map<String, ArchiveConfig> removals = new HashMap<>();

  void add(MetadataState state, long timeMillis) {
    state.getShardsList().forEach(shard -> add(shard, timeMillis));
    for (Shard removed : state.getRemovedShardsList()) {
      add(removed, timeMillis);
      removals.merge(removed.getGroupId(), state.getArchive(), BinaryOperator.minBy(ORDER));
    }
  }

  private void add(Shard shard, long timeMillis) {
    additions.merge(
        shard.getGroupId(),
        new Addition(shard, timeMillis),
        (one, other) -> one.timeMillis() <= other.timeMillis() ? one : other);
  }

  /** Adds a shard that has only a log, because the archive ended before its metadata arrived. */
  void addUnlisted(String groupId, String shardId, long timeMillis) {
    int number = all().stream().mapToInt(each -> each.shard().getNumber() + 1).max().orElse(0);
    add(
        Shard.newBuilder().setId(shardId).setGroupId(groupId).setNumber(number).build(),
        timeMillis);
  }

  Collection<Addition> all() {
    return additions.values();
  }

  @Nullable Addition find(String groupId) {
    return additions.get(groupId);
  }

  boolean isRemoved(String groupId) {
    return removals.containsKey(groupId);
  }

  /** Whether the shard was removed, and neither a stop nor an abandoned upload came between. */
  boolean isRemovedWithWholeLog(String groupId, MetadataState since) {
    ArchiveConfig removal = removals.get(groupId);
    return removal != null && ORDER.compare(removal, since.getArchive()) <= 0;
  }
}
