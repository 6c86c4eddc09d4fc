package io.flotilla.statemachine.coordinator;

import static io.flotilla.statemachine.coordinator.MixedWorkload.argv;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.coordinator.CoordinatedRequest.Kind;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.StepResult;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.statemachine.transactions.ValueTransfer;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Stops transactions of all types and databases while they hold their locks. Meanwhile keys expire
 * or are evicted, databases are swapped or flushed, slots move, digests walk the keys, and replicas
 * are replaced. Replies and stored values must be those of one shard that runs each at its LOCK.
 */
@Tag("slow")
final class FeatureMixSimulationTest {
  private static final int TRANSACTIONS = 150;
  private static final List<DatabaseKey> KEYS = MixedWorkload.allKeys();
  private static final String CALL_ARGUMENTS = "return redis.pcall(unpack(ARGV))";

  private static final class Run {
    final Random random;
    final MixedWorkload workload;
    final SimulatedCluster cluster;
    final SimulatedShard reference = SimulatedShard.standalone();
    final List<SimulatedShard> all;
    @Nullable BooleanSupplier move;
    List<BatchItem.Watched> candidates = List.of();
    int deferred;

    Run(long seed, SimulatedCluster cluster) {
      this.random = new Random(seed);
      this.workload = new MixedWorkload(random);
      this.cluster = cluster;
      this.all = Stream.concat(cluster.members.stream(), Stream.of(reference)).toList();
      cluster.smallMemoryBytes = 16 << 20;
      Map<String, String> settings = Map.of("maxmemory", "1", "maxmemory-policy", "allkeys-lru");
      all.forEach(each -> each.apply(new LogEntry.Settle(0, 1, settings)));
    }

    void run() {
      cluster.members.forEach(SimulatedShard::beginCheck);
      for (int i = 0; i < TRANSACTIONS; i++) {
        transaction();
        if (i % 10 == 9) {
          KEYS.forEach(this::assertSameValue);
          cluster.members.forEach(SimulatedShard::endCheck);
          cluster.members.forEach(SimulatedShard::beginCheck);
        }
      }
      cluster.members.forEach(SimulatedShard::endCheck);
    }

    void transaction() {
      List<byte[][]> commands = new ArrayList<>();
      for (int i = random.nextInt(12); i >= 0; i--) {
        commands.add(argv("SELECT " + workload.database()));
        byte[][] command = workload.command();
        commands.add(random.nextInt(5) == 0 ? inScript(command) : command);
      }
      BatchItem item = new BatchItem.Transaction(List.of(), commands);
      SimulatedClient client = cluster.start(Kind.ORDINARY, List.of(), item);
      TransactionStep.Kind held =
          random.nextBoolean() ? TransactionStep.Kind.DECIDE : TransactionStep.Kind.COMMIT;
      cluster.deliverUnless(message -> message.kind() == held);
      List<? extends Reply> expected = ((Reply.Array) reference.run(0, item)).elements();
      for (int i = random.nextInt(16); i > 0; i--) {
        interfere(workload.pick(cluster.members));
      }
      cluster.deliverAll();
      assertThat(client.reply()).isInstanceOf(Reply.Array.class);
      for (int i = 0; i < commands.size(); i++) {
        assertSame(
            commands.get(i), ((Reply.Array) client.reply()).elements().get(i), expected.get(i));
      }
    }

    /** The script declares no keys, so each is locked when it is used. */
    static byte[][] inScript(byte[][] command) {
      return Stream.concat(
              Stream.of("EVAL", CALL_ARGUMENTS, "0").map(Ascii::bytes), Stream.of(command))
          .toArray(byte[][]::new);
    }

    void interfere(SimulatedShard shard) {
      switch (random.nextInt(40)) {
        case 0, 1, 2, 3 -> {
          int millis = random.nextInt(60);
          all.forEach(each -> each.nowMillis += millis);
        }
        case 4, 5 -> shard.apply(new LogEntry.Sweep(shard.nowMillis, KEYS));
        case 6 -> evict(shard);
        case 7, 8 -> moveSlot(shard);
        case 9, 10 -> shard.leader.step(random.nextInt(20_000));
        case 11 -> replaceReplica(shard);
        case 12 -> runOnOneShard(2, argv(random.nextInt(8) == 0 ? "FLUSHDB" : "SWAPDB 2 4"));
        default -> runOnOneShard(workload.database(), workload.command());
      }
    }

