package io.flotilla.node.shard.readindex;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.shard.readindex.ProgressReport.Progress;
import io.flotilla.node.timing.Ticks;
import io.flotilla.statemachine.ids.NodeId;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Tracks how far shard replicas have applied their logs, on this node and on others. Raft tracks
 * only what they have on disk, which is not enough for clients that read from replicas.
 *
 * <p>Each node reports to all others once per second, and sooner if something other than an index
 * changes. The reports are used as follows:
 *
 * <ul>
 *   <li>A replica has <i>caught up</i> when it has applied the index in the first report it
 *       received from a leader. Until then it serves no reads, no node advertises it to clients,
 *       and leadership is not transferred to it.
 *   <li>A replica that serves reads requests <i>eager commits</i>: its leader notifies it of each
 *       commit immediately. If no client reads from replicas, this message per entry is saved.
 *   <li>A replica with a backlog leaves leadership to one that has applied more.
 *   <li>WAIT requests reports and counts the replicas that have applied the entry.
 *   <li>A follower that has caught up, and is neither read nor waited for, applies in batches.
 * </ul>
 *
 * <p>No guarantee of a leader depends on a report, and any report may be lost. Thread-safe unless a
 * method states otherwise.
 */
public final class ReplicaProgress {
  private static final long REPORT_EVERY_NANOS = TimeUnit.SECONDS.toNanos(1);

  /**
   * How long a replica keeps requesting eager commits after its last read; covers a quiet
   * application's pauses.
   */
  private static final long RECENT_READ_NANOS = TimeUnit.MINUTES.toNanos(10);

  /** Minimum interval between report requests, regardless of how many clients WAIT on a shard. */
  private static final long MIN_REQUEST_INTERVAL_NANOS = TimeUnit.MICROSECONDS.toNanos(500);

  /** How long a follower applies each entry immediately after its leader requested a report. */
  private static final long RECENT_WAIT_NANOS = TimeUnit.SECONDS.toNanos(3);

  /** Transport to the other nodes. Thread-safe; never blocks. */
  public interface Peers {
    void send(NodeId to, ProgressReport report);

    void broadcast(ProgressReport report);

    /** Whether the node runs a version at feature level 1, which sends no reports. */
    boolean neverReports(NodeId node);
  }

  private final LongSupplier nanoTime;
  private final Map<GroupId, Local> locals = new ConcurrentHashMap<>();

  /** Each node's last report, kept while the link to it is up. */
  private final Map<NodeId, ProgressReport> reports = new ConcurrentHashMap<>();

  private volatile @Nullable Peers peers;
  private long reportedNanos;

  public ReplicaProgress(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
    this.reportedNanos = nanoTime.getAsLong();
  }

  /** Sets the transport for reports. */
  public void connect(Peers transport) {
    peers = transport;
  }

  public Local open(ShardLog log) {
    Local local = new Local(log);
    locals.put(log.group(), local);
    return local;
  }

  public void remove(GroupId group) {
    locals.remove(group);
  }

  /** This node's current report. */
  public ProgressReport report(boolean wantsResponse) {
    Map<GroupId, Progress> replicas = new HashMap<>();
    locals.forEach((group, local) -> replicas.put(group, local.progress()));
    return new ProgressReport(wantsResponse, replicas);
  }

  /** Handles another node's report. Called on the home loop. */
  public void onReport(NodeId from, ProgressReport report) {
    reports.put(from, report);
    report
        .replicas()
        .forEach((group, progress) -> {
          Local local = locals.get(group);
          if (local != null) {
            local.onReport(from, progress);
            if (report.wantsResponse() && progress.leads()) {
              local.onAwaited();
            }
          }
        });
  }

  /**
   * Drops a disconnected node's report: the node may return as a new process with nothing applied.
   */
  public void onDisconnected(NodeId node) {
    reports.remove(node);
  }

  /** Whether another node's replica of the group can serve reads, as far as is known. */
  public boolean hasCaughtUp(NodeId node, GroupId group) {
    Progress progress = of(node, group);
    return progress == null ? neverReports(node) : progress.caughtUp();
  }

  /** The last entry that another node's replica is known to have applied; −1 for none. */
  public long applied(NodeId node, GroupId group) {
    Progress progress = of(node, group);
    return progress == null ? -1 : progress.applied();
  }

  private @Nullable Progress of(NodeId node, GroupId group) {
    ProgressReport report = reports.get(node);
    return report == null ? null : report.replicas().get(group);
  }

  private boolean neverReports(NodeId node) {
    Peers transport = peers;
    return transport != null && transport.neverReports(node);
  }

  /** Called periodically on the home loop. */
  public void tick(long nowNanos) {
    if (peers == null) {
      return;
    }
    boolean changed = false;
    for (Local local : locals.values()) {
      changed |= local.refresh(nowNanos);
      local.updateBatchedApply(nowNanos);
    }
    if (changed || Ticks.occurred(reportedNanos, nowNanos, REPORT_EVERY_NANOS)) {
      reportedNanos = nowNanos;
      broadcast();
    }
  }

