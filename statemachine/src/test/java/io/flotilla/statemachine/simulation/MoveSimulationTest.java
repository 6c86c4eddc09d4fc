package io.flotilla.statemachine.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.statemachine.apply.BlockedClientEffects;
import io.flotilla.statemachine.apply.ConsistencyCheckResult;
import io.flotilla.statemachine.apply.DatabaseSize;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.SlotExport;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * A migrated slot must give the same replies as one that never moved, regardless of how the steps
 * are delivered.
 *
 * <p>A slot moves back and forth between two shards under random commands of all groups, and is
 * compared with a third shard that keeps it. Each step is applied twice, and again much later; copy
 * steps also arrive out of order; shards restore from their snapshots in between. Use {@code
 * -Dmoves.seeds=10000} for more seeds.
 */
final class MoveSimulationTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final int SLOT = HashSlot.of(Ascii.bytes("k"));

  /** The keys' slot and the anchors of all databases. */
  private static final SlotSet SLOTS =
      SlotSet.of(
          IntStream.concat(
              IntStream.of(SLOT), IntStream.range(1, Databases.COUNT).map(Databases::anchorSlot)));

  /**
   * Seeds for which an integer set, and a hash with space for field TTLs, had a different size than
   * their copies.
   */
  private static final long[] REGRESSION_SEEDS = {1994, 3156};

  /** Commands that name no key, or whose reply depends on the memory layout. */
  private static final Set<String> EXCLUDED =
      TABLE.all().stream()
          .filter(command ->
              command.keySpecs().isEmpty()
                  || command.runsScript()
                  || command.fullName().matches("watch|lcs|memory.*"))
          .map(command -> command.fullName())
          .collect(Collectors.toSet());

  @Test
  void migratedSlotRepliesLikeUnmigratedSlot() {
    int seeds = Integer.getInteger("moves.seeds", TestScale.of(300));
    long first = TestSeed.get();
    long commits = 0;
    for (long seed :
        LongStream.concat(LongStream.of(REGRESSION_SEEDS), LongStream.range(first, first + seeds))
            .toArray()) {
      try {
        commits += new Run(seed, false).run();
      } catch (IOException | RuntimeException | AssertionError e) {
        throw new AssertionError("-Dtests.seed=" + seed + ": " + e, e);
      }
    }
    assertThat(commits).isGreaterThan(seeds);
  }

  @Test
  void migratedDatabasesReplyLikeUnmigratedOnes() {
    int seeds = Integer.getInteger("moves.seeds", TestScale.of(100));
    long commits = 0;
    for (long seed = TestSeed.get(); seed < TestSeed.get() + seeds; seed++) {
      try {
        commits += new Run(seed, true).run();
      } catch (IOException | RuntimeException | AssertionError e) {
        throw new AssertionError("-Dtests.seed=" + seed + ": " + e, e);
      }
    }
    assertThat(commits).isGreaterThan(seeds / 2);
  }

  private static final class Run {
    private final Random random;
    private final RandomHistory history;
    private final boolean large;
    private final ShardStateMachine reference = machine();
    private final ShardStateMachine[] shards = {machine(), machine()};
    private final List<Runnable> duplicates = new ArrayList<>();
    private final boolean withDatabases;
    private @Nullable PlainWorkload plain;
    private int owner;
    private long index;
    private long epoch = 1;

    Run(long seed, boolean withDatabases) {
      this.withDatabases = withDatabases;
      random = new Random(seed);
      history = new RandomHistory(TABLE, random, EXCLUDED);
      large = seed % 50 == 1;
    }

    /** All state machines share one seed and one log index counter, so that their PRNGs match. */
    private static ShardStateMachine machine() {
      return new ShardStateMachine(TABLE, 42, check -> {});
    }

    long run() throws IOException {
      for (LogEntry entry : history.initialEntries()) {
        if (entry instanceof LogEntry.Own) {
          // With all slots, a shard would be rehearsing the split.
          LogEntry own =
              new LogEntry.Own(
                  entry.timestampMillis(),
                  List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 2, 1)));
          reference.apply(1, ++index, own);
          deliver(0, own);
        } else {
          applyEverywhere(entry);
        }
      }
      if (withDatabases) {
        applyEverywhere(PlainWorkload.openSender());
        plain = new PlainWorkload(random, Scope.Mode.PLAIN_SPLIT, index);
      }
      for (ShardStateMachine shard : shards) {
        shard
            .effects()
            .setListener(effect -> {
              if (effect instanceof BlockedClientEffects.Effect.Redirected redirected) {
                reference.apply(1, ++index, new LogEntry.Withdraw(0, redirected.waiter().name()));
              } else if (effect instanceof BlockedClientEffects.Effect.Served served
                  && served.reply() instanceof Reply.Unblocked) {
                reference.apply(1, ++index, new LogEntry.Withdraw(0, served.waiter()));
              }
            });
      }
      if (large) {
        history.largeKeys().forEach(this::applyEverywhere);
      }
      for (long number = 1; number <= 4; number++) {
        for (int i = large ? 0 : random.nextInt(8); i > 0; i--) {
          applyRandomEntries();
        }
        migrate(number);
        compare();
      }
      return epoch - 1;
    }

    private void migrate(long number) throws IOException {
      int source = owner;
      boolean commit;
      try {
        commit = copy(number, source) && random.nextInt(5) > 0;
      } catch (SlotExport.ExportFailedException e) {
        commit = false;
      }
      shards[source].moves().endExport();
      LogEntry finish =
          new LogEntry.Move(
              0,
              MoveStep.newBuilder()
                  .setNumber(number)
                  .setFinish(MoveStep.Finish.newBuilder().setEpoch(commit ? ++epoch : 0))
                  .build());
      owner = commit ? 1 - source : source;
      maybeRestore(source);
      ByteArrayOutputStream across = new ByteArrayOutputStream();
      byte[] before = snapshot(shards[owner]);
      shards[owner].beginSnapshot(across::writeBytes);
      deliver(owner, finish);
      deliver(1 - owner, finish);
      applyRandomEntries();
      finishScans(shards[owner]);
      assertThat(digest(across.toByteArray()))
          .as("a snapshot across the cutover")
          .isEqualTo(digest(before));
    }

    /** Returns whether the copy was sealed. */
    private boolean copy(long number, int source) throws IOException {
      int destination = 1 - source;
      LogEntry freeze =
          new LogEntry.Move(
              0,
              MoveStep.newBuilder()
                  .setNumber(number)
                  .setFreeze(MoveStep.Freeze.newBuilder().addAllSlots(EntryCodec.ranges(SLOTS)))
                  .build());
      SlotExport export = shards[source].moves().beginExport(number, SLOTS);
      deliver(destination, new LogEntry.Move(0, export.openStep()));
      for (int live = random.nextInt(8);
          !shards[destination].moves().status(number).getSealed();
          live--) {
        if (live >= -1) {
          applyRandomEntries();
        }
        if (live == 0) {
          deliver(source, freeze);
        }
        if (live >= -1 && random.nextInt(40) == 0) {
          duplicates.add(() -> shards[source].apply(1, ++index, freeze)); // it was in flight
          return false;
        }
        LogEntry first =
            new LogEntry.Move(0, export.next(1 + random.nextInt(large ? 400_000 : 2000)));
        LogEntry second = new LogEntry.Move(0, export.next(1 + random.nextInt(2000)));
        deliver(destination, second);
        deliver(destination, first);
        maybeRestore(destination);
        deliver(destination, second);
        assertThat(shards[destination].keys()).as("keys that have not arrived").isZero();
      }
      assertThat(shards[destination].moves().status(number))
          .extracting(MoveStanding::getKeys, MoveStanding::getBytes)
          .containsExactly(
              shards[source].moves().status(number).getKeys(),
              shards[source].moves().bytesOf(SLOTS));
      return true;
    }

    private void deliver(int shard, LogEntry entry) {
      LogEntry logged = EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(entry)));
      Runnable delivery = () -> shards[shard].apply(1, ++index, logged);
      delivery.run();
      delivery.run();
      duplicates.add(delivery);
      shards[shard].effects().release();
    }

    private void applyRandomEntries() {
      for (int i = random.nextInt(4); i > 0; i--) {
        duplicates.get(random.nextInt(duplicates.size())).run();
        LogEntry entry = history.next();
        applyEverywhere(
            entry instanceof LogEntry.Batch batch
                ? new LogEntry.Batch(
                    batch.id(),
                    batch.timestampMillis(),
                    batch.items().stream().map(Run::unwatched).toList())
                : entry);
      }
    }

    /** Key versions are local to a shard. */
    private static BatchItem unwatched(BatchItem item) {
      return item instanceof BatchItem.Transaction all
          ? new BatchItem.Transaction(List.of(), all.commands())
          : item;
    }

    /** Applies each entry to both shards, as if sent by routers with no slot map. */
    private void applyEverywhere(LogEntry entry) {
      LogEntry ours = ofSlot(entry);
      applyToShardsAndReference(plain == null ? ours : plain.spread(ours));
    }

    private static LogEntry ofSlot(LogEntry entry) {
      return entry instanceof LogEntry.Batch batch
          ? new LogEntry.Batch(
              batch.id(),
              batch.timestampMillis(),
              batch.items().stream().filter(Run::isOfSlot).toList())
          : entry;
    }

    private void applyToShardsAndReference(LogEntry entry) {
      assertThat(shards[1 - owner].owns(SLOT)).isFalse();
      boolean served = shards[owner].owns(SLOT) || !(entry instanceof LogEntry.Batch);
      shards[1 - owner].apply(1, ++index, entry);
      Reply[] replies = shards[owner].apply(1, index, entry);
      Reply[] expected =
          reference.apply(1, index, served ? entry : new LogEntry.Advance(entry.timestampMillis()));
      if (served) {
        assertThat(Shown.replies(replies)).isEqualTo(Shown.replies(expected));
      } else {
        assertThat(replies)
            .allMatch(reply -> reply instanceof Reply.Elsewhere || reply == Reply.NoReply.SKIPPED);
      }
    }

    private static boolean isOfSlot(BatchItem item) {
      List<byte[][]> lines =
          item instanceof BatchItem.Single single
              ? List.<byte[][]>of(single.argv())
              : ((BatchItem.Transaction) item).commands();
      return lines.stream()
          .allMatch(argv -> {
            int[] keyIndexes = Objects.requireNonNull(TABLE.find(argv)).keyIndexes(argv);
            return keyIndexes != null
                && keyIndexes.length > 0
                && Arrays.stream(keyIndexes)
                    .allMatch(keyIndex -> HashSlot.of(argv[keyIndex]) == SLOT);
          });
    }

    private void compare() {
      List<BatchItem> probes = new ArrayList<>();
      for (int key = 0; key < 12; key++) {
        for (String probe : List.of("DUMP ", "PEXPIRETIME ", "OBJECT ENCODING ")) {
          probes.add(
              new BatchItem.Single(
                  Arrays.stream((probe + "{k}" + key).split(" "))
                      .map(Ascii::bytes)
                      .toArray(byte[][]::new)));
        }
      }
      assertThat(shards[owner].owns(SLOT)).isTrue();
      if (plain != null) {
        for (BatchItem probe : List.copyOf(probes)) {
          for (int database : PlainWorkload.DATABASES) {
            probes.add(plain.forwarded(database, probe));
          }
          // A random MOVE or COPY can name any database, and only a freeze sweeps its expired keys.
          for (DatabaseSize other : reference.stats().databases()) {
            if (!PlainWorkload.DATABASES.contains(other.database())) {
              probes.add(plain.forwarded(other.database(), probe));
            }
          }
        }
      }
      applyToShardsAndReference(
          new LogEntry.Batch(new BatchId(new NodeId("aa".repeat(20)), 1, 1), 0, probes));
      assertThat(shards[owner].bytes()).isEqualTo(reference.bytes());
      assertThat(keysWithTtl(shards[owner])).isEqualTo(keysWithTtl(reference));
      assertThat(shards[owner].firstExpiresAtMillis()).isEqualTo(reference.firstExpiresAtMillis());
      assertThat(shards[1 - owner].moves().bytesOf(SLOTS)).isZero();
    }

    private void maybeRestore(int shard) throws IOException {
      if (random.nextInt(4) == 0) {
        shards[shard].restore(new ByteArrayInputStream(snapshot(shards[shard])));
      }
    }

    private static byte[] snapshot(ShardStateMachine machine) {
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      machine.beginSnapshot(bytes::writeBytes);
      finishScans(machine);
      return bytes.toByteArray();
    }

    private static String digest(byte[] snapshot) throws IOException {
      List<ConsistencyCheckResult> found = new ArrayList<>();
      ShardStateMachine machine = new ShardStateMachine(TABLE, 42, found::add);
      machine.restore(new ByteArrayInputStream(snapshot));
      machine.apply(1, machine.appliedIndex() + 1, new LogEntry.Check(0, 1));
      finishScans(machine);
      return found.getFirst().digest();
    }

    private static void finishScans(ShardStateMachine machine) {
      while (machine.hasWork()) {
        machine.step(1 << 20);
      }
    }
  }

  private static long keysWithTtl(ShardStateMachine machine) {
    return machine.stats().databases().stream().mapToLong(DatabaseSize::keysWithTtl).sum();
  }
}
