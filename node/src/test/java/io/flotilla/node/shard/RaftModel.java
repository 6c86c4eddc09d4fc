package io.flotilla.node.shard;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Model of a Raft group at the granularity at which Ratis's steps are visible through {@link
 * ShardLog}: a division changes its role in one step and raises its term in a later one, and any
 * step of any replica may occur between two getter calls of one read point.
 *
 * <p>The model tracks what no replica knows: the highest index of a write acknowledged anywhere. A
 * read is stale if it is confirmed below the value that this index had when the read was issued.
 *
 * <p>Each possible next step is an {@link Event} drawn at random from one pool, so messages are
 * delayed, reordered, lost and duplicated. Elections, replication and joint configurations follow
 * Ongaro's thesis. {@link #commit} asserts state machine safety, so that a bug in the model is not
 * mistaken for a bug in the rounds.
 */
final class RaftModel {
  private static final Set<NodeId> NO_NODES = Set.of();

  /** Elections are rarer by this factor than the weights below suggest. */
  private static final int RARE = 4;

  /**
   * Percentage of fault-free steps that run a pending event, so that pending work finishes before
   * much new work starts.
   */
  private static final int FAULT_FREE_PENDING_PERCENT = 92;

  /** A possible next step. */
  interface Event {
    void run();
  }

  /** A log entry. Identity distinguishes it from another entry with the same bytes. */
  private record Entry(
      long term, long write, @Nullable Voters voters, @Nullable Submission submission) {
    Entry(long term, long write, @Nullable Voters voters) {
      this(term, write, voters, null);
    }
  }

  /** The state of a member's proposal. */
  static final class Submission {
    private final Member by;
    private final Proposal proposal;
    private int index;
    private int dueStep;
    private boolean reportedUnknown;

    Submission(Member by, Proposal proposal) {
      this.by = by;
      this.proposal = proposal;
    }
  }

  /** The real replica that a member's log drives, if any. */
  interface Driven {
    /** The state machine to apply entries to. Called on the loop. */
    ReplicatedStateMachine machine();

    /** Runs the task on the member's loop, later. */
    void onLoop(Runnable task);

    /** Runs the task on the member's loop, now. */
    void onLoopNow(Runnable task);

    /** Whether a task of the member's loop is running, so that no other can. */
    default boolean isOnLoop() {
      return false;
    }
  }

  static final GroupId GROUP = new GroupId(new UUID(0, 7));

  final GroupId group;
  final List<Member> members = new ArrayList<>();
  private final Random random;
  private final List<Event> pending = new ArrayList<>();
  private final List<Event> late = new ArrayList<>();

  /** The members on one side of a network partition; all others are on the other side. */
  private final Set<NodeId> partitioned;

  private final List<Entry> committed = new ArrayList<>();

  // Each seed draws its own parameters (swarm testing, Groce et al. 2012): rare events become
  // common in some runs, while the events that would mask them become rare.
  private final int campaignWeight;
  private final int changes;
  private final int writing;
  private final int replications;
  private final int applications;
  private final int partitionRate;
  private final int delayPercent;
  private final int pendingPercent;
  private final int interleaving;
  private final int longPause;
  private final int maxPending;
  private long writes;

  /**
   * Set at the end of a run: no message loss, no partitions, and elections only if there is no
   * leader.
   */
  private boolean faultFree;

  /**
   * Set after a run: the log accepts no more entries, so that it can be compared with the applied
   * state.
   */
  boolean closed;

  /** The highest index (from 1) of an acknowledged write. */
  long acknowledged;

  int configurationsMade;

  /** The number of steps taken. */
  int steps;

  /** The minimum number of steps from a proposal until it is applied. */
  int roundTripSteps;

  /** Counters of unusual events. */
  int elections;

  int overlappingBatches;
  int stepDownsDuringOverlap;
  int voterChangesDuringOverlap;

  int partitions;
  int lost;
  int duplicated;
  int delayed;

