package io.flotilla.statemachine.coordinator;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.archive.CutFinder;
import io.flotilla.statemachine.archive.SlotSources.InconsistentCutException;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.coordinator.SimulatedArchive.Logged;
import io.flotilla.statemachine.coordinator.SimulatedArchive.Recovered;
import io.flotilla.statemachine.coordinator.SimulatedCluster.Fate;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Recovers random points of a bank while slots move, coordinators die, resolvers fire, messages are
 * lost and doubled, leaders change and clocks jump. The base is taken in the middle of all that.
 */
final class RecoverySimulationTest {
  private static final int STEPS = 600;
  private static final int CUTS = 30;
  private static final int MAX_RUNS_FOR_MUTANT = 200;
  private static final int MAX_CLIENTS = 4;
  private static final long BALANCE = 1_000_000_007;

  /** Has the anchor slot of database 1, which holds one more account. */
  private static final String ANCHOR =
      IntStream.iterate(0, i -> i + 1)
          .mapToObj(i -> "k" + i)
          .filter(key -> HashSlot.of(Ascii.bytes(key)) == Databases.anchorSlot(1))
          .findFirst()
          .orElseThrow();

  private static final List<String> ACCOUNTS = List.of("a", "b", "c", "d", "e", ANCHOR);
  private static final long TOTAL = BALANCE * (ACCOUNTS.size() + 1);

  /** Locks its second account in a later round. */
  private static final String SCRIPT =
      "\"redis.call('DECRBY', KEYS[1], ARGV[1]) return redis.call('INCRBY', ARGV[2], ARGV[1])\"";

  /** The entries whose dependencies a faulty recovery ignores. */
  enum Mutant {
    NO_SHORTENING,
    DECIDE,
    COMMIT,
    FORGET,
    DESTINATION_FINISH,
    SOURCE_FINISH
  }

  @Test
  void everyRecoveredPointHasTheTotal() throws IOException {
    for (int i = 0; i < TestScale.of(20); i++) {
      long seed = TestSeed.get() * 1_000_000 + i;
      assertThat(violation(seed, null)).as("simulation seed %d", seed).isNull();
    }
  }

  @ParameterizedTest
  @EnumSource
  void everyKindOfDependencyIsNeeded(Mutant mutant) throws IOException {
    for (int i = 0; violation(TestSeed.get() * 1_000_000 + i, mutant) == null; i++) {
      assertThat(i).as("runs without a violation").isLessThan(MAX_RUNS_FOR_MUTANT);
    }
  }

  private static @Nullable String violation(long seed, @Nullable Mutant mutant) throws IOException {
    Random random = new Random(seed);
    SimulatedArchive archive;
    try (SimulatedCluster cluster = new SimulatedCluster()) {
      archive = new Bank(random, cluster).run();
    }
    CutFinder finder = finder(archive, mutant);
    for (int i = 0; i < CUTS; i++) {
      Map<ShardId, Long> proposed = propose(archive, random);
      Map<ShardId, Long> cut = finder.shorten(proposed);
      assertKeepsTheCommonPast(archive, proposed, cut);
      try {
        Recovered recovered = archive.recover(cut);
        long total =
            recovered.values().stream()
                .mapToLong(each -> Long.parseLong(Ascii.text(((StringValue) each).bytes())))
                .sum();
        if (total != (recovered.flushed() ? 0 : TOTAL)) {
          return "the total at " + cut + " is " + total;
        }
      } catch (InconsistentCutException e) {
        return "at " + cut + ", " + e.getMessage();
      }
    }
    return null;
  }

  private static CutFinder finder(SimulatedArchive archive, @Nullable Mutant mutant) {
    CutFinder finder = new CutFinder(removed -> false);
    long lastFinished = 0;
    for (Logged each : archive.entries) {
      String kind = "";
      if (each.entry() instanceof LogEntry.Batch batch) {
        TransactionStep.Kind step = StepCodec.kindOf(batch.items().getFirst());
        kind = String.valueOf(step);
      } else if (each.entry() instanceof LogEntry.Move move && move.step().hasFinish()) {
        kind = move.step().getNumber() == lastFinished ? "SOURCE_FINISH" : "DESTINATION_FINISH";
        lastFinished = move.step().getNumber();
      }
      if (mutant == null || !(mutant == Mutant.NO_SHORTENING || mutant.name().equals(kind))) {
        finder.add(each.shard().id, each.index(), each.entry());
      }
    }
    return finder;
  }

