package io.flotilla.statemachine.coordinator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.flotilla.proto.changes.Change;
import io.flotilla.proto.changes.ChangeBatch;
import io.flotilla.proto.changes.EntryChanges;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.changes.ChangeMerger;
import io.flotilla.statemachine.changes.KeyContents;
import io.flotilla.statemachine.changes.ModelReplica;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.coordinator.CoordinatedRequest.Kind;
import io.flotilla.statemachine.coordinator.SimulatedCluster.Fate;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs concurrent transactions of all types on three shards, with expirations, evictions, flushes,
 * slot moves and failovers. Each shard's change records reach the merger with a random delay, and a
 * new merger regularly starts at a snapshot. The replica must never show part of a transfer between
 * accounts, and must equal the cluster whenever it has caught up.
 */
@Tag("slow")
final class ChangeStreamSimulationTest {

  private static final int ROUNDS = 12;
  private static final int STEPS_PER_ROUND = 250;
  private static final int MAX_CLIENTS = 5;
  private static final List<DatabaseKey> KEYS = MixedWorkload.allKeys();
  private static final List<String> ACCOUNTS =
      MixedWorkload.TAGS.stream().flatMap(tag -> Stream.of(tag + "1", tag + "2")).toList();

  private static final class Run {
    final Random random;
    final MixedWorkload workload;
    final SimulatedCluster cluster;
    final ModelReplica replica = new ModelReplica();
    final Map<String, Queue<EntryChanges>> unread = new TreeMap<>();
    final Change.@Nullable KindCase dropped;
    ChangeMerger merger = new ChangeMerger(this::replicate, change -> 1);
    @Nullable BooleanSupplier move;

    /** Whether the accounts may differ in sum, because one shard has been flushed alone. */
    boolean isUnbalanced;

    Run(long seed, SimulatedCluster cluster, Change.@Nullable KindCase dropped) {
      this.random = new Random(seed);
      this.workload = new MixedWorkload(random);
      this.cluster = cluster;
      this.dropped = dropped;
      cluster.smallMemoryBytes = 16 << 20;
      for (SimulatedShard shard : cluster.members) {
        shard.apply(
            new LogEntry.Settle(
                0, 1, Map.of("maxmemory", "1", "maxmemory-policy", "volatile-lru")));
        unread.put(shard.id.hex(), new ArrayDeque<>());
        merger.addShard(shard.id.hex(), -1);
        shard.onChanges = changes -> unreadOf(shard).add(withoutDropped(changes));
      }
    }

    Queue<EntryChanges> unreadOf(SimulatedShard shard) {
      return unread.computeIfAbsent(shard.id.hex(), id -> new ArrayDeque<>());
    }

    EntryChanges withoutDropped(EntryChanges entry) {
      List<Change> kept =
          entry.getChangesList().stream().filter(each -> each.getKindCase() != dropped).toList();
      return entry.toBuilder().clearChanges().addAllChanges(kept).build();
    }

    void run() {
      for (int round = 0; round < ROUNDS; round++) {
        for (int i = 0; i < STEPS_PER_ROUND; i++) {
          step(workload.pick(cluster.members));
        }
        if (random.nextBoolean()) {
          restartAtSnapshot();
        }
        compare();
        if (random.nextInt(4) == 0) {
          flushShardsInTurn();
        }
      }
    }

    void step(SimulatedShard shard) {
      switch (random.nextInt(60)) {
        case 0, 1, 2, 3 -> start(transfer());
        case 4, 5, 6, 7 -> start(mixedTransaction());
        case 8, 9, 10, 11, 12, 13 -> runOnOneShard(workload.database(), workload.command());
        case 14, 15, 16 -> runOnOneShard(0, argv("APPEND " + workload.pick(ACCOUNTS) + "log x"));
        case 17 -> runOnOneShard(2, argv(random.nextBoolean() ? "FLUSHDB" : "SWAPDB 2 4"));
        case 18, 19 -> shard.nowMillis += random.nextInt(100);
        case 20 -> sweep(shard);
        case 21 ->
            shard.apply(
                new LogEntry.Evict(
                    shard.nowMillis, shard.leader.evictionCandidates(1, shard.nowMillis)));
        case 22, 23, 24 -> moveSlot(shard);
        case 25 -> shard.failOver();
        case 26, 27, 28 -> read(shard, random.nextInt(20));
        default -> {
          if (!cluster.inFlight.isEmpty()) {
            cluster.deliver(workload.pick(cluster.inFlight), Fate.DELIVERED);
          }
        }
      }
    }

