package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.node.shard.RaftModel.Member;
import io.flotilla.node.shard.readindex.OriginTerm;
import io.flotilla.node.shard.readindex.ReadPoint;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Forwards reads from all members of a model group to all that consider themselves the leader,
 * through elections and joint configurations. Reads arrive late and repeatedly, and cross the
 * partitions of Raft's network. None may be confirmed below the index that was acknowledged when it
 * was issued, and breaking any one rule must confirm such a read.
 */
final class OriginTermSimulationTest {
  private static final int SEEDS = 500;
  private static final int STEPS = 4000;
  private static final int READS_IN_TRANSIT = 16;

  /** Bounds the search for a fault's first stale read. */
  private static final int SEEDS_TO_DETECT = 20_000;

  enum Fault {
    NONE,
    TERM_SAMPLED_BEFORE_THE_READ,
    HIGHER_TERM_COUNTS,
    LOWER_TERM_COUNTS,
    OLD_VOTERS_IGNORED,
    NON_VOTING_ORIGIN_COUNTS,
    NON_VOTING_LEADER_COUNTS,
    LEADER_COUNTS_TWICE,
    TWO_VOTERS_ARE_ENOUGH,
    READ_POINT_TAKEN_BEFORE_THE_READ
  }

  private record Read(OriginTerm term, long acknowledged) {}

  private int confirmed;
  private int confirmedWhileJoint;
  private int staleButUnconfirmed;

  @Test
  void confirmedReadIncludesAllEarlierAcknowledgedWrites() {
    assertThat(seedsWithStaleRead(Fault.NONE, LongStream.rangeClosed(1, SEEDS))).isEmpty();

    assertThat(confirmed).isGreaterThan(10 * SEEDS);
    assertThat(confirmedWhileJoint).isGreaterThan(SEEDS);
    assertThat(staleButUnconfirmed).isGreaterThan(SEEDS);
  }

  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
  void faultIsDetected(Fault fault) {
    LongStream seeds = TestSeed.searchOrder(SEEDS_TO_DETECT, 77, 546, 721, 1999);

    assertThat(seedsWithStaleRead(fault, seeds).findFirst()).isPresent();
  }

  private LongStream seedsWithStaleRead(Fault fault, LongStream seeds) {
    return seeds.filter(seed -> new History(fault, seed).hasStaleRead());
  }

  private final class History {
    private final Fault fault;
    private final Random random;
    private final RaftModel model;
    private final List<Read> inTransit = new ArrayList<>();
    private final Map<NodeId, Long> previousTerms = new HashMap<>();
    private final Map<NodeId, ReadPoint> previousPoints = new HashMap<>();

    History(Fault fault, long seed) {
      this.fault = fault;
      this.random = new Random(seed);
      int nodes = 3 + random.nextInt(3);
      this.model = new RaftModel(nodes, random.nextInt(3) == 0 ? nodes : 3, random);
    }

    boolean hasStaleRead() {
      while (model.steps < STEPS) {
        model.step();
        issue(anyOf(model.members));
        Member leader = anyOf(model.members);
        if (leader.leads() && servesStale(leader, anyOf(inTransit))) {
          return true;
        }
      }
      return false;
    }

    private void issue(Member origin) {
      // Sometimes the origin reports like an emptied replica, which has forgotten its term.
      long term = random.nextInt(20) == 0 ? OriginTerm.NONE : origin.currentTerm();
      Long previous = previousTerms.put(origin.id, term);
      if (fault == Fault.TERM_SAMPLED_BEFORE_THE_READ && previous != null) {
        term = previous;
      }
      if (inTransit.size() == READS_IN_TRANSIT) {
        inTransit.remove(random.nextInt(READS_IN_TRANSIT));
      }
      inTransit.add(new Read(new OriginTerm(origin.id, term), model.acknowledged));
    }

    private boolean servesStale(Member leader, Read read) {
      leader.busy = random.nextInt(20) == 0;
      ReadPoint taken = ReadPoint.take(leader);
      leader.busy = false;
      ReadPoint previous = previousPoints.put(leader.id, taken);
      ReadPoint used = fault == Fault.READ_POINT_TAKEN_BEFORE_THE_READ ? previous : taken;
      if (!(used instanceof ReadPoint.Point point)) {
        return false;
      }
      boolean stale = point.readIndex() < read.acknowledged;
      if (!read.term.confirms(leader.id, point) && !faultConfirms(read.term, leader.id, point)) {
        staleButUnconfirmed += stale ? 1 : 0;
        return false;
      }
      confirmed++;
      confirmedWhileJoint += point.voters().old().isEmpty() ? 0 : 1;
      return stale;
    }

    /** Applies the real rule to the inputs as the fault distorts them. */
    private boolean faultConfirms(OriginTerm sent, NodeId leader, ReadPoint.Point point) {
      Set<NodeId> voters = point.voters().current();
      NodeId other = anyOf(model.members).id;
      OriginTerm equalTerm = new OriginTerm(sent.origin(), point.term());
      OriginTerm fromOther = new OriginTerm(other, sent.term());
      boolean local = sent.origin().equals(leader);
      return switch (fault) {
        case NONE, TERM_SAMPLED_BEFORE_THE_READ, READ_POINT_TAKEN_BEFORE_THE_READ -> false;
        case HIGHER_TERM_COUNTS -> sent.term() > point.term() && equalTerm.confirms(leader, point);
        case LOWER_TERM_COUNTS -> sent.term() < point.term() && equalTerm.confirms(leader, point);
        case OLD_VOTERS_IGNORED -> sent.confirms(leader, withVoters(point, voters));
        case NON_VOTING_ORIGIN_COUNTS ->
            !local && !voters.contains(sent.origin()) && fromOther.confirms(leader, point);
        case NON_VOTING_LEADER_COUNTS ->
            !local && !voters.contains(leader) && sent.confirms(other, point);
        case LEADER_COUNTS_TWICE -> local && fromOther.confirms(leader, point);
        case TWO_VOTERS_ARE_ENOUGH ->
            !local
                && point.voters().old().isEmpty()
                && voters.containsAll(Set.of(leader, sent.origin()))
                && sent.confirms(leader, withVoters(point, Set.of(leader, sent.origin())));
      };
    }

    private static ReadPoint.Point withVoters(ReadPoint.Point point, Set<NodeId> voters) {
      return new ReadPoint.Point(point.term(), point.readIndex(), new Voters(voters, Set.of()));
    }

    private <T> T anyOf(List<T> list) {
      return list.get(random.nextInt(list.size()));
    }
  }
}
