package io.flotilla.node.shard;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupTerm;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.shard.RaftModel.Member;
import io.flotilla.node.shard.readindex.ReadIndexRounds;
import io.flotilla.node.shard.readindex.ReadPoint;
import io.flotilla.node.shard.readindex.TermCheckRequest;
import io.flotilla.node.shard.readindex.TermCheckResponse;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestSeed;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Issues reads in overlapping rounds on all members of a model group, at every step of elections,
 * replication, joint configurations and message loss. No read may be confirmed below the index that
 * was acknowledged when it was issued. The same seeds must catch every unsound variant of the
 * protocol, or the test proves nothing. (The order of the readiness and term checks needs a late
 * message at one exact moment; {@code ReadPointTest} scripts that case.)
 */
final class ReadIndexRoundsSimulationTest {
  private static final int SEEDS = 300;
  private static final int STEPS = 4000;
  private static final int ROUNDS_IN_FLIGHT = 4;

  /** Bounds the search for a variant's first stale read; most need far fewer. */
  private static final int SEEDS_TO_CATCH = 20_000;

  /** The protocol and its variants with injected bugs. */
  enum Variant {
    SOUND(true),
    TERM_NOT_RECHECKED(false),
    OWN_TERM_NOT_APPLIED(false),
    VOTERS_OF_THE_NEW_CONFIGURATION_ONLY(false),
    RESPONSES_TO_EARLIER_ROUNDS_COUNT(false),
    READ_JOINS_ROUND_IN_FLIGHT(false),
    OUTCOME_GOES_TO_NEWEST_ROUND(false),
    EARLIER_ROUND_KEEPS_ITS_READ_INDEX(false),
    HALF_IS_ENOUGH(false);

    final boolean sound;

    Variant(boolean sound) {
      this.sound = sound;
    }

    ReadPoint take(ShardLog log) {
      return switch (this) {
        case SOUND,
            RESPONSES_TO_EARLIER_ROUNDS_COUNT,
            READ_JOINS_ROUND_IN_FLIGHT,
            OUTCOME_GOES_TO_NEWEST_ROUND,
            EARLIER_ROUND_KEEPS_ITS_READ_INDEX ->
            ReadPoint.take(log);
        case TERM_NOT_RECHECKED -> {
          // The term is read last instead, so every voter acknowledges a term in which this node
          // never led.
          boolean ready = log.isLeaderReady();
          long index = log.committedIndex();
          long term = log.currentTerm();
          yield ready ? new ReadPoint.Point(term, index, log.voters()) : rejected();
        }
        case OWN_TERM_NOT_APPLIED -> {
          long term = log.currentTerm();
          if (!log.isLeader()) {
            yield rejected();
          }
          long index = log.committedIndex();
          ShardLog.Voters voters = log.voters();
          yield log.currentTerm() == term ? new ReadPoint.Point(term, index, voters) : rejected();
        }
        case VOTERS_OF_THE_NEW_CONFIGURATION_ONLY ->
            ReadPoint.take(log) instanceof ReadPoint.Point p
                ? new ReadPoint.Point(
                    p.term(), p.readIndex(), new ShardLog.Voters(p.voters().current(), Set.of()))
                : rejected();
        case HALF_IS_ENOUGH ->
            ReadPoint.take(log) instanceof ReadPoint.Point p
                ? new ReadPoint.Point(p.term(), p.readIndex(), withoutOneOther(log, p))
                : rejected();
      };
    }

    private static ShardLog.Voters withoutOneOther(ShardLog log, ReadPoint.Point p) {
      Set<NodeId> fewer = new HashSet<>(p.voters().current());
      p.voters().current().stream()
          .filter(v -> !v.equals(log.self()) && fewer.size() > 1)
          .limit(2)
          .forEach(fewer::remove);
      return new ShardLog.Voters(fewer, p.voters().old());
    }

    private static ReadPoint rejected() {
      return new ReadPoint.None(new Failure.NotReady("variant"));
    }
  }

  private record Stale(long seed, long readIndex, long acknowledged) {}

  /** The reads of a round in flight. */
  private static final class Reads {
    long acknowledgedAtStart;
    ReadPoint.@Nullable Point point;
  }

  private static final class Stats {
    int overlapping;
    int confirmedByLaterRound;
    int confirmedByOtherVoters;
    int failedTogether;
    int confirmed;
    int failed;
    int configurations;
    long acknowledged;
  }

  /** One member's rounds, connected to the model's network. */
  private static final class Reader implements ReadIndexRounds.Driver {
    private final RaftModel model;
    private final Member member;
    private final Variant variant;
    private final Map<NodeId, Reader> readers;
    private final Stats stats;
    private final ReadIndexRounds rounds;
    private final ArrayDeque<Reads> inFlight = new ArrayDeque<>();
    private final List<ReadPoint.Point> confirmedByResponse = new ArrayList<>();
    private long nowNanos;
    private long latestRound;
    final List<long[]> stale = new ArrayList<>();

    Reader(
        RaftModel model, Member member, Variant variant, Map<NodeId, Reader> readers, Stats stats) {
      this.model = model;
      this.member = member;
      this.variant = variant;
      this.readers = readers;
      this.stats = stats;
      this.rounds = new ReadIndexRounds(member.id, 1, 1500, 150, this::take, this);
    }

    private ReadPoint take(ShardLog log) {
      ReadPoint taken = variant.take(log);
      if (taken instanceof ReadPoint.Point point) {
        inFlight.getLast().point = point;
      }
      return taken;
    }