  /** Receives trace messages, for debugging a single run. */
  Consumer<String> trace = what -> {};

  RaftModel(int nodes, int voters, Random random) {
    this(GROUP, nodes, voters, random, null);
  }

  /**
   * Creates a group on the same nodes as another group.
   *
   * @param sibling the group whose network, including partitions, it shares; null if it has its own
   */
  RaftModel(GroupId group, int nodes, int voters, Random random, @Nullable RaftModel sibling) {
    this.group = group;
    this.random = random;
    if (sibling == null) {
      this.partitioned = new HashSet<>();
    } else {
      this.partitioned = sibling.partitioned;
    }
    this.campaignWeight = 1 + random.nextInt(8);
    this.changes = Math.max(0, random.nextInt(6) - 2);
    this.writing = 5 + random.nextInt(30);
    this.replications = 20 + random.nextInt(60);
    this.applications = 20 + random.nextInt(100);
    this.partitionRate = sibling != null || random.nextInt(3) == 0 ? 0 : 1 + random.nextInt(20);
    this.delayPercent = random.nextInt(2) == 0 ? 0 : random.nextInt(30);
    this.pendingPercent = 50 + random.nextInt(40);
    this.interleaving = random.nextInt(3) == 0 ? 0 : random.nextInt(40);
    this.longPause = 50 + random.nextInt(1000);
    this.maxPending = 10 + random.nextInt(60);
    Set<NodeId> first = new LinkedHashSet<>();
    for (int i = 0; i < nodes; i++) {
      NodeId id = new NodeId("%040x".formatted(i + 1));
      if (i < voters) {
        first.add(id);
      }
    }
    for (int i = 0; i < nodes; i++) {
      members.add(new Member(new NodeId("%040x".formatted(i + 1)), new Voters(first, NO_NODES)));
    }
  }

  Member member(NodeId id) {
    return members.stream().filter(m -> m.id.equals(id)).findFirst().orElseThrow();
  }

  /**
   * Sends a message. It is dropped across a partition, may be lost, duplicated or delayed, and
   * arrives in any order.
   */
  void post(NodeId from, NodeId to, Event event) {
    if (faultFree && partitioned.contains(from) == partitioned.contains(to)) {
      pending.add(event);
      return;
    }
    if (partitioned.contains(from) != partitioned.contains(to) || random.nextInt(100) >= 95) {
      lost++;
      return;
    }
    boolean isLate = random.nextInt(100) >= 100 - delayPercent;
    delayed += isLate ? 1 : 0;
    (isLate ? late : pending).add(event);
    if (random.nextInt(100) >= 92) {
      duplicated++;
      (random.nextInt(100) < 50 ? late : pending).add(event);
    }
  }

  private static Event draw(List<Event> from, Random random) {
    int i = random.nextInt(from.size());
    Event event = from.set(i, from.getLast());
    from.removeLast();
    return event;
  }

  /** Takes one step: runs a pending event or starts a new one. */
  void step() {
    steps++;
    if (!late.isEmpty() && random.nextInt(100) < 2) {
      draw(late, random).run();
      return;
    }
    boolean runsPending =
        random.nextInt(100) < (faultFree ? FAULT_FREE_PENDING_PERCENT : pendingPercent);
    if (!pending.isEmpty() && (runsPending || pending.size() > maxPending)) {
      draw(pending, random).run();
      return;
    }
    if (!faultFree && random.nextInt(1000) >= 1000 - partitionRate) {
      partition();
    }
    Member m = members.get(random.nextInt(members.size()));
    int what =
        random.nextInt(campaignWeight + RARE * (changes + writing + replications + applications));
    if ((what -= campaignWeight) < 0) {
      if (!faultFree) {
        m.campaign();
      }
    } else if ((what -= RARE * changes) < 0) {
      if (!faultFree) {
        m.changeVoters();
      }
    } else if ((what -= RARE * writing) < 0) {
      if (m.driven == null) {
        m.write();
      }
    } else if ((what -= RARE * replications) < 0) {
      findMember(m, x -> x.leading).replicate();
    } else {
      findMember(m, x -> x.applied < x.commitIndex).apply();
    }
  }