  /** Ends the logs at one time by their own clocks, or each at an unrelated point. */
  private static Map<ShardId, Long> propose(SimulatedArchive archive, Random random) {
    Map<ShardId, Long> ends = new TreeMap<>(archive.baseIndexes);
    boolean byTime = random.nextBoolean();
    long millis = pick(archive.entries, random).entry().timestampMillis();
    for (ShardId shard : archive.baseIndexes.keySet()) {
      long endMillis = byTime ? millis : pick(archive.entries, random).entry().timestampMillis();
      archive.entries.stream()
          .filter(each -> each.shard().id.equals(shard))
          .takeWhile(each -> each.entry().timestampMillis() <= endMillis)
          .forEach(each -> ends.put(shard, each.index()));
    }
    return ends;
  }

  /** Shortening keeps everything that was applied before the first entry that is not proposed. */
  private static void assertKeepsTheCommonPast(
      SimulatedArchive archive, Map<ShardId, Long> proposed, Map<ShardId, Long> cut) {
    assertThat(archive.entries.stream().takeWhile(within(proposed))).allMatch(within(cut));
  }

  private static Predicate<Logged> within(Map<ShardId, Long> ends) {
    return each -> each.index() <= ends.getOrDefault(each.shard().id, -1L);
  }

  private static <T> T pick(List<T> choices, Random random) {
    return choices.get(random.nextInt(choices.size()));
  }

  private static final class Bank {
    private final Random random;
    private final SimulatedCluster cluster;
    private @Nullable BooleanSupplier move;

    Bank(Random random, SimulatedCluster cluster) {
      this.random = random;
      this.cluster = cluster;
    }

    SimulatedArchive run() {
      ACCOUNTS.forEach(key -> cluster.ownerOf(key).run("SET " + key + " " + BALANCE));
      cluster.ownerOf(ANCHOR).run(1, new BatchItem.Single(Notation.arguments("SET a " + BALANCE)));
      steps(random.nextInt(STEPS / 4));
      SimulatedArchive archive = new SimulatedArchive(cluster);
      steps(STEPS * 3 / 4);
      if (random.nextBoolean()) {
        cluster.start("FLUSHALL");
      }
      steps(STEPS / 4);
      return archive;
    }

    private void steps(int count) {
      for (int i = 0; i < count; i++) {
        cluster.members.forEach(each -> each.nowMillis++);
        step(pick(cluster.members, random));
        cluster.wake();
      }
    }

    private void step(SimulatedShard shard) {
      int choice = random.nextInt(100);
      if (choice < 15 && cluster.clients.size() < MAX_CLIENTS) {
        cluster.start(CoordinatedRequest.Kind.ORDINARY, List.of(), transfer());
      } else if (choice < 18) {
        cluster.resolve(shard);
      } else if (choice < 19) {
        shard.failOver();
      } else if (choice < 21) {
        shard.nowMillis += random.nextInt(-30, 30);
      } else if (choice < 23 && !cluster.clients.isEmpty()) {
        pick(cluster.clients, random).kill();
      } else if (choice < 31) {
        moveSlot(shard);
      } else if (!cluster.inFlight.isEmpty()) {
        cluster.deliver(
            pick(cluster.inFlight, random),
            random.nextInt(12) > 0 ? Fate.DELIVERED : pick(List.of(Fate.values()), random));
      }
    }

    private BatchItem transfer() {
      String from = pick(ACCOUNTS, random);
      String to = pick(ACCOUNTS, random);
      int amount = 1 + random.nextInt(1_000_000);
      String debit = "DECRBY " + from + " " + amount;
      return switch (random.nextInt(4)) {
        case 0 ->
            new BatchItem.Single(
                Notation.arguments("EVAL " + SCRIPT + " 1 " + from + " " + amount + " " + to));
        case 1 -> exec(debit, "SELECT 1", "INCRBY a " + amount);
        case 2 -> exec(debit, "GET " + pick(ACCOUNTS, random), "INCRBY " + to + " " + amount);
        default -> exec(debit, "INCRBY " + to + " " + amount);
      };
    }

    private static BatchItem exec(String... lines) {
      return new BatchItem.Transaction(
          List.of(), Stream.of(lines).map(Notation::arguments).toList());
    }

    private void moveSlot(SimulatedShard to) {
      String key = pick(ACCOUNTS, random);
      if (move != null) {
        move = move.getAsBoolean() ? null : move;
      } else if (!cluster.ownerOf(key).equals(to)) {
        move = cluster.beginMove(key, to);
      }
    }
  }
}
