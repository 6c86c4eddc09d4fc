package io.flotilla.node.archive;

import io.flotilla.proto.archive.ArchivedLog;
import io.flotilla.proto.archiving.ShardProgress;
import io.flotilla.proto.metadata.Shard;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * The time beyond which shards must be archived, so that a recovery includes all writes that were
 * acknowledged before this object was created.
 *
 * <p>A recovery ends all logs at one time, so the target is the latest of the leaders' clocks. A
 * leader that responds may already be deposed, so each new term can raise the target.
 */
final class SyncTarget {
  private final Map<String, Long> termsByGroup = new HashMap<>();

  /** By group: the last index whose time was seen to be in the future, and so proves nothing. */
  private final Map<String, Long> postdatedByGroup = new HashMap<>();

  private long millis;

  long millis() {
    return millis;
  }

  /** Takes in the leaders' clocks, and returns whether these shards have passed the target. */
  boolean isReached(ClusterProgress progress, List<Shard> shards) {
    List<ShardProgress> led = shards.stream().map(progress::of).filter(Objects::nonNull).toList();
    for (ShardProgress shard : led) {
      if (!Objects.equals(termsByGroup.put(shard.getGroupId(), shard.getTerm()), shard.getTerm())) {
        millis = Math.max(millis, shard.getNowMillis());
      }
      if (shard.getLog().getTimeMillis() > shard.getNowMillis()) {
        postdatedByGroup.merge(shard.getGroupId(), shard.getLog().getIndex(), Math::max);
      }
    }
    return led.size() == shards.size() && led.stream().allMatch(this::hasPassed);
  }

  private boolean hasPassed(ShardProgress shard) {
    ArchivedLog log = shard.getLog();
    return log.getIndex() > log.getStartIndex()
        && log.getIndex() > postdatedByGroup.getOrDefault(shard.getGroupId(), -1L)
        && log.getTimeMillis() > millis;
  }
}