  /** Cuts the leader off, even without faults, and makes the other members elect this one. */
  void replaceLeader(Member candidate) {
    members.stream().filter(m -> m.leading).forEach(m -> partitioned.add(m.id));
    candidate.campaign();
  }

  /** Heals the network, partitions it at random, or isolates a leader. */
  private void partition() {
    partitioned.clear();
    Member candidate = members.get(random.nextInt(members.size()));
    int how = random.nextInt(4);
    if (how == 3) {
      members.stream().filter(m -> m.leading && m != candidate).forEach(m -> partitioned.add(m.id));
    } else if (how == 2) {
      members.stream().filter(m -> random.nextInt(5) < 2).forEach(m -> partitioned.add(m.id));
    }
    partitions++;
    trace.accept("partitioned: " + partitioned.stream().map(RaftModel::brief).sorted().toList());
    if (random.nextBoolean()) {
      // A follower that loses contact with its leader campaigns.
      candidate.campaign();
    }
  }

  /** Returns this member or, if it has no work, the next member that does. */
  private Member findMember(Member first, Predicate<Member> hasWork) {
    int at = members.indexOf(first);
    for (int i = 0; i < members.size(); i++) {
      Member m = members.get((at + i) % members.size());
      if (hasWork.test(m)) {
        return m;
      }
    }
    return first;
  }

  /**
   * Makes the member with the most up-to-date log campaign, unless there is a ready leader.
   *
   * <p>That member need not be a voter in its latest configuration. A leader that removes itself
   * may be the only member with that configuration. If it steps down before any voter has it, the
   * members still in the joint configuration need its vote but do not get it, because its log is
   * more up to date. It is then the only member that can be elected (Ongaro's thesis, 4.2.2).
   */
  void campaignIfLeaderless() {
    if (members.stream().noneMatch(m -> m.ready)) {
      Comparator<Member> byLog =
          Comparator.<Member>comparingLong(Member::lastTerm).thenComparingInt(m -> m.log.size());
      Collections.max(members, byLog.thenComparing(Member::isVoter)).campaign();
    }
  }

  /** Disables or enables fault injection. */
  void faultFree(boolean enabled) {
    faultFree = enabled;
    partitioned.clear();
  }

  /** The bytes of all committed proposals, in order, with their terms and indexes. */
  void replay(Replay onto) {
    for (int i = 0; i < committed.size(); i++) {
      Submission s = committed.get(i).submission();
      if (s != null) {
        onto.entry(committed.get(i).term(), i + 1, s.proposal.entry().duplicate());
      }
    }
  }

  /** Receives the committed entries. */
  interface Replay {
    void entry(long term, long index, ByteBuffer bytes);
  }

  static String brief(NodeId node) {
    return "n" + node.hex().substring(node.hex().length() - 1);
  }

  /** The number of committed entries. */
  int committedSize() {
    return committed.size();
  }

  private void commit(List<Entry> log, int upTo) {
    for (int i = 0; i < upTo; i++) {
      if (i < committed.size()) {
        if (!committed.get(i).equals(log.get(i))) {
          throw new AssertionError("the model itself is broken at index " + (i + 1));
        }
      } else {
        committed.add(log.get(i));
      }
    }
  }

  /** One replica, exposing its division as the rounds see it. */
  final class Member implements ShardLog {
    final NodeId id;
    private final Voters firstVoters;
    private List<Entry> log = new ArrayList<>();
    private final Map<NodeId, Integer> matched = new HashMap<>();
    private final Set<NodeId> votes = new HashSet<>();
    private final Set<Long> ownWrites = new HashSet<>();
    private long term;
    private long votedIn;
    private boolean candidate;
    private boolean leading;
    private boolean ready;
    private int commitIndex;
    private int applied;
    private @Nullable LeaderHint hint;
    private final List<Submission> inFlight = new ArrayList<>();

