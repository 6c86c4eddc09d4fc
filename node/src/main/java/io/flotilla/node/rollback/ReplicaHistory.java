package io.flotilla.node.rollback;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.proto.history.GroupProgress;
import io.flotilla.statemachine.ids.NodeId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Records the replicas' progress in the directory's history, and checks their logs against entries
 * that they are known to have stored.
 *
 * <p>The check finds what generations cannot: a copy taken after the last generation, and one whose
 * files are from different instants. Used by one thread at a time.
 */
final class ReplicaHistory {
  private final DirectoryHistory history;
  private final Function<GroupId, @Nullable GroupStatus> statuses;

  /** The last index of each voter's log that has not changed since the node started. */
  private final Map<GroupId, Long> unchangedLogs = new HashMap<>();

  /**
   * Checks the logs against the directory's own history.
   *
   * @param voters the replicas that must retain their logs, unlike those that are joining
   */
  ReplicaHistory(
      DirectoryHistory history,
      Set<GroupId> voters,
      Function<GroupId, @Nullable GroupStatus> statuses) {
    this.history = history;
    this.statuses = statuses;
    Map<String, Long> committed = new HashMap<>();
    // A replica that is being rebuilt knows of commits that its new log has not reached.
    history
        .groups()
        .forEach((group, known) ->
            committed.put(group, Math.min(known.getCommittedIndex(), known.getLastIndex())));
    for (GroupId group : voters) {
      // A damaged replica restarts empty on purpose, and does not vote.
      long last = lastIndex(statuses.apply(group));
      if (last >= 0) {
        unchangedLogs.put(group, last);
      }
    }
    requireEntries(committed);
  }

  private static long lastIndex(@Nullable GroupStatus status) {
    return status == null ? -1 : Math.max(status.logLast(), status.snapshot());
  }

  /** Rejects the directory if a log lacks one of these committed entries, which it once had. */
  void requireEntries(Map<String, Long> indexes) {
    unchangedLogs
        .entrySet()
        .removeIf(log -> {
          long required = indexes.getOrDefault(log.getKey().toString(), -1L);
          if (required <= log.getValue()) {
            return false;
          }
          if (lastIndex(statuses.apply(log.getKey())) == log.getValue()) {
            history.rejectRolledBack(
                "the log of group "
                    + log.getKey()
                    + " ends at entry "
                    + log.getValue()
                    + ", but this node has acknowledged entry "
                    + required);
          }
          return true;
        });
  }

  /**
   * Advances the history to the state of these groups.
   *
   * @return for each follower of this node, the committed index that it has acknowledged, by group
   */
  Map<NodeId, Map<String, Long>> record(Set<GroupId> groups) {
    unchangedLogs.keySet().retainAll(groups);
    Map<String, GroupProgress> progress = new HashMap<>();
    Map<NodeId, Map<String, Long>> acknowledged = new HashMap<>();
    for (GroupId group : groups) {
      String id = group.toString();
      GroupProgress known =
          history
              .groups()
              .getOrDefault(id, GroupProgress.newBuilder().setCommittedIndex(-1).build());
      GroupStatus status = statuses.apply(group);
      progress.put(id, status == null ? known : merge(known, status));
      if (status != null && !status.followers().isEmpty()) {
        for (GroupStatus.Follower follower : currentFollowers(group)) {
          acknowledged
              .computeIfAbsent(follower.node(), node -> new HashMap<>())
              .put(id, Math.min(follower.matched(), status.committed()));
        }
      }
    }
    history.advance(progress);
    return acknowledged;
  }

  /**
   * Call after reading the commit index. A status is not atomic, and a later commit index may be
   * the next leader's, which covers entries that replace the matched ones.
   */
  private List<GroupStatus.Follower> currentFollowers(GroupId group) {
    GroupStatus status = statuses.apply(group);
    return status == null ? List.of() : status.followers();
  }

  /** A restarted replica applies its log again, so its status may be behind what is known. */
  private static GroupProgress merge(GroupProgress known, GroupStatus status) {
    GroupProgress.Builder next =
        known.toBuilder().setLastIndex(Math.max(status.flushed(), status.snapshot()));
    if (status.term() > known.getTerm()) {
      next.setTerm(status.term()).clearLeaderId();
    }
    LeaderHint leader = status.leader();
    if (leader != null && leader.term() == next.getTerm()) {
      next.setLeaderId(leader.node().hex());
    }
    if (status.applied().index() > known.getCommittedIndex()) {
      next.setCommittedTerm(status.applied().term()).setCommittedIndex(status.applied().index());
    }
    return next.build();
  }
}
