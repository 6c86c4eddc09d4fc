package io.flotilla.node.raft;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;

/**
 * The timeout of each replica's first election after startup: the group's preferred leader
 * campaigns almost immediately, and the others wait longer than usual (decision 0010).
 *
 * <p>With equal timeouts, a cluster that starts as a whole sees split votes and then has to
 * transfer leadership. Timing does not affect safety: if the preferred leader is down, the election
 * is delayed once.
 */
final class StartupElectionTimeouts {
  /** A short random delay, so that a node's groups do not all campaign in the same instant. */
  private static final Duration PREFERRED_MIN = Duration.ofMillis(10);

  private static final Duration PREFERRED_MAX = Duration.ofMillis(40);

  /** Processes that start together on a busy machine become ready about a second apart. */
  private static final int RESTART_FACTOR = 2;

  /** Creating the first replicas takes several seconds more. */
  private static final int FORMATION_FACTOR = 5;

  private final RaftSettings settings;
  private final NodeId self;
  private final Map<GroupId, NodeId> preferredLeaders;
  private final int factor;

  /**
   * @param forming whether the cluster is being formed, so that its replicas do not exist yet
   */
  StartupElectionTimeouts(
      RaftSettings settings, NodeId self, Map<GroupId, NodeId> preferredLeaders, boolean forming) {
    this.settings = settings;
    this.self = self;
    this.preferredLeaders = preferredLeaders;
    this.factor = forming ? FORMATION_FACTOR : RESTART_FACTOR;
  }

  /** A random timeout; empty if the group has no preferred leader. */
  Optional<Duration> timeout(GroupId group) {
    return Optional.ofNullable(preferredLeaders.get(group))
        .map(leader ->
            leader.equals(self)
                ? between(PREFERRED_MIN, PREFERRED_MAX)
                : between(settings.electionTimeoutMin(), settings.electionTimeoutMax())
                    .multipliedBy(factor));
  }

  private static Duration between(Duration min, Duration max) {
    return Duration.ofMillis(
        ThreadLocalRandom.current().nextLong(min.toMillis(), max.toMillis() + 1));
  }
}
