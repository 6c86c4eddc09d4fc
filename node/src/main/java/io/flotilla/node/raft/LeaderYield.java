package io.flotilla.node.raft;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToIntFunction;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.segmented.SegmentedRaftLog;

/**
 * Gives up the leaderships of a node that cannot serve, and keeps it from regaining them.
 *
 * <p>Nothing here writes to the disk, logs, or waits for a lock that is held during disk I/O. The
 * successor raises the term, and the other voters elect it without this node. Thread-safe.
 */
public final class LeaderYield {
  /** After this many election timeouts without a leader, no other voter is likely to win. */
  private static final int ABSTENTION_TIMEOUTS = 4;

  /**
   * A replica that is merely worse than another skips this many campaigns, and no more, because it
   * may have the longest log. {@link ElectionOnDisconnect} gives it one more turn than that.
   */
  private static final int SKIPPED_CAMPAIGNS = 2;

  /** The progress that other nodes have reported. Never blocks. */
  @FunctionalInterface
  public interface AppliedIndexes {
    /** Returns -1 if the node is disconnected or has reported nothing. */
    long of(NodeId node, GroupId group);
  }

  private final RaftHost host;
  private final long abstentionMillis;
  private volatile boolean abstaining;
  private volatile boolean reluctant;
  private volatile AppliedIndexes appliedIndexes = (node, group) -> -1;
  private volatile ToIntFunction<NodeId> successorRanks = node -> 0;

  LeaderYield(RaftHost host, RaftSettings settings) {
    this.host = host;
    this.abstentionMillis = ABSTENTION_TIMEOUTS * settings.electionTimeoutMax().toMillis();
  }

  /** Returns the flush index of each log whose entries are waiting for the disk. */
  public Map<GroupId, Long> unflushedLogs() {
    Map<GroupId, Long> logs = new HashMap<>();
    for (Replica replica : host.replicas()) {
      RaftServer.Division division = replica.division();
      if (division != null
          && !replica.isClosing()
          && division.getRaftLog() instanceof SegmentedRaftLog log
          && log.hasUnflushedEntries()) {
        logs.put(replica.group(), log.getFlushIndex());
      }
    }
    return logs;
  }

  /** Sets whether this node campaigns only if no other is elected. It votes in either case. */
  public void setAbstaining(boolean enabled) {
    abstaining = enabled;
  }

  /** Sets whether this node, which could lead, lets the others campaign first. */
  public void setReluctant(boolean enabled) {
    reluctant = enabled;
  }

  public void setAppliedIndexes(AppliedIndexes indexes) {
    appliedIndexes = indexes;
  }

  /** Ranks other nodes by their fitness, from 0. A negative rank means that one cannot serve. */
  public void setSuccessorRanks(ToIntFunction<NodeId> ranks) {
    successorRanks = ranks;
  }

  int successorRank(NodeId node) {
    return successorRanks.applyAsInt(node);
  }

  long appliedIndex(NodeId node, GroupId group) {
    return appliedIndexes.of(node, group);
  }

  /** Called once per campaign. Invariant: while a group has no leader, every abstention ends. */
  boolean abstains(Replica replica, long leaderlessMillis) {
    if (abstaining) {
      return leaderlessMillis < abstentionMillis;
    }
    return (reluctant || replica.isPaused() || isBehindAnotherVoter(replica))
        && replica.skipCampaign() <= SKIPPED_CAMPAIGNS;
  }

  private boolean isBehindAnotherVoter(Replica replica) {
    long own = replica.lastApplied().index();
    return replica.backlog().exists()
        && replica.voters().current().stream()
            .anyMatch(voter -> appliedIndex(voter, replica.group()) > own);
  }

  /**
   * Transfers leadership without consulting {@link TransferTargets}, which needs working links. If
   * that fails, as it does before the term's first commit and during a membership change, the
   * replica steps down instead. Does not block.
   */
  public CompletableFuture<Void> yieldTo(GroupId group, NodeId successor) {
    RaftGroupOperations operations = host.operations();
    return operations
        .transferLeadership(group, successor, /* checkEligibility= */ false)
        .exceptionallyCompose(failure -> {
          Replica replica = host.replica(group);
          return replica != null && replica.isLeader()
              ? operations.stepDown(group)
              : CompletableFuture.completedFuture(null);
        });
  }
}
