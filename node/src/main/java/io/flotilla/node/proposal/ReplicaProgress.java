package io.flotilla.node.proposal;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.proposal.ProgressReport.Progress;
import io.flotilla.node.proposal.ShardLog.LeaderHint;
import io.flotilla.statemachine.metadata.NodeId;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * How far the replicas of shards have applied their logs, here and on other nodes. Raft knows only
 * what they have on disk; clients who read replicas need to know more.
 *
 * <p>Each node reports to all others once a second, and sooner where something but an index has
 * changed. From the reports follows:
 *
 * <ul>
 *   <li>A replica has <i>caught up</i> when it has applied as much as the first report of a leader
 *       said that it heard. Until then it is not read, no node names it to clients, and it is the
 *       last to be handed a leadership.
 *   <li>A replica that is read wants <i>hurry</i>: its leader tells it of each commit at once.
 *       Where nobody reads replicas, that message an entry is saved.
 *   <li>WAIT asks for reports, and counts who has applied.
 * </ul>
 *
 * <p>Nothing that leaders promise rests on a report, and any may get lost. Any thread, unless a
 * method says otherwise.
 */
public final class ReplicaProgress {
  private static final long REPORT_EVERY_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** For how long after its last read a replica wants hurry: a quiet application's pauses. */
  private static final long READ_LATELY_NANOS = TimeUnit.MINUTES.toNanos(10);

  /** However many clients WAIT on a shard, its replicas are not asked more often. */
  private static final long ASK_EVERY_NANOS = TimeUnit.MICROSECONDS.toNanos(500);

  /** The way to the other nodes. Any thread; never blocks. */
  public interface Peers {
    void send(NodeId to, ProgressReport report);

    void broadcast(ProgressReport report);

    /** Whether the node's program is of feature level 1, which sends no reports. */
    boolean neverReports(NodeId node);
  }

  private final LongSupplier nanoTime;
  private final Map<GroupId, Local> locals = new ConcurrentHashMap<>();

  /** The last report of each node, while the link to it stands. */
  private final Map<NodeId, ProgressReport> reports = new ConcurrentHashMap<>();

  private volatile @Nullable Peers peers;
  private long reportedNanos;

  ReplicaProgress(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
    this.reportedNanos = nanoTime.getAsLong();
  }

  /** Reports go this way from now on. */
  public void connect(Peers way) {
    peers = way;
  }

  Local open(ShardLog log) {
    Local local = new Local(log);
    locals.put(log.group(), local);
    return local;
  }

  void forget(GroupId group) {
    locals.remove(group);
  }

  /** This node's report as of now. */
  public ProgressReport report(boolean wantsAnswer) {
    Map<GroupId, Progress> replicas = new HashMap<>();
    locals.forEach((group, local) -> replicas.put(group, local.progress()));
    return new ProgressReport(wantsAnswer, replicas);
  }

  /** Takes another node's report in; on the home loop. */
  public void heard(NodeId from, ProgressReport report) {
    reports.put(from, report);
    report
        .replicas()
        .forEach((group, progress) -> {
          Local local = locals.get(group);
          if (local != null) {
            local.heard(from, progress);
          }
        });
  }

  /** The link to a node is lost: it may come back as another process, with nothing applied. */
  public void lost(NodeId node) {
    reports.remove(node);
  }

  /** Whether another node's replica of the group may be read, as far as is known. */
  public boolean hasCaughtUp(NodeId node, GroupId group) {
    Progress progress = of(node, group);
    return progress == null ? neverReports(node) : progress.caughtUp();
  }

  /**
   * These nodes, those first whose replica has caught up. One that still replays its log has all
   * that Raft asks of a leader, and would serve nobody until it is through.
   */
  public List<NodeId> caughtUpFirst(Collection<NodeId> nodes, GroupId group) {
    Map<Boolean, List<NodeId>> parts =
        nodes.stream().collect(Collectors.partitioningBy(node -> hasCaughtUp(node, group)));
    return Stream.of(true, false)
        .flatMap(each -> requireNonNull(parts.get(each)).stream())
        .toList();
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
    Peers way = peers;
    return way != null && way.neverReports(node);
  }