    /** The replica driven by this member's log; null if the model generates the writes. */
    @Nullable Driven driven;

    /**
     * Whether a getter call is in progress. This member's loop is then busy and does nothing else.
     */
    boolean busy;

    Member(NodeId id, Voters voters) {
      this.id = id;
      this.firstVoters = voters;
    }

    /** The index (from 1) of the log's last configuration; 0 for the first one. */
    private int votersAt() {
      int at = log.size();
      while (at > 0 && log.get(at - 1).voters() == null) {
        at--;
      }
      return at;
    }

    private Voters latestVoters() {
      int at = votersAt();
      return at == 0 ? firstVoters : requireNonNull(log.get(at - 1).voters());
    }

    private boolean isVoter() {
      Voters v = latestVoters();
      return v.current().contains(id) || v.old().contains(id);
    }

    private static boolean isMajority(Set<NodeId> of, Set<NodeId> nodes) {
      return of.isEmpty() || of.stream().filter(nodes::contains).count() * 2 > of.size();
    }

    private boolean isQuorum(Set<NodeId> nodes) {
      Voters v = latestVoters();
      return isMajority(v.current(), nodes) && isMajority(v.old(), nodes);
    }

    private long lastTerm() {
      return log.isEmpty() ? 0 : log.getLast().term();
    }

    /** Two steps, as in Ratis: change the role now, and the term (with its consequences) later. */
    private void stepDownThenRaiseTerm(long newTerm, Event then) {
      becomeFollower();
      pending.add(() -> {
        if (newTerm > term) {
          becomeFollower();
          term = newTerm;
          hint = null;
        }
        then.run();
      });
    }

    private long batchesInFlight() {
      return inFlight.stream()
          .filter(each -> each.proposal instanceof WriteBatch b && b.inFlight)
          .count();
    }

    private void becomeFollower() {
      boolean led = leading;
      stepDownsDuringOverlap += led && batchesInFlight() > 1 ? 1 : 0;
      leading = false;
      ready = false;
      candidate = false;
      if (led && driven != null) {
        notifyLeaderChanged(driven);
        for (Submission s : inFlight) {
          notifyUnknown(driven, s);
        }
      }
    }

    private void notifyLeaderChanged(Driven to) {
      to.onLoop(() -> to.machine().leaderChanged(hint, leading));
    }

    private void notifyUnknown(Driven to, Submission s) {
      if (!s.reportedUnknown) {
        s.reportedUnknown = true;
        to.onLoop(() -> s.proposal.unknown("leadership was lost"));
      }
    }

    /**
     * Always campaigns in a new term, even if the term has risen since the member stepped down.
     * Campaigning in a term in which it had followed a leader could get it elected by voters that
     * this leader added.
     */
    void campaign() {
      becomeFollower();
      pending.add(() -> {
        if (leading) {
          return;
        }
        term++;
        hint = null;
        candidate = true;
        votedIn = term;
        votes.clear();
        votes.add(id);
        long t = term;
        maybeLead();
        for (Member other : members) {
          if (other != this) {
            post(id, other.id, () -> other.onVoteRequest(this, t, lastTerm(), log.size()));
          }
        }
      });
    }

    private void onVoteRequest(Member requester, long t, long theirLastTerm, int theirSize) {
      if (t < term) {
        post(id, requester.id, () -> requester.onHigherTerm(term));
        return;
      }
      Event vote =
          () -> {
            boolean upToDate =
                theirLastTerm > lastTerm()
                    || (theirLastTerm == lastTerm() && theirSize >= log.size());
            if (term == t && votedIn < t && upToDate && !leading) {
              votedIn = t;
              post(id, requester.id, () -> requester.onVote(id, t));
            }
          };
      if (t > term) {
        stepDownThenRaiseTerm(t, vote);
      } else {
        vote.run();
      }
    }

