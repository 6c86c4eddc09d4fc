package io.flotilla.node.raft;

import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.node.raft.storage.DurabilityMarker;
import io.flotilla.node.raft.transport.BootstrappingMembers;
import io.flotilla.node.timing.Activity;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.proto.RaftProtos.ServerRpcProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Monitors a node's replicas for conditions that Ratis does not handle.
 *
 * <ul>
 *   <li><b>Isolated leaders.</b> Ratis checks a leader's contact with a quorum only after its event
 *       queue has been empty for a whole election timeout, so under writes it leads forever
 *       (reproduced). Every {@link #PERIOD_MILLIS}, the watchdog makes a leader step down if no
 *       quorum has responded for longer than the maximum election timeout. Its reads and writes
 *       then fail immediately instead of waiting for their deadlines. Two consecutive ticks must
 *       agree, and a late tick does not count: after a process pause the responses have arrived but
 *       are unread.
 *   <li><b>Leaders that do not commit</b> entries stored on themselves and a quorum step down; the
 *       next leader's first entry commits them. This was observed on a shard that stopped accepting
 *       writes; why Ratis missed the commit is not known. If Ratis does not step down either, the
 *       thread responsible for both has died, and the node halts, because its heartbeats keep the
 *       others from electing a leader.
 *   <li><b>Backlogs</b> keep a replica from campaigning, and {@link UnreadyLeaders} from leading.
 *   <li><b>New members.</b> Ratis checks them only when idle; the watchdog also does so under load
 *       ({@link BootstrappingMembers}). A leader that no longer replicates to a member, which only
 *       a failed change can cause, steps down; the next one replicates to all.
 *   <li><b>Dead servers.</b> Ratis closes itself after a long pause, and closes a group after its
 *       log or apply thread fails, while the process keeps running. A node that does not serve must
 *       not appear alive, so it halts.
 *   <li><b>Lost leaders.</b> Ratis reports a new leader, but not the loss of one.
 *   <li><b>Durability markers</b> are raised here, on a separate thread because that waits for the
 *       disk.
 * </ul>
 */
final class Watchdog implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Watchdog.class);

  /** The check interval: a fifth of the shortest recommended election timeout. */
  static final long PERIOD_MILLIS = 100;

  /** The interval on an idle node, all of whose links respond. Waking ends it at once. */
  private static final long IDLE_PERIOD_MILLIS = 500;

  /** A tick that is this late indicates a process pause. */
  private static final long LATE_MILLIS = PERIOD_MILLIS;

  /**
   * How long Ratis may take to install and load a received snapshot before the replica counts as
   * stuck.
   */
  private static final long PAUSED_MILLIS_MAX = 600_000;

  /**
   * How long a leader may fail to commit entries that a quorum has; it normally takes under a
   * millisecond.
   */
  private static final long STALL_MILLIS_MIN = 2_000;

  /** Maximum step-down requests in one term before the node halts. */
  private static final int MAX_STEP_DOWNS = 3;

  private final RaftHost host;
  private final long silenceMillisMax;
  private final long stallMillisMax;
  private final ScheduledExecutorService checkExecutor;
  private final ScheduledExecutorService markerExecutor;
  private final Map<Replica, Integer> isolatedTicks = new ConcurrentHashMap<>();
  private final Map<Replica, Integer> missingAppenderTicks = new ConcurrentHashMap<>();
  private final Map<Replica, CommitStallDetector> stallDetectors = new ConcurrentHashMap<>();
  private final Map<Replica, StepDownRequests> stepDownRequests = new ConcurrentHashMap<>();
  private final Map<Replica, CloseTimer> closeTimers = new ConcurrentHashMap<>();
  private final Map<Replica, Long> pausedSince = new ConcurrentHashMap<>();

  private final UnreadyLeaders unreadyLeaders;

  private volatile Activity activity = new Activity();

  // Accessed on the checking thread only, once that has started.
  private long dueNanos;
  private @Nullable Future<?> nextCheck;

  Watchdog(RaftHost host, RaftSettings settings) {
    this.host = host;
    this.unreadyLeaders = new UnreadyLeaders(host);
    this.silenceMillisMax = settings.electionTimeoutMax().toMillis();
    this.stallMillisMax = Math.max(STALL_MILLIS_MIN, 2 * silenceMillisMax);
    this.checkExecutor = thread("flotilla-raft-watchdog-" + host.self().brief());
    this.markerExecutor = thread("flotilla-raft-markers-" + host.self().brief());
  }

  private static ScheduledExecutorService thread(String name) {
    return Executors.newSingleThreadScheduledExecutor(task -> {
      Thread t = new Thread(task, name);
      t.setDaemon(true);
      return t;
    });
  }

  void start() {
    checkExecutor.execute(this::scheduleCheck);
    var unusedMarks =
        markerExecutor.scheduleWithFixedDelay(
            this::raiseMarkers,
            DurabilityMarker.REFRESH_MILLIS,
            DurabilityMarker.REFRESH_MILLIS,
            TimeUnit.MILLISECONDS);
  }

  void follow(Activity nodeActivity) {
    activity = nodeActivity;
    nodeActivity.onWake(() -> {
      try {
        checkExecutor.execute(() -> {
          if (TimeUnit.NANOSECONDS.toMillis(dueNanos - System.nanoTime()) > PERIOD_MILLIS) {
            scheduleCheck();
          }
        });
      } catch (RejectedExecutionException e) {
        log.debug("the watchdog has been closed", e);
      }
    });
  }

  /** Replaces the scheduled check, if there is one. */
  private void scheduleCheck() {
    if (nextCheck != null) {
      nextCheck.cancel(false);
    }
    long delayNanos =
        TimeUnit.MILLISECONDS.toNanos(activity.isIdle() ? IDLE_PERIOD_MILLIS : PERIOD_MILLIS);
    dueNanos = System.nanoTime() + delayNanos;
    nextCheck =
        checkExecutor.schedule(
            () -> {
              checkAll();
              scheduleCheck();
            },
            delayNanos,
            TimeUnit.NANOSECONDS);
  }

  private void checkAll() {
    try {
      boolean late = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - dueNanos) > LATE_MILLIS;
      checkServer();
      for (Replica replica : host.replicas()) {
        replica.forgetLostLeader();
        checkDivision(replica);
        if (!late) {
          checkQuorumContact(replica);
        }
        checkMembers(replica);
        checkCommit(replica, late);
        replica
            .backlog()
            .update(
                replica.lastApplied().index(), replica.announcedCommitIndex(), System.nanoTime());
      }
      unreadyLeaders.check(System.nanoTime());
      for (Map<Replica, ?> known :
          List.of(
              isolatedTicks,
              missingAppenderTicks,
              stallDetectors,
              stepDownRequests,
              closeTimers,
              pausedSince)) {
        known.keySet().retainAll(host.replicas());
      }
    } catch (RuntimeException e) {
      log.error(
          "the watchdog's check for stalled Raft groups failed unexpectedly, retrying:"
              + " node={}",
          host.self().brief(),
          e);
    }
  }

  private void checkServer() {
    LifeCycle.State state = host.serverState();
    if (!host.isClosing() && isClosedOrFailed(state)) {
      host.halt().halt("Ratis closed the Raft server unexpectedly (state " + state + ")", null);
    }
  }

  private void checkDivision(Replica replica) {
    RaftServer.Division d = replica.division();
    if (d == null || replica.isClosing() || host.isClosing()) {
      return;
    }
    LifeCycle.State state = d.getInfo().getLifeCycleState();
    if (isClosedOrFailed(state) && isStillMember(replica)) {
      // A candidate that learns of its removal applies its committed entries before it reports why
      // it closed.
      boolean draining = state == LifeCycle.State.CLOSING && d.getInfo().isCandidate();
      long nowMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
      CloseTimer timer =
          closeTimers.computeIfAbsent(replica, r -> new CloseTimer(draining, nowMillis));
      if (timer.isOverdue(draining, nowMillis)) {
        replica.haltNode("Ratis closed the replica unexpectedly (state " + state + ")", null);
      }
      return;
    }
    closeTimers.remove(replica);
    if (d.getStateMachine().getLifeCycleState() == LifeCycle.State.PAUSED) {
      if (elapsedMillis(pausedSince, replica) > PAUSED_MILLIS_MAX) {
        replica.haltNode("the leader's snapshot was not installed in time", null);
      }
    } else {
      pausedSince.remove(replica);
    }
  }

  private static long elapsedMillis(Map<Replica, Long> since, Replica replica) {
    return TimeUnit.NANOSECONDS.toMillis(
        System.nanoTime() - since.computeIfAbsent(replica, r -> System.nanoTime()));
  }

  private static boolean isClosedOrFailed(LifeCycle.State state) {
    return state == LifeCycle.State.CLOSING
        || state == LifeCycle.State.CLOSED
        || state == LifeCycle.State.EXCEPTION;
  }

  private static boolean isStillMember(Replica replica) {
    Voters voters = replica.voters();
    RaftServer.Division d = replica.division();
    return !replica.isRemoved()
        && (voters.current().contains(replica.self())
            || voters.old().contains(replica.self())
            || (d != null && d.getRaftConf().getPeer(d.getId()) != null));
  }

  private void checkQuorumContact(Replica replica) {
    RaftServer.Division d = replica.division();
    if (d == null || !replica.isLeader()) {
      isolatedTicks.remove(replica);
      return;
    }
    RoleInfoProto role = d.getInfo().getRoleInfoProto();
    if (!role.hasLeaderInfo() || role.getRoleElapsedTimeMs() <= silenceMillisMax) {
      isolatedTicks.remove(replica);
      return;
    }
    Set<NodeId> responding = new HashSet<>();
    responding.add(replica.self());
    for (ServerRpcProto follower : role.getLeaderInfo().getFollowerInfoList()) {
      if (follower.getLastRpcElapsedTimeMs() > silenceMillisMax / 2) {
        activity.record();
      }
      if (follower.getLastRpcElapsedTimeMs() <= silenceMillisMax) {
        responding.add(new NodeId(follower.getId().getId().toStringUtf8()));
      }
    }
    Voters voters = replica.voters();
    if (isMajority(voters.current(), responding)
        && (voters.old().isEmpty() || isMajority(voters.old(), responding))) {
      isolatedTicks.remove(replica);
      return;
    }
    if (isolatedTicks.merge(replica, 1, Integer::sum) == 2) {
      host.counters().watchdogStepDowns.increment();
      replica.stepDown("no response from a quorum for " + silenceMillisMax + " ms");
    }
  }

  private void checkMembers(Replica replica) {
    RaftServer.Division d = replica.division();
    if (d == null || !replica.isLeader() || !d.getInfo().getRoleInfoProto().hasLeaderInfo()) {
      missingAppenderTicks.remove(replica);
      return;
    }
    replica.newMembers().recheck(d);
    RaftConfiguration members = d.getRaftConf();
    Set<RaftPeerId> appenderTargets = BootstrappingMembers.appenderTargets(d);
    List<RaftPeerId> withoutAppender =
        Stream.of(RaftPeerRole.FOLLOWER, RaftPeerRole.LISTENER)
            .flatMap(role -> members.getCurrentPeers(role).stream())
            .map(RaftPeer::getId)
            .filter(id -> !id.equals(d.getId()) && !appenderTargets.contains(id))
            .toList();
    if (withoutAppender.isEmpty()) {
      missingAppenderTicks.remove(replica);
    } else if (missingAppenderTicks.merge(replica, 1, Integer::sum) == 2) {
      host.counters().watchdogStepDowns.increment();
      replica.stepDown("the leader no longer replicates to " + withoutAppender);
    }
  }

  /** Whether the responding nodes are more than half of the voters. */
  static boolean isMajority(Set<NodeId> voters, Set<NodeId> responding) {
    long count = voters.stream().filter(responding::contains).count();
    return 2 * count > voters.size();
  }

  /** How often the leader of a term was requested to step down because it does not commit. */
  private record StepDownRequests(long term, int times) {}

  private void checkCommit(Replica replica, boolean late) {
    RaftServer.Division d = replica.division();
    if (d == null || !replica.isLeader() || isClosedOrFailed(d.getInfo().getLifeCycleState())) {
      stallDetectors.remove(replica);
      return;
    }
    RaftLog raftLog = d.getRaftLog();
    long committed = raftLog.getLastCommittedIndex();
    long last = raftLog.getNextIndex() - 1;
    long quorumIndex = last > committed ? quorumMatchIndex(replica, d) : committed;
    CommitStallDetector detector =
        stallDetectors.computeIfAbsent(replica, r -> new CommitStallDetector());
    long now = System.nanoTime();
    detector.update(committed, quorumIndex, last, now);
    if (late || detector.stalledMillis(now) <= stallMillisMax) {
      return;
    }
    stallDetectors.remove(replica); // Restart the timer before the next attempt.
    long term = replica.currentTerm();
    StepDownRequests before = stepDownRequests.get(replica);
    int times = before != null && before.term == term ? before.times + 1 : 1;
    if (times > MAX_STEP_DOWNS) {
      replica.haltNode(
          "this replica leads term "
              + term
              + ", commits nothing that a quorum has stored, and does not step down",
          null);
      return;
    }
    stepDownRequests.put(replica, new StepDownRequests(term, times));
    host.counters().watchdogStepDowns.increment();
    replica.stepDown(
        "the leader has not committed entry "
            + quorumIndex
            + ", which it and a quorum have stored, for "
            + stallMillisMax
            + " ms: its commit index is "
            + committed
            + ", its log ends with "
            + raftLog.getLastEntryTermIndex()
            + " in term "
            + term);
  }

  /** The last index that is on disk here and on a quorum of each configuration. */
  private static long quorumMatchIndex(Replica replica, RaftServer.Division d) {
    long flushed = d.getRaftLog().getFlushIndex();
    Map<NodeId, Long> indexes = new HashMap<>();
    Replica.followers(d, d.getInfo().getRoleInfoProto())
        .forEach(f -> indexes.put(f.node(), f.matched()));
    indexes.put(replica.self(), flushed);
    Voters voters = replica.voters();
    long quorumIndex =
        Math.min(flushed, CommitStallDetector.quorumMatchIndex(voters.current(), indexes));
    return voters.old().isEmpty()
        ? quorumIndex
        : Math.min(quorumIndex, CommitStallDetector.quorumMatchIndex(voters.old(), indexes));
  }

  /**
   * How long a leader's entries have been pending without any commit, in milliseconds; 0 if none is
   * pending or the replica is not the leader. Thread-safe.
   */
  long pendingMillis(Replica replica) {
    CommitStallDetector detector = stallDetectors.get(replica);
    return detector == null ? 0 : detector.pendingMillis(System.nanoTime());
  }

  // ------------------------------------------------------------------------------------------------------------------- markers

  private void raiseMarkers() {
    host.replicas().stream().filter(r -> !r.isClosing()).forEach(this::raiseMarker);
  }

  /** Persists a replica's durable index and term; a disk failure halts the process. */
  void raiseMarker(Replica replica) {
    RaftServer.Division d = replica.division();
    if (d == null || replica.isRemoved()) {
      return;
    }
    try {
      RaftLog raftLog = d.getRaftLog();
      long term = raftLog.loadMetadata().getTerm();
      long limit = host.journal().markerLimit(replica.group());
      host.directory(replica).raiseMarker(() -> Math.min(raftLog.getFlushIndex(), limit), term);
    } catch (IOException e) {
      if (!replica.isClosing()) {
        replica.haltNode("the last fsynced log index cannot be recorded on disk", e);
      }
    } catch (RuntimeException e) {
      log.error(
          "cannot record the last fsynced log index, which startup uses to detect a"
              + " truncated log; the log is unaffected and the next update retries: group={}",
          replica.group(),
          e);
    }
  }

  @Override
  public void close() {
    checkExecutor.shutdownNow();
    markerExecutor.shutdown();
    try {
      if (!markerExecutor.awaitTermination(
          DurabilityMarker.REFRESH_MILLIS * 4, TimeUnit.MILLISECONDS)) {
        log.warn(
            "timed out recording the last fsynced log index, continuing shutdown; the log is"
                + " unaffected: node={}",
            host.self().brief());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
