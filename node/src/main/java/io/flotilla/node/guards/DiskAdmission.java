package io.flotilla.node.guards;

import io.flotilla.node.consensus.GroupId;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Decides which of the shards that this node leads reject writes for lack of disk space.
 *
 * <p>A leader that is low on space keeps accepting writes while it transfers leadership, so one
 * full disk costs clients only a redirect. Writes are rejected if no replica with space takes over,
 * or if they would soon halt the replicas that the quorum needs.
 *
 * <p>One thread updates; any thread may read.
 */
public final class DiskAdmission {
  /** How long a leader that is low on space accepts writes while it waits for a successor. */
  static final Duration TRANSFER_GRACE = Duration.ofSeconds(10);

  /** A voter that is connected to this node, or this node itself. */
  public record Voter(String name, HealthReport health) {}

  /**
   * A shard that this node leads.
   *
   * @param voterCount the number of all its voters, connected or not
   * @param connected the connected voters, including this node
   */
  public record LedShard(GroupId group, int voterCount, List<Voter> connected) {}

  private final String self;
  private Map<GroupId, Long> lowSinceNanos = Map.of();
  private volatile Map<GroupId, String> reasons = Map.of();

  /**
   * Creates an instance that admits all writes.
   *
   * @param self this node's name
   */
  public DiskAdmission(String self) {
    this.self = self;
  }

  /**
   * Records the current state.
   *
   * @param low whether this node is low on disk space
   */
  public void update(boolean low, List<LedShard> shards, long nowNanos) {
    Map<GroupId, Long> since = new HashMap<>();
    Map<GroupId, String> found = new HashMap<>();
    for (LedShard shard : shards) {
      List<String> outOfDisk =
          shard.connected().stream()
              .filter(v -> v.health().outOfDisk())
              .map(Voter::name)
              .sorted()
              .toList();
      if (low) {
        long start = lowSinceNanos.getOrDefault(shard.group(), nowNanos);
        since.put(shard.group(), start);
        if (!hasSuccessor(shard) || nowNanos - start >= TRANSFER_GRACE.toNanos()) {
          found.put(
              shard.group(),
              "the disk of node "
                  + self
                  + " is nearly full and no replica with space can take over");
          continue;
        }
      }
      if (!outOfDisk.isEmpty()
          && 2 * (shard.connected().size() - outOfDisk.size()) <= shard.voterCount()) {
        found.put(
            shard.group(),
            "no quorum of replicas has disk space (nearly full: "
                + String.join(", ", outOfDisk)
                + ")");
      }
    }
    lowSinceNanos = since;
    reasons = found;
  }

  private static boolean hasSuccessor(LedShard shard) {
    return shard.connected().stream()
        .anyMatch(v -> v.health().fitness().isBetterThan(LeaderFitness.LOW_ON_DISK));
  }

  /**
   * Returns why writes to the shard are rejected, or null if they are admitted.
   *
   * @param shard null for a command without a shard, which is rejected if any shard rejects writes
   */
  public @Nullable String rejection(@Nullable GroupId shard) {
    Map<GroupId, String> current = reasons;
    if (current.isEmpty()) {
      return null;
    }
    return shard == null ? current.values().iterator().next() : current.get(shard);
  }
}
