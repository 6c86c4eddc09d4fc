package io.flotilla.node.raft;

import io.flotilla.node.raft.transport.LinkedServerRpc;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ExecutionHooks;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Chooses the threads on which one replica acknowledges, commits and applies entries (decision
 * 0007). Ratis has a thread for each step, and waking it costs more than a small entry does.
 *
 * <pre>
 *   follower: entry fsynced          ──▶ event loop: acknowledge
 *             entries committed      ──▶ Ratis's apply thread, in batches
 *   leader:   fsync, acknowledgment  ──▶ event loop: commit, and apply cheap entries
 *                                            └──▶ Ratis's threads, if that could take long
 * </pre>
 *
 * <p>The event loop carries the heartbeats of all groups, so it must never wait for one of them.
 * Ratis holds a replica's locks for long only in an incoming RPC, such as a vote, and on the
 * leader's event thread. The loop therefore works only while neither is running. It applies only
 * this leader's own proposals, and only those whose cost the state machine can bound.
 *
 * <p>Thread-safe.
 */
final class ReplicaScheduler implements ExecutionHooks.Scheduler {
  private static final Logger log = LoggerFactory.getLogger(ReplicaScheduler.class);

  private final Replica replica;
  private final @Nullable RaftEventLoop eventLoop;
  private final FollowerApplyPolicy followerPolicy = new FollowerApplyPolicy();
  private final AtomicBoolean commitPosted = new AtomicBoolean();

  /** The event loop's thread while it commits or applies for this replica. */
  private volatile @Nullable Thread committer;

  /**
   * @param eventLoop null with Ratis's own transport, where every step runs on Ratis's threads
   */
  ReplicaScheduler(Replica replica, @Nullable RaftEventLoop eventLoop) {
    this.replica = replica;
    this.eventLoop = eventLoop;
  }

  /** Whether the caller is the event loop, committing or applying for this replica. */
  boolean isOnEventLoop() {
    return committer == Thread.currentThread();
  }

  @Override
  public void scheduleReply(Runnable task, Executor fallback) {
    RaftServer.Division division = replica.division();
    if (eventLoop == null || division == null) {
      fallback.execute(task);
      return;
    }
    eventLoop.execute(() -> {
      if (!tryRunBetweenRpcs(division, task)) {
        try {
          fallback.execute(task);
        } catch (RejectedExecutionException e) {
          task.run(); // The replica has closed, so nothing holds its locks.
        }
      }
    });
  }

  @Override
  public boolean scheduleCommit() {
    RaftEventLoop loop = eventLoop;
    RaftServer.Division division = replica.division();
    if (loop == null || division == null) {
      return false;
    }
    if (commitPosted.compareAndSet(false, true)) {
      loop.execute(() -> {
        commitPosted.set(false);
        if (!tryRunBetweenRpcs(division, () -> commitAndApply(division, loop))) {
          ExecutionHooks.wakeCommitter(division);
        }
      });
    }
    return true;
  }

  @Override
  public boolean scheduleApply() {
    return isOnEventLoop()
        || (!replica.isLeader()
            && followerPolicy.mayWait(replica.committedIndex(), System.nanoTime()));
  }

  /** See {@code ShardLog.setBatchedApply}. */
  void setBatchedApply(boolean enabled) {
    RaftServer.Division division = replica.division();
    if (division != null && followerPolicy.setBatching(enabled)) {
      ExecutionHooks.wakeUpdater(division);
    }
  }

  private void commitAndApply(RaftServer.Division division, RaftEventLoop loop) {
    long committedBefore = replica.committedIndex();
    committer = Thread.currentThread();
    try {
      if (!tryCommit(division)) {
        ExecutionHooks.wakeCommitter(division);
      }
      if (replica.committedIndex() > committedBefore && !tryApply(division, loop)) {
        ExecutionHooks.wakeUpdater(division);
      }
    } finally {
      committer = null;
    }
  }

  private boolean tryCommit(RaftServer.Division division) {
    try {
      return ExecutionHooks.commitHere(division);
    } catch (RuntimeException e) {
      // Usually the log is closing. Otherwise Ratis's thread hits the same error and reports it.
      log.debug("cannot commit on the event loop: group={}", replica.group(), e);
      return false;
    }
  }

  /** Whether all committed entries have been applied. */
  private boolean tryApply(RaftServer.Division division, RaftEventLoop loop) {
    boolean[] appliedAll = {false};
    Runnable apply =
        () ->
            appliedAll[0] =
                ExecutionHooks.applyHere(
                    division, index -> loop.tryCharge(replica.applyCost(index)));
    return replica.loop().tryRun(apply) && appliedAll[0];
  }

  private static boolean tryRunBetweenRpcs(RaftServer.Division division, Runnable task) {
    return division.getRaftServer().getServerRpc() instanceof LinkedServerRpc rpc
        && rpc.tryRunBetweenRpcs(division, task);
  }
}