    static byte[][] argv(String line) {
      return Notation.arguments(line);
    }

    /** The logs show the order of the transfers and the other writes to their keys. */
    List<byte[][]> transfer() {
      String from = workload.pick(ACCOUNTS);
      String to = workload.pick(ACCOUNTS);
      int amount = 1 + random.nextInt(9);
      return Stream.of(
              "DECRBY " + from + " " + amount,
              "APPEND " + from + "log " + amount,
              "INCRBY " + to + " " + amount,
              "APPEND " + to + "log " + amount)
          .map(Run::argv)
          .toList();
    }

    List<byte[][]> mixedTransaction() {
      List<byte[][]> commands = new ArrayList<>();
      for (int i = random.nextInt(6); i >= 0; i--) {
        commands.add(argv("SELECT " + workload.database()));
        commands.add(
            random.nextInt(60) == 0
                ? argv(random.nextBoolean() ? "FLUSHALL" : "FLUSHDB")
                : workload.command());
      }
      return commands;
    }

    void start(List<byte[][]> commands) {
      if (cluster.inFlight.stream().map(message -> message.from).distinct().count() < MAX_CLIENTS) {
        cluster.start(Kind.ORDINARY, List.of(), new BatchItem.Transaction(List.of(), commands));
      }
    }

    void runOnOneShard(int database, byte[][] argv) {
      BatchItem item = new BatchItem.Single(argv);
      if (!Routing.needsCoordinator(SimulatedShard.TABLE, cluster, database, item)) {
        Footprint footprint = new Footprint();
        footprint.add(SimulatedShard.TABLE, database, item);
        int slot =
            footprint.keys.isEmpty()
                ? Databases.anchorSlot(database)
                : footprint.keys.getFirst().owningSlot();
        cluster.shard(cluster.owner(slot)).run(database, item);
      }
    }

    static void sweep(SimulatedShard shard) {
      shard.apply(new LogEntry.Sweep(shard.nowMillis, shard.leader.due(shard.nowMillis, 1000)));
    }

    void moveSlot(SimulatedShard to) {
      int slot = Databases.owningSlot(workload.database(), Ascii.bytes(workload.pick(ACCOUNTS)));
      if (move != null) {
        move = move.getAsBoolean() ? null : move;
      } else if (!cluster.owner(slot).equals(to.id)) {
        move = cluster.beginMove(slot, to);
      }
    }

    /** As a cluster client does it. */
    void flushShardsInTurn() {
      isUnbalanced = true;
      for (SimulatedShard shard : cluster.members) {
        shard.batch(List.of(new BatchItem.Single(argv("FLUSHALL"))));
        compare();
      }
      isUnbalanced = false;
    }

    void read(SimulatedShard shard, int entries) {
      ChangeBatch.Builder batch = ChangeBatch.newBuilder();
      while (batch.getEntriesCount() < entries && !unreadOf(shard).isEmpty()) {
        EntryChanges entry = unreadOf(shard).remove();
        batch.addEntries(entry).setThroughIndex(entry.getIndex());
      }
      merger.add(shard.id.hex(), batch.build());
    }

    void readAll() {
      cluster.members.forEach(shard -> read(shard, Integer.MAX_VALUE));
      assertThat(merger.queuedBytes()).as("changes that wait forever").isZero();
    }

    void replicate(ByteString commands) {
      replica.apply(ModelReplica.parse(commands), this::assertBalanced);
    }

    void assertBalanced() {
      long sum = 0;
      for (String account : ACCOUNTS) {
        if (replica.run(0, argv("GET " + account)) instanceof Reply.Bulk balance) {
          sum += Long.parseLong(Ascii.text(balance.bytes()));
        }
      }
      assertThat(isUnbalanced ? 0 : sum).as("the sum of the replica's accounts").isZero();
    }