  private void broadcast() {
    Peers transport = peers;
    if (transport != null) {
      transport.broadcast(report(false));
    }
  }

  /** The progress of one local replica. */
  public final class Local {
    private static final long UNKNOWN = Long.MAX_VALUE;

    private final ShardLog log;
    private volatile boolean caughtUp;
    private volatile boolean readSinceRefresh;
    private volatile boolean recentlyRead;
    private volatile long briefReadNanos = nanoTime.getAsLong() - RECENT_WAIT_NANOS;
    private volatile long requestedNanos = nanoTime.getAsLong() - MIN_REQUEST_INTERVAL_NANOS;

    // Accessed only on the home loop.
    private long catchUpIndex = UNKNOWN;
    private long readNanos = nanoTime.getAsLong() - RECENT_READ_NANOS;
    private long awaitedNanos = nanoTime.getAsLong() - RECENT_WAIT_NANOS;
    private @Nullable LeaderHint knownLeader;
    private long appliedTerm = -1;

    private Local(ShardLog log) {
      this.log = log;
    }

    public boolean hasCaughtUp() {
      return caughtUp;
    }

    /** Records that a client is reading from this replica, or is about to. */
    public void read() {
      readSinceRefresh = true;
      beginEagerCommits();
    }

    /** The same for a reader that can bear some lag, so that batching resumes within seconds. */
    public void readBriefly() {
      briefReadNanos = nanoTime.getAsLong();
      beginEagerCommits();
    }

    private void beginEagerCommits() {
      if (!recentlyRead) {
        synchronized (this) { // Otherwise a concurrent tick could turn batching back on.
          recentlyRead = true;
          log.setBatchedApply(false);
        }
        broadcast();
      }
    }

    /**
     * Counts the other voters known to have applied the entry, and requests a new report from the
     * rest.
     */
    public int othersApplied(long index) {
      long now = nanoTime.getAsLong();
      boolean mayRequest = now - requestedNanos >= MIN_REQUEST_INTERVAL_NANOS;
      int count = 0;
      for (NodeId voter : log.voters().current()) {
        if (applied(voter, log.group()) >= index) {
          count++;
        } else if (mayRequest && !voter.equals(log.self())) {
          requestedNanos = now;
          log.sendCommitsEagerly(voter);
          requestReport(voter);
        }
      }
      return count;
    }

    private void requestReport(NodeId node) {
      Peers transport = peers;
      if (transport != null) {
        transport.send(node, report(true));
      }
    }

    private Progress progress() {
      boolean leads = leads(); // must precede reading the index, which it validates
      return new Progress(log.lastApplied().index(), leads, caughtUp, recentlyRead || !caughtUp);
    }

    private boolean leads() {
      return log.isLeaderReady() && hasAppliedCurrentTerm();
    }

    private boolean hasAppliedCurrentTerm() {
      return log.lastApplied().term() == log.currentTerm();
    }

    private void onReport(NodeId from, Progress other) {
      if (other.wantsEagerCommits()) {
        log.sendCommitsEagerly(from);
      }
      LeaderHint leader = log.leader();
      if (catchUpIndex == UNKNOWN
          && other.leads()
          && leader != null
          && leader.node().equals(from)) {
        catchUpIndex = other.applied();
      }
    }

    private void onAwaited() {
      awaitedNanos = nanoTime.getAsLong();
      log.setBatchedApply(false);
    }

    private synchronized void updateBatchedApply(long nowNanos) {
      log.setBatchedApply(
          caughtUp && !recentlyRead && nowNanos - awaitedNanos >= RECENT_WAIT_NANOS);
    }

    /** Updates the state; returns whether the other nodes should get a report immediately. */
    private boolean refresh(long nowNanos) {
      if (readSinceRefresh) {
        readSinceRefresh = false;
        readNanos = nowNanos;
      } else if (nowNanos - readNanos >= RECENT_READ_NANOS
          && nowNanos - briefReadNanos >= RECENT_WAIT_NANOS) {
        recentlyRead = false;
      }
      LeaderHint leader = log.leader();
      boolean newLeader = leader != null && !leader.equals(knownLeader);
      knownLeader = leader;
      long term = log.lastApplied().term();
      // A new leader with a backlog waits for this report.
      boolean reachedLeader = term != appliedTerm && term == log.currentTerm();
      appliedTerm = term;
      if (log.isShortOfMemory()) {
        boolean hadCaughtUp = caughtUp;
        caughtUp = false;
        catchUpIndex = UNKNOWN;
        return hadCaughtUp;
      }
      if (caughtUp) {
        return newLeader || reachedLeader;
      }
      if (catchUpIndex == UNKNOWN && leader != null && !leader.node().equals(log.self())) {
        if (!neverReports(leader.node())) {
          requestReport(leader.node());
        } else if (hasAppliedCurrentTerm()) {
          catchUpIndex = log.committedIndex();
        }
      }
      caughtUp = leads() || log.lastApplied().index() >= catchUpIndex;
      return caughtUp || reachedLeader;
    }
  }
}