    void read() {
      if (variant == Variant.READ_JOINS_ROUND_IN_FLIGHT && !inFlight.isEmpty()) {
        inFlight.getLast().acknowledgedAtStart = model.acknowledged;
      } else if (inFlight.size() < ROUNDS_IN_FLIGHT) {
        stats.overlapping += inFlight.isEmpty() ? 0 : 1;
        Reads reads = new Reads();
        reads.acknowledgedAtStart = model.acknowledged;
        inFlight.add(reads);
        latestRound++;
        member.busy = true;
        rounds.begin(List.of(member), nowNanos);
        member.busy = false;
      }
    }

    void tick() {
      nowNanos += 10;
      rounds.tick(nowNanos);
      if (rounds.hasPending() == inFlight.isEmpty()) {
        fail("every round must get exactly one outcome");
      }
    }

    @Override
    public void send(NodeId to, TermCheckRequest frame) {
      Reader peer = requireNonNull(readers.get(to));
      model.post(
          member.id,
          to,
          () -> {
            long term = peer.member.currentTerm();
            TermCheckResponse response =
                new TermCheckResponse(
                    frame.incarnation(),
                    frame.round(),
                    List.of(new GroupTerm(frame.groups().getFirst().group(), term)));
            model.post(to, member.id, () -> receive(to, response));
          });
    }

    private void receive(NodeId from, TermCheckResponse response) {
      if (member.busy) {
        return;
      }
      int failedBefore = stats.failed;
      confirmedByResponse.clear();
      rounds.onResponse(
          from,
          variant == Variant.RESPONSES_TO_EARLIER_ROUNDS_COUNT
              ? new TermCheckResponse(response.incarnation(), latestRound, response.groups())
              : response);
      stats.failedTogether += stats.failed - failedBefore > 1 ? 1 : 0;
      if (confirmedByResponse.size() > 1) {
        stats.confirmedByLaterRound++;
        if (!confirmedByResponse
            .getFirst()
            .voters()
            .equals(confirmedByResponse.getLast().voters())) {
          stats.confirmedByOtherVoters++;
        }
      }
    }

    @Override
    public void confirmed(ShardLog log, long term, long readIndex) {
      stats.confirmed++;
      Reads reads =
          variant == Variant.OUTCOME_GOES_TO_NEWEST_ROUND
              ? inFlight.removeLast()
              : inFlight.remove();
      ReadPoint.Point own = requireNonNull(reads.point);
      confirmedByResponse.add(own);
      long used =
          variant == Variant.EARLIER_ROUND_KEEPS_ITS_READ_INDEX ? own.readIndex() : readIndex;
      if (used < reads.acknowledgedAtStart) {
        stale.add(new long[] {used, reads.acknowledgedAtStart});
      }
    }

    @Override
    public void failed(ShardLog log, Failure cause) {
      assertThat(cause.definitelyNotApplied()).isTrue();
      stats.failed++;
      inFlight.remove();
    }
  }

  private static List<Stale> run(Variant variant, long seed, Stats stats) {
    Random random = new Random(seed);
    int nodes = 3 + random.nextInt(2) * random.nextInt(3);
    RaftModel model = new RaftModel(nodes, 3, random);
    Map<NodeId, Reader> readers = new HashMap<>();
    for (Member m : model.members) {
      readers.put(m.id, new Reader(model, m, variant, readers, stats));
    }
    List<Reader> all = model.members.stream().map(m -> readers.get(m.id)).toList();
    while (model.steps < STEPS) {
      model.step();
      Reader reader = all.get(random.nextInt(all.size()));
      if (reader.member.isLeader() && random.nextInt(3) == 0) {
        reader.read();
      }
      reader.tick();
    }
    stats.acknowledged += model.acknowledged;
    stats.configurations += model.configurationsMade;
    return all.stream()
        .flatMap(r -> r.stale.stream())
        .map(s -> new Stale(seed, s[0], s[1]))
        .toList();
  }

  @Test
  void confirmedReadIncludesAllEarlierAcknowledgedWrites() {
    Stats stats = new Stats();
    for (long seed = 1; seed <= SEEDS; seed++) {
      List<Stale> stale = run(Variant.SOUND, seed, stats);
      if (!stale.isEmpty()) {
        fail("stale reads with seed %d: %s", seed, stale);
      }
    }
    // Check that the runs had enough activity for the assertion above to be meaningful.
    assertThat(stats.confirmed).isGreaterThan(SEEDS * 10);
    assertThat(stats.overlapping).isGreaterThan(SEEDS * 10);
    assertThat(stats.confirmedByLaterRound).isGreaterThan(SEEDS);
    assertThat(stats.confirmedByOtherVoters).isGreaterThan(SEEDS / 30);
    assertThat(stats.failedTogether).isGreaterThan(SEEDS / 30);
    assertThat(stats.failed).isGreaterThan(SEEDS);
    assertThat(stats.configurations).isGreaterThan(SEEDS / 2);
    assertThat(stats.acknowledged).isGreaterThan(SEEDS * 10);
  }

  @ParameterizedTest
  @EnumSource(
      value = Variant.class,
      mode = EnumSource.Mode.EXCLUDE,
      names = {"SOUND"})
  void everyUnsoundVariantIsCaught(Variant variant) {
    assertThat(variant.sound).isFalse();
    Stats stats = new Stats();
    for (long seed : TestSeed.searchOrder(SEEDS_TO_CATCH, 318, 751, 764).toArray()) {
      if (!run(variant, seed, stats).isEmpty()) {
        return;
      }
    }
    fail(
        "%s served no stale read in %d seeds: the simulation does not detect it",
        variant, SEEDS_TO_CATCH);
  }
}