  /** On the home loop, every so often. */
  void tick(long nowNanos) {
    if (peers == null) {
      return;
    }
    boolean news = false;
    for (Local local : locals.values()) {
      news |= local.look(nowNanos);
    }
    if (news || nowNanos - reportedNanos >= REPORT_EVERY_NANOS) {
      reportedNanos = nowNanos;
      broadcast();
    }
  }

  private void broadcast() {
    Peers way = peers;
    if (way != null) {
      way.broadcast(report(false));
    }
  }

  /** A replica of this node. */
  final class Local {
    private static final long UNKNOWN = Long.MAX_VALUE;

    private final ShardLog log;
    private volatile boolean caughtUp;
    private volatile boolean readSinceLook;
    private volatile boolean readLately;
    private volatile long askedNanos = nanoTime.getAsLong() - ASK_EVERY_NANOS;

    // Touched on the home loop only.
    private long goalIndex = UNKNOWN;
    private long readNanos;
    private @Nullable LeaderHint knownLeader;

    private Local(ShardLog log) {
      this.log = log;
    }

    boolean hasCaughtUp() {
      return caughtUp;
    }

    /** A client reads here, or is about to. */
    void read() {
      readSinceLook = true;
      if (!readLately) {
        readLately = true;
        broadcast();
      }
    }

    /** How many other voters are known to have applied the entry; the rest are asked again. */
    int othersShowing(long index) {
      long now = nanoTime.getAsLong();
      boolean mayAsk = now - askedNanos >= ASK_EVERY_NANOS;
      int showing = 0;
      for (NodeId voter : log.voters().current()) {
        if (applied(voter, log.group()) >= index) {
          showing++;
        } else if (mayAsk && !voter.equals(log.self())) {
          askedNanos = now;
          log.hurryCommits(voter);
          ask(voter);
        }
      }
      return showing;
    }

    private void ask(NodeId node) {
      Peers way = peers;
      if (way != null) {
        way.send(node, report(true));
      }
    }

    private Progress progress() {
      boolean leads = leads(); // before the index is read, for which it vouches
      return new Progress(log.lastApplied().index(), leads, caughtUp, readLately || !caughtUp);
    }

    private boolean leads() {
      return log.isLeaderReady() && hasAppliedOfThisTerm();
    }

    private boolean hasAppliedOfThisTerm() {
      return log.lastApplied().term() == log.currentTerm();
    }

    private void heard(NodeId from, Progress other) {
      if (other.wantsHurry()) {
        log.hurryCommits(from);
      }
      LeaderHint leader = log.leader();
      if (goalIndex == UNKNOWN && other.leads() && leader != null && leader.node().equals(from)) {
        goalIndex = other.applied();
      }
    }

    /** Whether the others should hear at once how it stands. */
    private boolean look(long nowNanos) {
      if (readSinceLook) {
        readSinceLook = false;
        readNanos = nowNanos;
      } else if (nowNanos - readNanos >= READ_LATELY_NANOS) {
        readLately = false;
      }
      LeaderHint leader = log.leader();
      boolean newLeader = leader != null && !leader.equals(knownLeader);
      knownLeader = leader;
      if (caughtUp) {
        return newLeader;
      }
      if (goalIndex == UNKNOWN && leader != null && !leader.node().equals(log.self())) {
        if (!neverReports(leader.node())) {
          ask(leader.node());
        } else if (hasAppliedOfThisTerm()) {
          goalIndex = log.committedIndex();
        }
      }
      caughtUp = leads() || log.lastApplied().index() >= goalIndex;
      return caughtUp;
    }
  }
}
