package io.flotilla.statemachine.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.statemachine.apply.Check;
import io.flotilla.statemachine.apply.Effects;
import io.flotilla.statemachine.apply.ShardMachine;
import io.flotilla.statemachine.apply.SlotExport;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.statemachine.reply.Reply;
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
import org.junit.jupiter.api.Test;

/**
 * Why: a slot that moves must answer as one that never did, whatever becomes of the steps.
 *
 * <p>A slot goes forth and back between two shards under random commands of all families, beside a
 * third shard that keeps it. Each step is said twice, again much later, and copies ahead of their
 * turn; shards go on from their snapshots in between. {@code -Dmoves.seeds=10000} for more seeds.
 */
final class MoveSimulationTest {
  private static final CommandTable TABLE = new CommandTable(Families.ALL);
  private static final int SLOT = HashSlot.of(Ascii.bytes("k"));
  private static final SlotSet SLOTS = SlotSet.of(IntStream.of(SLOT));

  /** A set of integers, and a hash with room for deadlines, weighed otherwise than their copies. */
  private static final long[] ONCE_FAILED = {1994, 3156};

  /** What names no key, or tells of memory as it happens to lie. */
  private static final Set<String> LEFT_OUT =
      TABLE.all().stream()
          .filter(command ->
              command.keySpecs().isEmpty()
                  || command.runsScript()
                  || command.fullName().matches("watch|lcs|memory.*"))
          .map(command -> command.fullName())
          .collect(Collectors.toSet());

  @Test
  void aSlotThatMovesAnswersAsOneThatStays() {
    int seeds = Integer.getInteger("moves.seeds", 300);
    long first = TestSeed.get();
    long commits = 0;
    for (long seed :
        LongStream.concat(LongStream.of(ONCE_FAILED), LongStream.range(first, first + seeds))
            .toArray()) {
      try {
        commits += new Run(seed).run();
      } catch (IOException | RuntimeException | AssertionError e) {
        throw new AssertionError("-Dtests.seed=" + seed + ": " + e, e);
      }
    }
    assertThat(commits).isGreaterThan(seeds);
  }

  private static final class Run {
    private final Random random;
    private final RandomHistory history;
    private final boolean large;
    private final ShardMachine staying = machine();
    private final ShardMachine[] shards = {machine(), machine()};
    private final List<Runnable> echoes = new ArrayList<>();
    private int owner;
    private long index;
    private long epoch = 1;

    Run(long seed) {
      random = new Random(seed);
      history = new RandomHistory(TABLE, random, LEFT_OUT);
      large = seed % 50 == 1;
    }

    /** All have one seed and count their entries together, so that their dice fall alike. */
    private static ShardMachine machine() {
      return new ShardMachine(TABLE, 42, check -> {});
    }

    long run() throws IOException {
      for (Entry entry : history.beginning()) {
        if (entry instanceof Entry.Own) {
          staying.apply(1, ++index, entry);
          say(0, entry);
        } else {
          everywhere(entry);
        }
      }
      for (ShardMachine shard : shards) {
        shard
            .effects()
            .tell(effect -> {
              if (effect instanceof Effects.Effect.SentAway away) {
                staying.apply(1, ++index, new Entry.Withdraw(0, away.waiter().name()));
              }
            });
      }
      if (large) {
        history.largeKeys().forEach(this::everywhere);
      }
      for (long number = 1; number <= 4; number++) {
        for (int i = large ? 0 : random.nextInt(8); i > 0; i--) {
          meanwhile();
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
      } catch (SlotExport.Broken e) {
        commit = false;
      }
      shards[source].moves().endExport();
      Entry finish =
          new Entry.Move(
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
      say(owner, finish);
      say(1 - owner, finish);
      meanwhile();
      finishCuts(shards[owner]);
      assertThat(digest(across.toByteArray()))
          .as("a snapshot across the cut-over")
          .isEqualTo(digest(before));
    }

    /** Whether the copy is sealed. */
    private boolean copy(long number, int source) throws IOException {
      int destination = 1 - source;
      Entry freeze =
          new Entry.Move(
              0,
              MoveStep.newBuilder()
                  .setNumber(number)
                  .setFreeze(MoveStep.Freeze.newBuilder().addAllSlots(EntryCodec.ranges(SLOTS)))
                  .build());
      SlotExport export = shards[source].moves().beginExport(number, SLOTS);
      say(destination, new Entry.Move(0, export.opening()));
      for (int live = random.nextInt(8);
          !shards[destination].moves().standing(number).getSealed();
          live--) {
        if (live >= -1) {
          meanwhile();
        }
        if (live == 0) {
          say(source, freeze);
        }
        if (live >= -1 && random.nextInt(40) == 0) {
          echoes.add(() -> shards[source].apply(1, ++index, freeze)); // it was on its way
          return false;
        }
        Entry first = new Entry.Move(0, export.next(1 + random.nextInt(large ? 400_000 : 2000)));
        Entry second = new Entry.Move(0, export.next(1 + random.nextInt(2000)));
        say(destination, second);
        say(destination, first);
        maybeRestore(destination);
        say(destination, second);
        assertThat(shards[destination].keys()).as("keys that have not arrived").isZero();
      }
      assertThat(shards[destination].moves().standing(number))
          .extracting(MoveStanding::getKeys, MoveStanding::getBytes)
          .containsExactly(
              shards[source].moves().standing(number).getKeys(),
              shards[source].moves().bytesOf(SLOTS));
      return true;
    }

    private void say(int shard, Entry entry) {
      Entry logged = EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(entry)));
      Runnable saying = () -> shards[shard].apply(1, ++index, logged);
      saying.run();
      saying.run();
      echoes.add(saying);
      shards[shard].effects().release();
    }

