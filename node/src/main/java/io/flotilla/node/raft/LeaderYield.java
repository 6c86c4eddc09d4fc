package io.flotilla.node.raft;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.segmented.SegmentedRaftLog;

/**
 * Gives up the leaderships of a faulty node, and keeps it from regaining them.
 *
 * <p>Nothing here writes to the disk, logs, or waits for a lock that is held during disk I/O. The
 * successor raises the term, and the other voters elect it without this node. Thread-safe.
 */
public final class LeaderYield {
  /** After this many election timeouts without a leader, no other voter is likely to win. */
  private static final int ABSTENTION_TIMEOUTS = 4;

  private final RaftHost host;
  private final long abstentionMillis;
  private volatile boolean abstaining;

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

  boolean abstains(Replica replica, long leaderlessMillis) {
    return (abstaining || replica.isPaused()) && leaderlessMillis < abstentionMillis;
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
