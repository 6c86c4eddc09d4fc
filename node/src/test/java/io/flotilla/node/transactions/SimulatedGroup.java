package io.flotilla.node.transactions;

import static io.flotilla.node.transactions.EventQueue.millis;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A Raft group as its replicas see it. Unlike {@code RaftModel}, it takes a known time to commit
 * and to elect, so that a simulation can check progress and leases. Entries and acknowledgments
 * cross the network, but an election is one step, of which only its voters know.
 */
final class SimulatedGroup {
  private static final long HEARTBEAT_NANOS = millis(50);

  /** The first entry of a term has no proposal. */
  private record Entry(long term, @Nullable Proposal proposal, ByteBuffer bytes) {}

  /** Stands for all entries up to {@code lastIndex} that its recipient lacks. */
  private record Append(Member leader, long term, List<Entry> log, int lastIndex, long committed) {}

  final GroupId id;
  final List<Member> members = new ArrayList<>();
  private final EventQueue events;
  private final SimulatedNetwork network;
  private final long fsyncNanos;
  private @Nullable Member leader;
  private long term;

  SimulatedGroup(GroupId id, EventQueue events, SimulatedNetwork network, long fsyncNanos) {
    this.id = id;
    this.events = events;
    this.network = network;
    this.fsyncNanos = fsyncNanos;
  }

  boolean isLedBy(SimulatedNode node) {
    return leader != null && leader.node.equals(node);
  }

  /** The leader of the latest term, if it is ready. */
  Optional<Member> readyLeader() {
    return Optional.ofNullable(leader).filter(Member::isLeaderReady);
  }

  /** The number of committed entries. */
  long entries() {
    return members.stream().mapToLong(Member::committedIndex).max().orElseThrow();
  }

  /** Ends the current term, and elects this node after the delay unless another failover starts. */
  void failOver(SimulatedNode to, long electionNanos) {
    failOver(to, electionNanos, this::isLedBy);
  }

  /** The same without the votes of a minority, which learns of the new term late. */
  void failOver(SimulatedNode to, long electionNanos, Predicate<SimulatedNode> minority) {
    long newTerm = ++term;
    List<Member> voters = new ArrayList<>();
    for (Member member : members) {
      if (minority.test(member.node)) {
        member.loop.schedule(() -> member.enterTerm(newTerm), events.random.nextLong(millis(300)));
      } else {
        member.enterTerm(newTerm);
        voters.add(member);
      }
    }
    leader = null;
    Member next = members.get(to.number);
    next.loop.schedule(
        () -> {
          if (term == newTerm) {
            elect(next, voters);
          }
        },
        electionNanos);
  }

  /** The candidate first gets the most complete log, as the target of a transfer does. */
  private void elect(Member next, List<Member> voters) {
    List<Entry> best =
        voters.stream()
            .map(voter -> voter.log)
            .max(
                Comparator.<List<Entry>>comparingLong(log -> log.getLast().term)
                    .thenComparingInt(List::size))
            .orElseThrow();
    leader = next;
    next.follow(term, next);
    next.truncateAfter(next.lastSharedIndex(best, best.size() - 1));
    next.log.addAll(List.copyOf(best.subList(next.log.size(), best.size())));
    next.matchIndexes.clear();
    next.replica.hooks().elected(term);
    next.append(new Entry(term, null, ByteBuffer.allocate(0)));
    next.sendHeartbeats(term);
  }

  /** One node's replica and its log. */
  final class Member implements ShardLog {
    final ShardReplica replica;
    final SimulatedNode node;

    /** What a slow disk adds to each fsync. */
    long diskDelayNanos;

    private final SimulatedProcess.Loop loop;
    private final Executor disk;

    /** Its proposals without an outcome, with their terms. */
    private final Map<Proposal, Long> open = new LinkedHashMap<>();

    private final Map<NodeId, Long> matchIndexes = new HashMap<>();
    private List<Entry> log = new ArrayList<>(List.of(new Entry(0, null, ByteBuffer.allocate(0))));
    private @Nullable LeaderHint hint;
    private LogPosition applied = new LogPosition(0, 0);
    private long ownTerm;
    private long committed;
    private long persisted;
    private int applyStalls;

    Member(SimulatedNode node) {
      this.node = node;
      this.loop = node.process.new Loop();
      this.disk = events.channel(fsyncNanos, node.process);
      this.replica =
          node.shards.open(
              this,
              loop,
              SimulatedNode.TABLE,
              (group, check) -> node.digests.put(group, check.digest()));
    }