    /**
     * A snapshot has the effects of the decided transactions, even where their COMMITs follow it.
     * The old merger brings the replica to that state, and the new one reads those COMMITs again.
     */
    void restartAtSnapshot() {
      start(transfer());
      cluster.deliverUnless(message -> message.kind() == TransactionStep.Kind.COMMIT);
      ChangeMerger next = new ChangeMerger(this::replicate, change -> 1);
      for (SimulatedShard shard : cluster.members) {
        shard.assertReplicasAgree();
        next.addShard(shard.id.hex(), shard.leader.appliedIndex());
      }
      cluster.deliverUnless(message -> message.kind() != TransactionStep.Kind.COMMIT);
      Map<String, List<EntryChanges>> again = new TreeMap<>();
      unread.forEach((id, entries) -> again.put(id, List.copyOf(entries)));
      readAll();
      merger = next;
      again.forEach((id, entries) ->
          entries.stream()
              .filter(entry -> entry.getIndex() > next.receivedIndex(id))
              .forEach(unread.getOrDefault(id, new ArrayDeque<>())::add));
    }

    void compare() {
      cluster.deliverAll();
      while (move != null) {
        moveSlot(cluster.members.getFirst());
      }
      cluster.members.forEach(Run::sweep);
      readAll();
      List<DatabaseKey> keys = new ArrayList<>(KEYS);
      for (String account : ACCOUNTS) {
        keys.add(new DatabaseKey(Ascii.bytes(account)));
        keys.add(new DatabaseKey(Ascii.bytes(account + "log")));
      }
      for (DatabaseKey key : keys) {
        SimulatedShard owner = cluster.shard(cluster.owner(key.owningSlot()));
        String name = Ascii.text(key.key());
        assertThat(new KeyContents(argv -> replica.run(key.database(), argv), true).of(name))
            .as("key %s of database %s", name, key.database())
            .isEqualTo(
                new KeyContents(argv -> owner.run(key.database(), new BatchItem.Single(argv)), true)
                    .of(name));
      }
      cluster.members.forEach(SimulatedShard::assertReplicasAgree);
    }
  }

  private static void simulate(int runs, Change.@Nullable KindCase dropped) {
    for (int i = 0; i < runs; i++) {
      long seed = TestSeed.get() * 1_000_000 + i;
      try (SimulatedCluster cluster = new SimulatedCluster()) {
        new Run(seed, cluster, dropped).run();
      } catch (AssertionError | RuntimeException e) {
        throw new AssertionError("simulation seed " + seed, e);
      }
    }
  }

  @Test
  void replicaSeesWholeTransactionsAndConverges() {
    simulate(TestScale.of(3), null);
  }

  /** The swap wakes a client, whose lookup deletes the key between two items. */
  @Test
  void undoneScriptKeepsAnEarlierExpiration() {
    try (SimulatedCluster cluster = new SimulatedCluster()) {
      SimulatedShard shard = cluster.shard(cluster.owner(Databases.anchorSlot(2)));
      shard.run(4, new BatchItem.Single(Run.argv("SET k v PX 1")));
      shard.run(2, new BatchItem.Single(Run.argv("BLPOP k 0")));
      shard.nowMillis += 5;
      List<String> records = new ArrayList<>();
      shard.onChanges =
          entry ->
              entry
                  .getChangesList()
                  .forEach(each -> records.addAll(ModelReplica.lines(each.getCommands())));
      String script = "EVAL \"redis.call('set','{b}','v') redis.call('get','{a}')\" 1 {b}";

      Reply[] replies =
          shard.batch(
              List.of(
                  shard.numbered(2, new BatchItem.Single(Run.argv("SWAPDB 2 4"))),
                  shard.numbered(0, new BatchItem.Single(Run.argv(script)))));

      assertThat(replies).containsExactly(Reply.OK, Reply.NoReply.NEEDS_COORDINATOR);
      assertThat(records).containsExactly("SWAPDB 2 4", "SELECT 2", "DEL k", "SELECT 0");
    }
  }

  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "KIND_NOT_SET")
  void missingKindOfChangeIsDetected(Change.KindCase kind) {
    assertThatThrownBy(() -> simulate(20, kind)).hasMessageStartingWith("simulation seed");
  }
}
