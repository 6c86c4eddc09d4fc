package io.flotilla.node.raft;

import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a leader that cannot serve, because it has a backlog or waits for memory, yield to a voter
 * that can serve and has applied its whole log. Such a leader appends nothing, so the successor is
 * ready at once, and leadership cannot move in a cycle. Without a successor, the leader stays.
 *
 * <p>Confined to the {@link Watchdog}'s thread.
 */
final class UnreadyLeaders {
  private static final Logger log = LoggerFactory.getLogger(UnreadyLeaders.class);

  /** A new leader without a backlog is ready after one commit. */
  private static final Duration GRACE = Duration.ofMillis(300);

  /** Longer than a transfer can take. */
  private static final Duration RETRY_DELAY = Duration.ofSeconds(3);

  private final RaftHost host;
  private final Map<Replica, Long> dueNanos = new HashMap<>();

  UnreadyLeaders(RaftHost host) {
    this.host = host;
  }

  void check(long nowNanos) {
    dueNanos.keySet().removeIf(replica -> !isUnready(replica));
    for (Replica replica : host.replicas()) {
      if (isUnready(replica)
          && nowNanos - dueNanos.computeIfAbsent(replica, r -> nowNanos + GRACE.toNanos()) >= 0) {
        successor(replica)
            .ifPresent(node -> {
              dueNanos.put(replica, nowNanos + RETRY_DELAY.toNanos());
              yieldTo(replica, node);
            });
      }
    }
  }

  /** Ratis counts a leader as ready while entries are still queued for the replica's loop. */
  private static boolean isUnready(Replica replica) {
    return replica.isLeader()
        && !(replica.isLeaderReady() && replica.lastApplied().term() == replica.currentTerm());
  }

  private Optional<NodeId> successor(Replica replica) {
    GroupStatus status = host.status(replica.group());
    if (status == null) {
      return Optional.empty();
    }
    TransferTargets targets = host.transferTargets();
    return status.followers().stream()
        .filter(targets::isResponsive)
        .map(GroupStatus.Follower::node)
        .filter(replica.voters().current()::contains)
        .filter(node -> host.leaderYield().appliedIndex(node, status.group()) >= status.logLast())
        .filter(node -> host.leaderYield().successorRank(node) >= 0)
        .min(
            Comparator.comparing((NodeId node) -> targets.obstacle(status, node) != null)
                .thenComparingInt(host.leaderYield()::successorRank));
  }

  private void yieldTo(Replica replica, NodeId successor) {
    log.info(
        "yielding leadership because this replica {}: group={} applied={} committed={} target={}",
        replica.isPaused() ? "waits for memory" : "has a backlog",
        replica.group(),
        replica.lastApplied().index(),
        replica.committedIndex(),
        successor.brief());
    host.counters().backlogYields.increment();
    var unused =
        host.leaderYield()
            .yieldTo(replica.group(), successor)
            .exceptionally(failure -> {
              log.warn(
                  "cannot yield leadership, retrying later: group={} cause={}",
                  replica.group(),
                  failure.getMessage());
              return null;
            });
  }
}
