package io.flotilla.node.guards;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.proto.text.ProtocolMessage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Judges the health of the local replicas. Readiness, {@code flotilla status}, the metrics and the
 * choice of a leadership transfer's target all use this judgement.
 *
 * <p>A replica is healthy once it has caught up for the first time after starting. After that, a
 * problem counts only if it lasts longer than an election takes. Lag is measured in time, not in
 * entries, so that it means the same at any write rate.
 *
 * <p>Every query also updates the state, so results are never stale. The state must also be updated
 * periodically between queries, to track how long a problem has lasted. Thread-safe.
 */
public final class ReplicaReadiness {
  /**
   * Minimum grace period of a problem. Normal elections and leadership transfers take 0.5 to 1.3 s,
   * longer on a busy host, and flapping is worse than reporting late.
   */
  private static final Duration MIN_GRACE = Duration.ofSeconds(5);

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
   * @param reachesQuorum whether this node has links to a quorum of the voters, counting itself
   * @param caughtUp whether it has applied everything that was acknowledged before it was opened
   * @param applied the index of its last applied entry
   * @param committed the highest index that it or its leader is known to have committed
   * @param stalledMillis on a leader, how long entries have been pending without any commit
   */
  public record Observation(
      GroupId group,
      String name,
      boolean hasLeader,
      boolean reachesQuorum,
      boolean caughtUp,
      long applied,
      long committed,
      long stalledMillis) {}

  /** What a replica lacks, most severe first. */
  public enum Kind {
    NO_MEMORY("the heap (-Xmx) is too small for "),
    NO_LEADER("no leader for "),
    NO_QUORUM_LINKS("no links to a quorum of "),
    STALLED("no commit progress on "),
    BEHIND("has not caught up with ");

    private final String prefix;

    Kind(String prefix) {
      this.prefix = prefix;
    }
  }

  /**
   * The most severe problem of one replica.
   *
   * @param subject the group's display name, with details
   */
  public record Problem(GroupId group, Kind kind, String subject) {
    @Override
    public String toString() {
      return kind.prefix + subject;
    }
  }

  private final long graceNanos;
  private final Map<GroupId, ReplicaHistory> histories = new HashMap<>();

  /**
   * Creates an instance with no history.
   *
   * @param electionTimeoutMax if this is long, the grace period is extended to twice its value
   */
  public ReplicaReadiness(Duration electionTimeoutMax) {
    graceNanos = Math.max(MIN_GRACE.toNanos(), electionTimeoutMax.multipliedBy(2).toNanos());
  }

  /** Records the current state of all replicas and returns their problems. */
  public synchronized List<Problem> update(List<Observation> observations, long nowNanos) {
    histories
        .keySet()
        .retainAll(observations.stream().map(Observation::group).collect(Collectors.toSet()));
    List<Problem> problems = new ArrayList<>();
    for (Observation observation : observations) {
      ReplicaHistory history =
          histories.computeIfAbsent(observation.group(), g -> new ReplicaHistory(nowNanos));
      history.record(observation, nowNanos);
      Problem problem = history.problem(observation, nowNanos);
      if (problem != null) {
        problems.add(problem);
      }
    }
    return problems;
  }

  /** Describes the problems in one line, which is empty if there are none. */
  public static String summarize(List<Problem> problems) {
    Map<Kind, List<String>> subjects = new EnumMap<>(Kind.class);
    for (Problem problem : problems) {
      subjects.computeIfAbsent(problem.kind(), kind -> new ArrayList<>()).add(problem.subject());
    }
    return subjects.entrySet().stream()
        .map(each -> each.getKey().prefix + abbreviate(each.getValue()))
        .collect(Collectors.joining("; "));
  }

  private static String abbreviate(List<String> names) {
    int rest = names.size() - MAX_NAMED;
    return rest <= 0
        ? String.join(", ", names)
        : String.join(", ", names.subList(0, MAX_NAMED)) + " and " + rest + " more";
  }

  private final class ReplicaHistory {
    private long lastLeaderNanos;
    private long lastQuorumNanos;

    /** Whether it must catch up before it is healthy: at startup, and after a long absence. */
    private boolean behind = true;

    /** A committed index that the replica has yet to apply, and when it was first observed. */
    private long pendingIndex = -1;

    private long pendingSinceNanos;

    ReplicaHistory(long nowNanos) {
      lastLeaderNanos = nowNanos;
      lastQuorumNanos = nowNanos;
      pendingSinceNanos = nowNanos;
    }

    void record(Observation now, long nowNanos) {
      long lagNanos = nowNanos - pendingSinceNanos;
      boolean reached = now.applied() >= pendingIndex;
      // Under load a replica is never exactly current, so a short lag also counts.
      boolean current =
          now.applied() >= now.committed()
              || (reached && pendingIndex >= 0 && lagNanos <= graceNanos / 2);
      if (current && now.hasLeader() && now.caughtUp()) {
        behind = false;
      } else if (nowNanos - lastLeaderNanos > graceNanos || (!reached && lagNanos > graceNanos)) {
        behind = true;
      }
      if (reached || now.applied() >= now.committed()) {
        pendingIndex = now.hasLeader() ? now.committed() : -1;
        pendingSinceNanos = nowNanos;
      }
      if (now.hasLeader()) {
        lastLeaderNanos = nowNanos;
      }
      if (now.reachesQuorum()) {
        lastQuorumNanos = nowNanos;
      }
    }

    @Nullable Problem problem(Observation now, long nowNanos) {
      long stalledNanos = TimeUnit.MILLISECONDS.toNanos(now.stalledMillis());
      if (nowNanos - lastLeaderNanos > graceNanos) {
        return lasting(now, Kind.NO_LEADER, nowNanos - lastLeaderNanos);
      }
      if (nowNanos - lastQuorumNanos > graceNanos) {
        return lasting(now, Kind.NO_QUORUM_LINKS, nowNanos - lastQuorumNanos);
      }
      if (stalledNanos > graceNanos) {
        return lasting(now, Kind.STALLED, stalledNanos);
      }
      if (!behind) {
        return null;
      }
      String progress =
          now.applied() < now.committed()
              ? " "
                  + ProtocolMessage.REPLAY_PROGRESS.text()
                  + " "
                  + Math.max(0, now.applied())
                  + " of "
                  + now.committed()
                  + ")"
              : "";
      return new Problem(now.group(), Kind.BEHIND, now.name() + progress);
    }

    private static Problem lasting(Observation now, Kind kind, long nanos) {
      return new Problem(
          now.group(), kind, now.name() + " (for " + TimeUnit.NANOSECONDS.toSeconds(nanos) + " s)");
    }
  }
}
