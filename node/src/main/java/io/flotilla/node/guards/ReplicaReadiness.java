package io.flotilla.node.guards;

import io.flotilla.node.consensus.GroupId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Determines which local replicas keep the node from being ready, and describes why.
 *
 * <p>A replica becomes ready once it has caught up for the first time after starting. After that it
 * is unready only while it has known no leader for longer than an election takes (the node is
 * partitioned, or the group has lost its quorum), or while it leads and client writes have gone
 * uncommitted for that long. Lag alone does not matter, because the leader serves in the meantime.
 *
 * <p>Every query also updates the state, so results are never stale. The state must also be updated
 * periodically between queries, to track how long a leader has been missing. Thread-safe.
 */
public final class ReplicaReadiness {
  /**
   * Minimum grace period without a leader. Normal elections and leadership transfers take 0.5 to
   * 1.3 s, longer on a busy host, and flapping is worse than reporting late.
   */
  private static final Duration MIN_LEADERLESS_GRACE = Duration.ofSeconds(5);

  /**
   * Maximum number of replicas named: a node may hold hundreds, and all can lose their leaders at
   * once.
   */
  private static final int MAX_NAMED = 3;

  /**
   * The observed state of a replica.
   *
   * @param name the display name of its group
   * @param hasLeader whether it knows the leader
   * @param caughtUp whether it has applied everything that it knows to be committed
   * @param stalledMillis on a leader, how long entries have been pending without any commit
   */
  public record Observation(
      GroupId group, String name, boolean hasLeader, boolean caughtUp, long stalledMillis) {}

  private static final class ReplicaHistory {
    private long lastLeaderNanos;
    private boolean caughtUpOnce;

    ReplicaHistory(long nowNanos) {
      lastLeaderNanos = nowNanos;
    }
  }

  private final long leaderlessNanos;
  private final Map<GroupId, ReplicaHistory> histories = new HashMap<>();

  /**
   * Creates an instance with no history.
   *
   * @param electionTimeoutMax if this is long, the grace period is extended to twice its value
   */
  public ReplicaReadiness(Duration electionTimeoutMax) {
    leaderlessNanos =
        Math.max(MIN_LEADERLESS_GRACE.toNanos(), electionTimeoutMax.multipliedBy(2).toNanos());
  }

  /**
   * Records the current state of all replicas. Returns the reasons for not being ready, or an empty
   * string if ready.
   */
  public synchronized String update(List<Observation> observations, long nowNanos) {
    histories.keySet().retainAll(observations.stream().map(Observation::group).toList());
    List<String> leaderless = new ArrayList<>();
    List<String> stuck = new ArrayList<>();
    List<String> behind = new ArrayList<>();
    for (Observation observation : observations) {
      ReplicaHistory s =
          histories.computeIfAbsent(observation.group(), g -> new ReplicaHistory(nowNanos));
      s.caughtUpOnce |= observation.hasLeader() && observation.caughtUp();
      if (observation.hasLeader()) {
        s.lastLeaderNanos = nowNanos;
      }
      long missing = nowNanos - s.lastLeaderNanos;
      if (missing > leaderlessNanos) {
        leaderless.add(describe(observation, Duration.ofNanos(missing)));
      } else if (Duration.ofMillis(observation.stalledMillis()).toNanos() > leaderlessNanos) {
        stuck.add(describe(observation, Duration.ofMillis(observation.stalledMillis())));
      } else if (!s.caughtUpOnce) {
        behind.add(observation.name());
      }
    }
    List<String> reasons = new ArrayList<>();
    if (!leaderless.isEmpty()) {
      reasons.add("no leader for " + abbreviate(leaderless));
    }
    if (!stuck.isEmpty()) {
      reasons.add("no commit progress on " + abbreviate(stuck));
    }
    if (!behind.isEmpty()) {
      reasons.add("has not caught up with " + abbreviate(behind));
    }
    return String.join("; ", reasons);
  }

  private static String describe(Observation observation, Duration since) {
    return observation.name() + " (for " + since.toSeconds() + " s)";
  }

  private static String abbreviate(List<String> names) {
    int rest = names.size() - MAX_NAMED;
    return rest <= 0
        ? String.join(", ", names)
        : String.join(", ", names.subList(0, MAX_NAMED)) + " and " + rest + " more";
  }
}