    /** Applies nothing for this long, but keeps replicating and serving reads. */
    void stallApply(long nanos) {
      applyStalls++;
      events.after(
          nanos,
          () -> {
            applyStalls--;
            loop.execute(this::applyNext);
          });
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

    private void append(Entry entry) {
      log.add(entry);
      replicate();
      acknowledgeWhenPersisted(this, log.size() - 1);
    }

    private void sendHeartbeats(long ledTerm) {
      if (ownTerm == ledTerm) {
        replicate();
        loop.schedule(() -> sendHeartbeats(ledTerm), HEARTBEAT_NANOS);
      }
    }

    private void replicate() {
      Append append = new Append(this, ownTerm, log, log.size() - 1, committed);
      for (Member to : members) {
        if (!equals(to)) {
          network.send(node, to.node, SimulatedNetwork.Port.RAFT, () -> to.onAppend(append));
        }
      }
    }

    private void onAppend(Append append) {
      int shared = lastSharedIndex(append.log, append.lastIndex);
      List<Entry> missing = List.copyOf(append.log.subList(shared + 1, append.lastIndex + 1));
      for (int i = 0; i < missing.size() && replica.hooks().observesEntries(); i++) {
        if (missing.get(i).proposal != null) {
          replica.hooks().received(append.term, shared + 1L + i, missing.get(i).bytes.duplicate());
        }
      }
      if (append.term >= ownTerm) {
        follow(append.term, append.leader);
        if (!missing.isEmpty()) {
          truncateAfter(shared);
          log.addAll(missing);
        }
        commit(append.committed);
        acknowledgeWhenPersisted(append.leader, append.lastIndex);
      }
    }

    private int lastSharedIndex(List<Entry> other, int lastIndex) {
      int index = Math.min(lastIndex, log.size() - 1);
      while (log.get(index).term != other.get(index).term) {
        index--;
      }
      return index;
    }

    /** Copies the log, because appends in flight refer to it. */
    private void truncateAfter(int index) {
      if (index < log.size() - 1) {
        assertThat(committed).as("the commit index at a truncation").isLessThanOrEqualTo(index);
        log = new ArrayList<>(log.subList(0, index + 1));
        persisted = Math.min(persisted, index);
      }
    }

    private void acknowledgeWhenPersisted(Member to, long index) {
      long appendTerm = ownTerm;
      Runnable acknowledge =
          () -> {
            if (ownTerm == appendTerm) {
              persisted = Math.max(persisted, index);
              network.send(
                  node,
                  to.node,
                  SimulatedNetwork.Port.RAFT,
                  () -> to.onAcknowledged(self(), appendTerm, index));
            }
          };
      if (index <= persisted) {
        acknowledge.run();
      } else {
        events.after(diskDelayNanos, () -> disk.execute(acknowledge));
      }
    }

    private void onAcknowledged(NodeId from, long appendTerm, long index) {
      if (ownTerm == appendTerm && index > matchIndex(from)) {
        matchIndexes.put(from, index);
        checkCommit();
      }
    }

    private void checkCommit() {
      long quorumIndex =
          members.stream()
              .mapToLong(each -> matchIndex(each.self()))
              .sorted()
              .toArray()[members.size() / 2];
      if (quorumIndex > committed) {
        long limit = replica.hooks().limitCommit(ownTerm, quorumIndex);
        if (limit > committed && log.get((int) limit).term == ownTerm) {
          commit(limit);
          replicate();
        }
      }
    }

    private void commit(long index) {
      if (index > committed) {
        committed = index;
        loop.execute(this::applyNext);
      }
    }

    private void applyNext() {
      long index = applied.index() + 1;
      if (index > committed || applyStalls > 0) {
        return;
      }
      Entry entry = log.get((int) index);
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
      if (index < committed) {
        loop.execute(this::applyNext);
      }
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
      append(new Entry(ownTerm, proposal, proposal.entry().duplicate()));
    }

    @Override
    public long matchIndex(NodeId follower) {
      return isLeader() ? matchIndexes.getOrDefault(follower, -1L) : -1;
    }

    @Override
    public long persistedIndex() {
      return persisted;
    }

    @Override
    public boolean mayHaveEntry(long afterIndex, Predicate<ByteBuffer> test) {
      return log.stream()
          .skip(afterIndex + 1)
          .anyMatch(entry -> entry.proposal != null && test.test(entry.bytes.duplicate()));
    }

    @Override
    public void recheckCommit() {
      node.home.execute(this::checkCommit);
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