    private void onVote(NodeId from, long t) {
      if (candidate && term == t) {
        votes.add(from);
        maybeLead();
      }
    }

    private void maybeLead() {
      if (isQuorum(votes)) {
        candidate = false;
        leading = true;
        ready = false;
        elections++;
        trace.accept(
            brief(id) + " leads " + group.uuid().getLeastSignificantBits() + " in term " + term);
        matched.clear();
        hint = new LeaderHint(term, id);
        if (driven != null) {
          notifyLeaderChanged(driven);
        }
        append(new Entry(term, 0, null));
      }
    }

    private void append(Entry entry) {
      log = new ArrayList<>(log);
      log.add(entry);
      maybeCommit();
    }

    void write() {
      if (leading && ready) {
        long write = ++writes;
        ownWrites.add(write);
        append(new Entry(term, write, null));
      }
    }

    void changeVoters() {
      if (!leading || !ready || !latestVoters().old().isEmpty()) {
        return;
      }
      if (votersAt() > commitIndex) {
        return;
      }
      Set<NodeId> next = new LinkedHashSet<>();
      int size = 1 + random.nextInt(members.size());
      while (next.size() < size) {
        next.add(members.get(random.nextInt(members.size())).id);
      }
      trace.accept("voters from now on: " + next.stream().map(RaftModel::brief).toList());
      append(new Entry(term, 0, new Voters(next, latestVoters().current())));
    }

    void replicate() {
      if (!leading) {
        return;
      }
      List<Entry> sent = log;
      long t = term;
      int upTo = commitIndex;
      for (Member other : members) {
        if (other != this) {
          post(id, other.id, () -> other.onAppend(this, t, sent, upTo));
        }
      }
    }

    private void onAppend(Member leader, long t, List<Entry> sent, int theirCommit) {
      if (t < term) {
        post(id, leader.id, () -> leader.onHigherTerm(term));
        return;
      }
      Event accept =
          () -> {
            if (term != t || leading) {
              return;
            }
            candidate = false;
            if (hint == null) {
              hint = new LeaderHint(t, leader.id);
              if (driven != null) {
                notifyLeaderChanged(driven);
              }
            }
            int same = 0;
            while (same < sent.size()
                && same < log.size()
                && sent.get(same).term() == log.get(same).term()) {
              same++;
            }
            if (same < sent.size()) {
              log = new ArrayList<>(sent);
            }
            int known = Math.min(theirCommit, sent.size());
            if (known > commitIndex) {
              commitIndex = known;
              commit(log, commitIndex);
            }
            post(id, leader.id, () -> leader.onAccepted(id, t, sent.size()));
          };
      if (t > term) {
        stepDownThenRaiseTerm(t, accept);
      } else {
        accept.run();
      }
    }

    private void onHigherTerm(long t) {
      if (t > term) {
        stepDownThenRaiseTerm(t, () -> {});
      }
    }

    private void onAccepted(NodeId from, long t, int size) {
      if (leading && term == t) {
        matched.merge(from, size, Math::max);
        maybeCommit();
      }
    }

    private void maybeCommit() {
      for (int n = log.size(); n > commitIndex && log.get(n - 1).term() == term; n--) {
        Set<NodeId> have = new HashSet<>();
        have.add(id);
        for (Map.Entry<NodeId, Integer> m : matched.entrySet()) {
          if (m.getValue() >= n) {
            have.add(m.getKey());
          }
        }
        if (isQuorum(have)) {
          commitIndex = n;
          commit(log, n);
          Voters v = latestVoters();
          if (!v.old().isEmpty() && votersAt() <= n) {
            configurationsMade++;
            voterChangesDuringOverlap += batchesInFlight() > 1 ? 1 : 0;
            append(new Entry(term, 0, new Voters(v.current(), NO_NODES)));
          }
          return;
        }
      }
    }

