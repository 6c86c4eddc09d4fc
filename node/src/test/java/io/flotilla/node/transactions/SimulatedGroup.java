package io.flotilla.node.transactions;

import static io.flotilla.node.transactions.EventQueue.millis;
import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * A Raft group as its replicas see it. Unlike {@code RaftModel}, it takes a known time to commit
 * and to elect, so that a simulation can check progress. A deposed leader learns of its successor
 * late, and a random prefix of its uncommitted entries survives.
 */
final class SimulatedGroup {
  /** The first entry of a term has no proposal. */
  private record Entry(long term, Member proposer, @Nullable Proposal proposal, ByteBuffer bytes) {}

  final GroupId id;
  final List<Member> members = new ArrayList<>();
  private final EventQueue events;
  private final long roundNanos;
  private final Executor replication;
  private final Queue<Entry> uncommitted = new ArrayDeque<>();
  private @Nullable Member leader;
  private long term;
  private long lastIndex;

  SimulatedGroup(GroupId id, EventQueue events, long roundNanos) {
    this.id = id;
    this.events = events;
    this.roundNanos = roundNanos;
    this.replication = events.channel(roundNanos, Runnable::run);
  }

  boolean isLedBy(SimulatedNode node) {
    return leader != null && leader.node.equals(node);
  }

  /** The number of committed entries. */
  long entries() {
    return lastIndex;
  }

  /** Ends the current term, and elects this node after the delay unless another failover starts. */
  void failOver(SimulatedNode to, long electionNanos) {
    for (int kept = events.random.nextInt(uncommitted.size() + 1); kept > 0; kept--) {
      commit(uncommitted.remove());
    }
    uncommitted.clear();
    long newTerm = ++term;
    for (Member member : members) {
      if (member.equals(leader)) {
        member.loop.schedule(() -> member.enterTerm(newTerm), events.random.nextLong(millis(300)));
      } else {
        member.enterTerm(newTerm);
      }
    }
    leader = null;
    Member next = members.get(to.number);
    next.loop.schedule(
        () -> {
          if (term == newTerm) {
            elect(next);
          }
        },
        electionNanos);
  }

  private void elect(Member next) {
    leader = next;
    next.follow(term, next);
    append(new Entry(term, next, null, ByteBuffer.allocate(0)));
  }

  private void append(Entry entry) {
    uncommitted.add(entry);
    replication.execute(() -> {
      if (entry.term == term) {
        commit(uncommitted.remove());
      }
    });
  }

  private void commit(Entry entry) {
    long index = ++lastIndex;
    entry.proposer.committed = index;
    members.forEach(member -> member.commits.execute(() -> member.apply(entry, index)));
  }

  /** One node's replica and its log. */
  final class Member implements ShardLog {
    final ShardReplica replica;
    private final SimulatedNode node;
    private final SimulatedProcess.Loop loop;
    private final Executor commits;

    /** Its proposals without an outcome, with their terms. */
    private final Map<Proposal, Long> open = new LinkedHashMap<>();

    private @Nullable LeaderHint hint;
    private LogPosition applied = LogPosition.NONE;
    private long ownTerm;
    private long committed;

    Member(SimulatedNode node) {
      this.node = node;
      this.loop = node.process.new Loop();
      this.commits = events.channel(roundNanos, loop);
      this.replica =
          node.shards.open(
              this,
              loop,
              SimulatedNode.TABLE,
              (group, check) -> node.digests.put(group, check.digest()));
    }

    private void enterTerm(long newTerm) {
      if (newTerm > ownTerm) {
        List<Proposal> unknown = isLeader() ? List.copyOf(open.keySet()) : List.of();
        ownTerm = newTerm;
        hint = null;
        loop.execute(() -> {
          replica.leaderChanged(null, false);
          unknown.stream()
              .filter(open::containsKey)
              .forEach(each -> each.unknown("leadership was lost"));
        });
      }
    }

    private void follow(long newTerm, Member elected) {
      enterTerm(newTerm);
      if (newTerm == ownTerm && hint == null) {
        LeaderHint known = new LeaderHint(newTerm, elected.self());
        hint = known;
        loop.execute(() -> {
          replica.leaderChanged(known, equals(elected));
          node.hints.confirmed(id, known);
        });
      }
    }

    private void apply(Entry entry, long index) {
      follow(entry.term, entry.proposer);
      committed = Math.max(committed, index);
      loop.execute(() -> {
        if (entry.proposal == null) {
          replica.pass(entry.term, index);
          List<Proposal> lost =
              open.keySet().stream()
                  .filter(each -> requireNonNull(open.get(each)) < entry.term)
                  .toList();
          lost.forEach(open::remove);
          lost.forEach(Proposal::overwritten);
        } else {
          replica.apply(
              entry.term,
              index,
              entry.bytes.duplicate(),
              open.remove(entry.proposal) == null ? null : entry.proposal);
        }
        applied = new LogPosition(entry.term, index);
        node.assertWithinBudget();
      });
    }

    @Override
    public void propose(Proposal proposal) {
      if (!isLeaderReady()) {
        Proposal.Rejection reason =
            isLeader() ? Proposal.Rejection.NOT_READY : Proposal.Rejection.NOT_LEADER;
        loop.execute(() -> proposal.rejected(reason));
        return;
      }
      open.put(proposal, ownTerm);
      if (ownTerm == term) {
        append(new Entry(term, this, proposal, proposal.entry().duplicate()));
      }
    }

    @Override
    public GroupId group() {
      return id;
    }

    @Override
    public NodeId self() {
      return node.id;
    }

    @Override
    public long currentTerm() {
      return ownTerm;
    }

    @Override
    public boolean isLeaderReady() {
      return isLeader() && applied.term() == ownTerm;
    }

    @Override
    public boolean isLeader() {
      return hint != null && hint.node().equals(node.id);
    }

    @Override
    public long committedIndex() {
      return committed;
    }

    @Override
    public LogPosition lastApplied() {
      return applied;
    }

    @Override
    public @Nullable LeaderHint leader() {
      return hint;
    }

    @Override
    public Voters voters() {
      return new Voters(new LinkedHashSet<>(members.stream().map(Member::self).toList()), Set.of());
    }

    @Override
    public int followersPersisted(long index) {
      return 0;
    }

    @Override
    public void stepDown(String reason) {
      throw new AssertionError("a leader stepped down: " + reason);
    }
  }
}