    private void meanwhile() {
      for (int i = random.nextInt(4); i > 0; i--) {
        echoes.get(random.nextInt(echoes.size())).run();
        Entry entry = history.next();
        everywhere(
            entry instanceof Entry.Batch batch
                ? new Entry.Batch(
                    batch.id(),
                    batch.stampMillis(),
                    batch.items().stream().map(Run::unwatched).toList())
                : entry);
      }
    }

    /** Versions are a shard's own. */
    private static Item unwatched(Item item) {
      return item instanceof Item.Transaction all
          ? new Item.Transaction(List.of(), all.commands())
          : item;
    }

    /** Both shards get each entry, as from routers that know nothing. */
    private void everywhere(Entry entry) {
      assertThat(shards[1 - owner].owns(SLOT)).isFalse();
      Entry ours =
          entry instanceof Entry.Batch batch
              ? new Entry.Batch(
                  batch.id(),
                  batch.stampMillis(),
                  batch.items().stream().filter(Run::isOfSlot).toList())
              : entry;
      boolean served = shards[owner].owns(SLOT) || !(entry instanceof Entry.Batch);
      shards[1 - owner].apply(1, ++index, ours);
      Reply[] replies = shards[owner].apply(1, index, ours);
      Reply[] expected =
          staying.apply(1, index, served ? ours : new Entry.Advance(entry.stampMillis()));
      if (served) {
        assertThat(Shown.replies(replies)).isEqualTo(Shown.replies(expected));
      } else {
        assertThat(replies).allMatch(Reply.Elsewhere.class::isInstance);
      }
    }

    private static boolean isOfSlot(Item item) {
      List<byte[][]> lines =
          item instanceof Item.Single single
              ? List.<byte[][]>of(single.argv())
              : ((Item.Transaction) item).commands();
      return lines.stream()
          .allMatch(argv -> {
            int[] places = Objects.requireNonNull(TABLE.find(argv)).keyPlaces(argv);
            return places != null
                && places.length > 0
                && Arrays.stream(places).allMatch(place -> HashSlot.of(argv[place]) == SLOT);
          });
    }

    private void compare() {
      List<Item> looks = new ArrayList<>();
      for (int key = 0; key < 12; key++) {
        for (String look : List.of("DUMP ", "PEXPIRETIME ", "OBJECT ENCODING ")) {
          looks.add(
              new Item.Single(
                  Arrays.stream((look + "{k}" + key).split(" "))
                      .map(Ascii::bytes)
                      .toArray(byte[][]::new)));
        }
      }
      assertThat(shards[owner].owns(SLOT)).isTrue();
      everywhere(new Entry.Batch(new BatchId(new NodeId("aa".repeat(20)), 1, 1), 0, looks));
      assertThat(shards[owner].bytes()).isEqualTo(staying.bytes());
      assertThat(shards[owner].keysWithDeadline()).isEqualTo(staying.keysWithDeadline());
      assertThat(shards[owner].firstDeadlineMillis()).isEqualTo(staying.firstDeadlineMillis());
      assertThat(shards[1 - owner].moves().bytesOf(SLOTS)).isZero();
    }

    private void maybeRestore(int shard) throws IOException {
      if (random.nextInt(4) == 0) {
        shards[shard].restore(new ByteArrayInputStream(snapshot(shards[shard])));
      }
    }

    private static byte[] snapshot(ShardMachine machine) {
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      machine.beginSnapshot(bytes::writeBytes);
      finishCuts(machine);
      return bytes.toByteArray();
    }

    private static String digest(byte[] snapshot) throws IOException {
      List<Check> found = new ArrayList<>();
      ShardMachine machine = new ShardMachine(TABLE, 42, found::add);
      machine.restore(new ByteArrayInputStream(snapshot));
      machine.apply(1, machine.appliedIndex() + 1, new Entry.Check(0, 1));
      finishCuts(machine);
      return found.getFirst().digest();
    }

    private static void finishCuts(ShardMachine machine) {
      while (machine.hasWork()) {
        machine.step(1 << 20);
      }
    }
  }
}
