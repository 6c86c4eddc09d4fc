package io.flotilla.node.archive;

import io.flotilla.proto.archiving.ShardProgress;
import io.flotilla.proto.metadata.Shard;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The index up to which each shard must be archived, so that the archive has all writes that were
 * acknowledged before this object was created.
 *
 * <p>It is the entry of a round of uploading that began later. A deposed leader cannot commit one,
 * and a committed entry stays valid in later terms. No clock is involved.
 */
final class SyncTarget {
  /** By group, until its index is known: the term of the leader that was last seen. */
  private final Map<String, Long> terms = new HashMap<>();

  /** By group, until its index is known: the first round that this leader had not begun. */
  private final Map<String, Long> wantedRounds = new HashMap<>();

  private final Map<String, Long> indexes = new HashMap<>();

  Map<String, Long> wantedRounds() {
    return wantedRounds;
  }

  /** By group; complete once the target is reached. */
  Map<String, Long> indexes() {
    return indexes;
  }

  /** Takes in the leaders' rounds, and returns whether these shards have passed the target. */
  boolean isReached(ClusterProgress progress, List<Shard> shards) {
    boolean reached = true;
    for (Shard shard : shards) {
      ShardProgress led = progress.of(shard);
      if (led != null && !indexes.containsKey(led.getGroupId())) {
        findIndex(led);
      }
      reached &= led != null && hasPassed(led);
    }
    return reached;
  }

  private void findIndex(ShardProgress shard) {
    String group = shard.getGroupId();
    Long previousTerm = terms.put(group, shard.getTerm());
    if (previousTerm == null || previousTerm != shard.getTerm()) {
      wantedRounds.put(group, shard.getBegunRounds() + 1);
    } else if (shard.getCommittedRound() >= wantedRounds.getOrDefault(group, Long.MAX_VALUE)) {
      indexes.put(group, shard.getCommittedIndex());
      wantedRounds.remove(group);
    }
  }

  private boolean hasPassed(ShardProgress shard) {
    return shard.getLog().getIndex() >= indexes.getOrDefault(shard.getGroupId(), Long.MAX_VALUE);
  }
}
