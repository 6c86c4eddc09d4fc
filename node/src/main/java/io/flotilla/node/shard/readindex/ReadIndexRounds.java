package io.flotilla.node.shard.readindex;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupTerm;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One node's ReadIndex rounds, which make reads linearizable without writing to the log
 * (docs/internals/replication.md#reads). Contains only the protocol: no clock, network or threads.
 *
 * <pre>
 *   begin ──► a {@link ReadPoint} per group ──► one {@link TermCheckRequest} per peer
 *                                                   │
 *   driver.confirmed(group, read index) ◄── a quorum of {@link TermCheckResponse} with the same term
 *   driver.failed(group, cause)         ◄── one response with a higher term, or the round's deadline
 * </pre>
 *
 * <p>Ratis's own read path is not used because it was observed to serve stale reads from a
 * partitioned leader (docs/internals/ratis.md). A round costs no fsync and no log entry, and each
 * node responds from a volatile field.
 *
 * <p>A round covers many groups with one frame per peer, and each group is decided independently,
 * so a group whose voters are down does not delay the others. A lost frame is resent with the same
 * round number. This is safe because a response only has to be produced after the round started.
 *
 * <p>A group may have checks pending in several rounds. They complete in the order in which they
 * began, so that a connection's reads execute in order:
 *
 * <ul>
 *   <li>A confirmed check also confirms the earlier ones, <i>with its own read point</i>: their
 *       reads arrived before it began, but their read points may belong to a term in which this
 *       node had been deposed. Only a group's newest check therefore needs to be resent.
 *   <li>A loss of leadership fails all of the group's checks, because a rejected read can be
 *       retried only if no later one has executed.
 * </ul>
 *
 * <p>A round first asks only a bare majority: the peers that completed the last quorum for the same
 * voters. It asks the rest after a short delay, or as soon as one of those peers cannot confirm a
 * group. Only the delay discards the selection, so one degraded group does not redirect the others.
 * From time to time a round asks all voters, which selects the fastest again. Voters that take
 * longer than the delay are not selected, so distant voters are all asked immediately.
 *
 * <p>Invariants: a round number is used once per incarnation. A response counts only for its own
 * round. A read point is confirmed only by a strict majority of the current voters and, in a joint
 * configuration, of the old voters too. This node counts where it is a voter; listeners are in
 * neither set. Each group passed to {@link #begin} gets exactly one outcome.
 *
 * <p>Not thread-safe: driven by a single loop.
 */
public final class ReadIndexRounds {

  /**
   * Callbacks that send frames and receive outcomes; invoked from within the enclosing class's
   * methods. An outcome belongs to the group's oldest round that has none yet.
   */
  public interface Driver {
    /** Sends the frame once; it may be lost, delayed or duplicated. */
    void send(NodeId to, TermCheckRequest frame);

    /** Reports that no later leader had been elected when the read index was taken. */
    void confirmed(ShardLog log, long term, long readIndex);

    /** Reports that the group's reads could not be confirmed; they had no effect. */
    void failed(ShardLog log, Failure cause);
  }

  /** The remaining voters are asked after the resend interval divided by this. */
  private static final int FALLBACKS_PER_RESEND = 10;

  /** All voters are asked again after this many resend intervals. */
  private static final int RESENDS_PER_SELECTION = 10;

  private final NodeId self;
  private final long incarnation;
  private final long deadlineNanos;
  private final long resendNanos;
  private final ReadPoint.Taker taker;
  private final Driver driver;

  /** Rounds with pending checks, oldest first. */
  private final Map<Long, Round> rounds = new LinkedHashMap<>();

  /** Each group's pending checks, oldest first; never empty. */
  private final Map<ShardLog, ArrayDeque<GroupCheck>> checksByGroup = new HashMap<>();

  /** For each set of voters, the first majority that confirmed a check sent to all of them. */
  private final Map<Set<NodeId>, List<NodeId>> fastest = new HashMap<>();

  private long selectedNanos;
  private long lastRound;

  /**
   * Creates an instance with no rounds.
   *
   * @param incarnation identifies this process of the node; unique per process
   * @param deadlineNanos the maximum duration of a round
   * @param resendNanos how long to wait for a response before resending the frame
   */
  public ReadIndexRounds(
      NodeId self,
      long incarnation,
      long deadlineNanos,
      long resendNanos,
      ReadPoint.Taker taker,
      Driver driver) {
    this.self = self;
    this.incarnation = incarnation;
    this.deadlineNanos = deadlineNanos;
    this.resendNanos = resendNanos;
    this.taker = taker;
    this.driver = driver;
  }

  /** Starts a round for these groups. The caller bounds the number of rounds in flight. */
  public void begin(Collection<? extends ShardLog> logs, long nowNanos) {
    if (fastest.isEmpty() || nowNanos - selectedNanos >= RESENDS_PER_SELECTION * resendNanos) {
      fastest.clear();
      selectedNanos = nowNanos;
    }
    Round round = new Round(++lastRound, nowNanos + deadlineNanos, nowNanos + resendNanos);
    for (ShardLog log : logs) {
      switch (taker.take(log)) {
        case ReadPoint.None none -> {
          failAll(log, none.cause());
          driver.failed(log, none.cause());
        }
        case ReadPoint.Point point -> {
          GroupCheck check = new GroupCheck(round, log, point, self, nowNanos);
          round.pending.add(check);
          checksByGroup.computeIfAbsent(log, unused -> new ArrayDeque<>(2)).add(check);
          if (check.isConfirmed()) {
            confirmThrough(check);
          } else {
            check.askedFirst = point.voters().old().isEmpty() ? majorityOf(check) : null;
            if (check.askedFirst != null) {
              round.resendAt = nowNanos + fallbackNanos();
            }
          }
        }
      }
    }
    if (round.pending.isEmpty()) {
      return;
    }
    rounds.put(round.number, round);
    round.sendRequests(round.pending);
  }

  /** Confirms the group's checks up to and including this one, all with its read point. */
  private void confirmThrough(GroupCheck check) {
    GroupCheck oldest;
    do {
      oldest = removeOldest(check.log);
      driver.confirmed(check.log, check.point.term(), check.point.readIndex());
    } while (!oldest.equals(check));
  }

  private void failAll(ShardLog log, Failure cause) {
    while (checksByGroup.containsKey(log)) {
      removeOldest(log);
      driver.failed(log, cause);
    }
  }

  private GroupCheck removeOldest(ShardLog log) {
    ArrayDeque<GroupCheck> checks = checksOf(log);
    GroupCheck check = checks.remove();
    if (checks.isEmpty()) {
      checksByGroup.remove(log);
    }
    check.round.pending.remove(check);
    if (check.round.pending.isEmpty()) {
      rounds.remove(check.round.number);
    }
    return check;
  }

  private ArrayDeque<GroupCheck> checksOf(ShardLog log) {
    return requireNonNull(checksByGroup.get(log));
  }

  private @Nullable List<NodeId> majorityOf(GroupCheck check) {
    return fastest.get(check.point.voters().current());
  }

  /** How long a round waits for a bare majority before it asks all voters. */
  public long fallbackNanos() {
    return resendNanos / FALLBACKS_PER_RESEND;
  }

  /** Handles a response; ignores it if it matches no pending check. */
  public void onResponse(NodeId from, TermCheckResponse response) {
    if (response.incarnation() != incarnation) {
      return;
    }
    Round round = rounds.get(response.round());
    if (round == null) {
      return;
    }
    for (GroupTerm peerTerm : response.groups()) {
      round.onResponse(from, peerTerm);
    }
    if (!round.pending.isEmpty()) {
      round.askAllWhereUnconfirmedBy(from);
    }
  }

  /** Resends frames that got no response, and fails rounds that are past their deadline. */
  public void tick(long nowNanos) {
    for (Round round : List.copyOf(rounds.values())) {
      if (nowNanos - round.deadline >= 0) {
        round.expire();
        continue;
      }
      if (nowNanos - round.resendAt >= 0) {
        round.resend(nowNanos);
      }
      for (GroupCheck check : round.pending) {
        check.degraded |= nowNanos - check.askedNanos >= fallbackNanos();
      }
    }
  }

  /** Whether a check is pending, in which case {@link #tick} must be called. */
  public boolean hasPending() {
    return !rounds.isEmpty();
  }

  /** The pending checks of one {@link #begin} call. */
  private final class Round {
    final long number;
    final long deadline;
    long resendAt;
    final List<GroupCheck> pending = new ArrayList<>(4);

    Round(long number, long deadline, long resendAt) {
      this.number = number;
      this.deadline = deadline;
      this.resendAt = resendAt;
    }

    /** Fails the checks. Each is its group's oldest, because earlier rounds expire first. */
    void expire() {
      while (!pending.isEmpty()) {
        driver.failed(
            removeOldest(pending.getFirst().log).log,
            new Failure.Unconfirmed("no majority of the shard's voters confirmed its leader"));
      }
    }

    /** Widens the checks that asked a bare majority, and repeats those that have no successor. */
    void resend(long nowNanos) {
      resendAt = nowNanos + resendNanos;
      List<GroupCheck> due = new ArrayList<>();
      for (GroupCheck check : pending) {
        if (check.askedFirst != null) {
          fastest.remove(check.current.voters, check.askedFirst);
          check.askedFirst = null;
          check.askedNanos = nowNanos;
          due.add(check);
        } else if (check.equals(checksOf(check.log).getLast())) {
          due.add(check);
        }
      }
      sendRequests(due);
    }

    /** Sends each peer the checks that it has not yet acknowledged. */
    void sendRequests(List<GroupCheck> checks) {
      Map<NodeId, List<GroupTerm>> byPeer = new LinkedHashMap<>();
      for (GroupCheck check : checks) {
        check.addToRequests(byPeer);
      }
      byPeer.forEach(
          (peer, groups) -> driver.send(peer, new TermCheckRequest(incarnation, number, groups)));
    }

    /** Widens the checks that relied on this peer, which lacks their group or their term. */
    void askAllWhereUnconfirmedBy(NodeId peer) {
      List<GroupCheck> widened = new ArrayList<>();
      for (GroupCheck check : pending) {
        if (check.awaits(peer)) {
          check.degraded = true;
          if (check.askedFirst != null) {
            check.askedFirst = null;
            widened.add(check);
          }
        }
      }
      sendRequests(widened);
    }

    void onResponse(NodeId from, GroupTerm peerTerm) {
      for (int i = 0; i < pending.size(); i++) {
        GroupCheck check = pending.get(i);
        if (check.log.group().equals(peerTerm.group())) {
          if (peerTerm.term() > check.point.term()) {
            failAll(check.log, new Failure.NotLeader(check.log.leader()));
          } else if (peerTerm.term() == check.point.term() && check.acknowledge(from)) {
            if (check.askedFirst == null && !check.degraded && check.old.voters.isEmpty()) {
              fastest.putIfAbsent(check.current.voters, check.current.acks);
            }
            confirmThrough(check);
          }
          return;
        }
      }
    }
  }

  /** One group's read point and the voters that have acknowledged it. */
  private static final class GroupCheck {
    final Round round;
    final ShardLog log;
    final ReadPoint.Point point;
    private final GroupTerm term;
    private final Quorum current;
    private final Quorum old;

    /** The only voters to ask; null to ask all. */
    @Nullable List<NodeId> askedFirst;

    /** When the check began, or was widened after the delay. */
    long askedNanos;

    /** Whether its quorum must not be selected: it is slow, or a faster voter could not confirm. */
    boolean degraded;

    GroupCheck(Round round, ShardLog log, ReadPoint.Point point, NodeId self, long nowNanos) {
      this.round = round;
      this.askedNanos = nowNanos;
      this.log = log;
      this.point = point;
      this.term = new GroupTerm(log.group(), point.term());
      this.current = new Quorum(point.voters().current());
      this.old = new Quorum(point.voters().old());
      // This node acknowledged in the last step of taking the read point, which rechecked its term.
      acknowledge(self);
    }

    /** Records the voter's acknowledgment; returns true if the read point is now confirmed. */
    boolean acknowledge(NodeId voter) {
      current.add(voter);
      old.add(voter);
      return isConfirmed();
    }

    boolean isConfirmed() {
      return !current.voters.isEmpty()
          && current.isReached()
          && (old.voters.isEmpty() || old.isReached());
    }

    /** Whether the peer is a current voter that is asked and has not acknowledged. */
    boolean awaits(NodeId peer) {
      return current.voters.contains(peer)
          && !current.acks.contains(peer)
          && (askedFirst == null || askedFirst.contains(peer));
    }

    /** Adds this check to the frames for the voters that have not acknowledged yet. */
    void addToRequests(Map<NodeId, List<GroupTerm>> byPeer) {
      for (NodeId peer : current.voters) {
        if (awaits(peer)) {
          byPeer.computeIfAbsent(peer, p -> new ArrayList<>(4)).add(term);
        }
      }
      for (NodeId peer : old.voters) {
        if (!old.acks.contains(peer) && !current.voters.contains(peer)) {
          byPeer.computeIfAbsent(peer, p -> new ArrayList<>(4)).add(term);
        }
      }
    }
  }

  /** A set of voters, more than half of which must acknowledge. */
  private static final class Quorum {
    final Set<NodeId> voters;
    final List<NodeId> acks = new ArrayList<>(4);

    Quorum(Set<NodeId> voters) {
      this.voters = voters;
    }

    void add(NodeId voter) {
      if (voters.contains(voter) && !acks.contains(voter)) {
        acks.add(voter);
      }
    }

    boolean isReached() {
      return acks.size() * 2 > voters.size();
    }
  }
}