    void replaceReplica(SimulatedShard shard) {
      if (random.nextBoolean()) {
        shard.rebuildFollower();
      } else {
        shard.failOver();
      }
    }

    /** The candidates were chosen earlier, so they may be locked by now. */
    void evict(SimulatedShard next) {
      for (BatchItem.Watched each : candidates) {
        SimulatedShard owner = ownerOf(Databases.owningSlot(each.database(), each.key()));
        long before = owner.leader.evictedKeys();
        owner.apply(new LogEntry.Evict(owner.nowMillis, List.of(each)));
        if (owner.leader.evictedKeys() > before) {
          reference.run(
              each.database(), new BatchItem.Single(argv("DEL " + Ascii.text(each.key()))));
        }
      }
      candidates = next.leader.evictionCandidates(100, next.nowMillis);
    }

    void moveSlot(SimulatedShard to) {
      int database = workload.database();
      int slot = Databases.owningSlot(database, Ascii.bytes(workload.pick(MixedWorkload.TAGS)));
      if (move != null) {
        move = move.getAsBoolean() ? null : move;
      } else if (!ownerOf(slot).equals(to)) {
        move = cluster.beginMove(slot, to);
      }
    }

    void runOnOneShard(int database, byte[][] argv) {
      BatchItem item = new BatchItem.Single(argv);
      if (Routing.needsCoordinator(SimulatedShard.TABLE, cluster, database, item)) {
        return;
      }
      Footprint footprint = new Footprint();
      footprint.add(SimulatedShard.TABLE, database, item);
      int slot =
          footprint.keys.isEmpty()
              ? Databases.anchorSlot(database)
              : footprint.keys.getFirst().owningSlot();
      Reply reply = ownerOf(slot).run(database, item);
      if (reply instanceof Reply.Deferred) {
        deferred++;
      } else if (!(reply instanceof Reply.Error error && error.code().equals("CROSSSLOT"))) {
        assertSame(argv, reply, reference.run(database, item));
      }
    }

    SimulatedShard ownerOf(int slot) {
      return cluster.shard(cluster.owner(slot));
    }

    void assertSameValue(DatabaseKey key) {
      byte[][] fetch = ValueTransfer.fetch(key.key());
      Operation call = new Operation.Call(key.database(), 0, false, fetch, null);
      byte[][] step =
          StepCodec.encode(new TransactionStep.Evaluate(null, 0, true, 1 << 30, List.of(call)));
      assertSame(fetch, evaluate(ownerOf(key.owningSlot()), step), evaluate(reference, step));
    }

    static Reply evaluate(SimulatedShard shard, byte[][] step) {
      return ((StepResult.Evaluated) StepResult.of(shard.read(StepCodec.UNLOGGED, step)))
          .replies()
          .getFirst();
    }

    static void assertSame(byte[][] argv, Reply actual, Reply expected) {
      assertThat(Notation.inline(actual))
          .as(() -> Stream.of(argv).limit(12).map(Ascii::text).toList().toString())
          .isEqualTo(Notation.inline(expected));
    }
  }

  @Test
  void repliesAndValuesAreThoseOfOneShard() {
    int runs = TestScale.of(3);
    int deferred = 0;
    for (int i = 0; i < runs; i++) {
      long seed = TestSeed.get() * 1_000_000 + i;
      try (SimulatedCluster cluster = new SimulatedCluster()) {
        Run run = new Run(seed, cluster);
        run.run();
        deferred += run.deferred;
      } catch (AssertionError | RuntimeException e) {
        throw new AssertionError("simulation seed " + seed, e);
      }
    }
    assertThat(deferred).as("commands that met a lock").isGreaterThan(runs);
  }
}