    void apply() {
      if (applied < commitIndex) {
        Submission next = log.get(applied).submission();
        if (next != null && steps < next.dueStep) {
          return;
        }
        Entry e = log.get(applied++);
        if (driven != null) {
          drive(driven, e, applied);
        }
        if (leading && e.term() == term) {
          ready = true;
        }
        if (e.write() != 0 && ownWrites.remove(e.write())) {
          acknowledged = Math.max(acknowledged, applied);
        }
      }
    }

    private void drive(Driven to, Entry e, int index) {
      to.onLoopNow(() -> {
        Submission s = e.submission();
        if (s == null) {
          to.machine().pass(e.term(), index);
        } else {
          // Sometimes the log no longer tracks its own proposal, and the batch ID must suffice.
          boolean known = s.by == this && random.nextInt(4) != 0;
          to.machine()
              .apply(e.term(), index, s.proposal.entry().duplicate(), known ? s.proposal : null);
          inFlight.remove(s);
        }
        for (Submission other : List.copyOf(inFlight)) {
          if (other.index == index) {
            inFlight.remove(other);
            notifyUnknown(to, other);
            if (random.nextInt(4) != 0) {
              to.onLoop(other.proposal::overwritten);
            }
          }
        }
      });
    }

    /**
     * Whether it considers itself the leader. Unlike {@link #isLeader}, this lets no other step
     * run.
     */
    boolean leads() {
      return leading;
    }

    boolean hasAppliedAll(int index) {
      return applied >= index;
    }

    /** Lets arbitrary steps run between two getter calls. */
    private void pause() {
      if (busy && (driven == null || !driven.isOnLoop()) && random.nextInt(100) < interleaving) {
        int steps = 1 + random.nextInt(random.nextInt(2) == 0 ? longPause : 15);
        for (int i = 0; i < steps; i++) {
          step();
        }
      }
    }

    @Override
    public GroupId group() {
      return group;
    }

    @Override
    public NodeId self() {
      return id;
    }

    @Override
    public void propose(Proposal proposal) {
      Driven to = requireNonNull(driven, "the model generates its own writes");
      if (closed) {
        to.onLoop(() -> proposal.rejected(Proposal.Rejection.CLOSED));
      } else if (!leading) {
        to.onLoop(() -> proposal.rejected(Proposal.Rejection.NOT_LEADER));
      } else if (!ready) {
        to.onLoop(() -> proposal.rejected(Proposal.Rejection.NOT_READY));
      } else if (random.nextInt(100) == 0) {
        to.onLoop(() -> proposal.rejected(Proposal.Rejection.OVERLOADED));
      } else {
        Submission s = new Submission(this, proposal);
        s.index = log.size() + 1;
        s.dueStep = steps + roundTripSteps;
        if (proposal instanceof WriteBatch && batchesInFlight() > 0) {
          overlappingBatches++;
        }
        inFlight.add(s);
        append(new Entry(term, 0, null, s));
      }
    }

    @Override
    public long currentTerm() {
      pause();
      return term;
    }

    @Override
    public boolean isLeaderReady() {
      pause();
      return leading && ready;
    }

    @Override
    public boolean isLeader() {
      pause();
      return leading;
    }

    @Override
    public long committedIndex() {
      pause();
      return commitIndex;
    }

    @Override
    public LogPosition lastApplied() {
      pause();
      return applied == 0
          ? LogPosition.NONE
          : new LogPosition(log.get(applied - 1).term(), applied);
    }

    @Override
    public @Nullable LeaderHint leader() {
      return hint;
    }

    @Override
    public Voters voters() {
      pause();
      return latestVoters();
    }

    @Override
    public int followersPersisted(long index) {
      return 0;
    }

    @Override
    public void stepDown(String reason) {
      throw new UnsupportedOperationException("model leaders are deposed only by elections");
    }
  }
}
