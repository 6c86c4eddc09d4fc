package io.flotilla.statemachine.simulation;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.apply.LeaseReads;
import io.flotilla.statemachine.apply.PendingKeys;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.UnloggedRead;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.fuzz.GeneratedCommands;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.nio.ByteBuffer;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A key that {@link PendingKeys} does not report must read the same before and after the pending
 * entries, in every database. The runs continue until every write command has succeeded.
 */
@Tag("slow")
final class PendingKeysPropertyTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final NodeId NODE = new NodeId("aa".repeat(20));
  private static final int MAX_RUNS = 1000;
  private static final int STEPS = 80;

  private static final String LIBRARY =
      "#!lua name=l\nredis.register_function('f', function() redis.call('APPEND', '{k}1', 'a') end)";

  /** Each run begins with these, which the generators lack or which rarely succeed there. */
  private static final List<String> FIRST_COMMANDS =
      List.of(
          """
          SET {k}0 v; COPY {k}0 {k}1 DB 1; MOVE {k}0 1; SWAPDB 0 1; DELEX {k}0; FLUSHALL
          EVAL redis.call('SET','{k}1',math.random(99)) 1 {k}0
          EVALSHA 234cafe46647b4854adcd01a7a4e44df0e591338 1 {k}0; FCALL f 1 {k}0
          RPUSH {k}0 a b; SORT {k}0 ALPHA STORE {k}2 STORE {k}1; BLMPOP 0 2 {k}2 {k}0 LEFT
          GEOADD {k}2 1 1 a 1 1 b; GEORADIUS {k}2 1 1 9 km STORE {k}0 STOREDIST {k}1
          BZMPOP 0 2 {k}3 {k}2 MIN; XADD {k}3 1-1 f v; XGROUP CREATE {k}3 g 0; XSETID {k}3 2-2
          XGROUP CREATECONSUMER {k}3 g c; XGROUP DELCONSUMER {k}3 g c; XIDMPRECORD {k}3 p i 1-1
          XNACK {k}3 g SILENT IDS 1 1-1 FORCE; XCLAIM {k}3 g c 0 1-1; XAUTOCLAIM {k}3 g c 0 -
          XGROUP SETID {k}3 g 0; SCRIPT LOAD return; SCRIPT FLUSH; SET {k}0 v; DELIFEQ {k}0 v
          TDIGEST.CREATE {k}d0; TDIGEST.MERGE {k}d1 1 {k}d0; CMS.INITBYDIM {k}m0 20 2
          CMS.INITBYDIM {k}m1 20 2; CMS.MERGE {k}m1 1 {k}m0; JSON.MSET {k}j0 $ {} {k}j1 $ {}
          """
              .split("; |\n"));

  private final Set<String> untested =
      TABLE.all().stream()
          .filter(command -> command.body() instanceof Command.Body.Write && command.writes())
          .map(Command::fullName)
          .collect(Collectors.toCollection(TreeSet::new));
  private long comparedValues;

  @Test
  void unreportedKeysDoNotChange() {
    for (int run = 0; run < TestScale.of(24) || (run < MAX_RUNS && !untested.isEmpty()); run++) {
      Run history = new Run(TestSeed.get() + run);
      for (int step = 0; step < STEPS; step++) {
        history.step();
      }
    }
    assertThat(untested).as("commands that never succeeded").isEmpty();
    assertThat(comparedValues).as("comparisons of existing keys").isGreaterThan(1000);
  }

  private record Read(int database, String name, String key) {
    byte[][] argv() {
      return new byte[][] {Ascii.bytes(name), Ascii.bytes(key)};
    }

    Command command() {
      return requireNonNull(TABLE.find(argv()));
    }

    Scope scope() {
      return Scope.plain(database, false);
    }
  }

  private final class Run {
    private final long seed;
    private final Random random;
    private final RandomHistory history;
    private final BlockingWorkload blocking;
    private final Supplier<byte[][]> generated;
    private final ShardStateMachine machine = new ShardStateMachine(TABLE, 7, check -> {});
    private final PendingKeys pending = new PendingKeys(TABLE);
    private final Set<String> keys = new TreeSet<>(List.of("{k}0", "{k}1", "{k}2", "{k}3"));
    private final Iterator<String> first = FIRST_COMMANDS.iterator();
    private final long sender;
    private long index;
    private long number;
    private long nowMillis = 1_000_000;

    Run(long seed) {
      this.seed = seed;
      random = new Random(new SplittableRandom(seed).nextLong());
      history = new RandomHistory(TABLE, random);
      blocking = new BlockingWorkload(TABLE, history, random);
      generated = GeneratedCommands.of(TABLE, random);
      history.initialEntries().forEach(this::apply);
      apply(
          new LogEntry.Settle(
              nowMillis, 1, Map.of("maxmemory", "1", "maxmemory-policy", "allkeys-random")));
      apply(new LogEntry.Libraries(nowMillis, 1, List.of(ByteString.copyFromUtf8(LIBRARY))));
      apply(new LogEntry.OpenSender(nowMillis, NODE, 1));
      sender = index;
    }

    void step() {
      List<LogEntry> entries =
          Stream.generate(this::nextEntry).limit(random.nextInt(1, 4)).toList();
      for (int i = 0; i < entries.size(); i++) {
        if (i == entries.size() - 1 || random.nextInt(30) > 0) { // A follower may drop an entry.
          pending.add(
              index + 1 + i, EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(entries.get(i)))));
        }
      }
      Map<Read, String> before = readUnreportedKeys();
      entries.forEach(this::apply);
      before.forEach((read, expected) -> {
        Reply reply =
            machine.read(
                new UnloggedRead().scope(read.scope()), read.command(), read.argv(), nowMillis, 0);
        if (reply == null || !Shown.reply(reply).equals(expected)) {
          throw new AssertionError(
              "-Dtests.seed=%d: %s changed by entry %d".formatted(seed, read, index));
        }
      });
    }

    private Map<Read, String> readUnreportedKeys() {
      Map<Read, String> replies = new LinkedHashMap<>();
      for (String key : keys) {
        for (int database = 0; database < 2; database++) {
          if (readLocally(new Read(database, "DUMP", key), replies) instanceof Reply.Bulk) {
            readLocally(new Read(database, "PEXPIRETIME", key), replies);
            comparedValues++;
          }
        }
      }
      return replies;
    }

    private @Nullable Reply readLocally(Read read, Map<Read, String> replies) {
      int[] positions = {1};
      LeaseReads state = machine.leaseReads();
      Reply reply =
          state.isAffected(read.argv(), positions, pending)
              ? null
              : state.read(
                  new UnloggedRead().scope(read.scope()),
                  read.command(),
                  read.argv(),
                  positions,
                  pending.lastTimestampMillis(),
                  false,
                  0);
      if (reply != null) {
        replies.put(read, Shown.reply(reply));
      }
      return reply;
    }

    private LogEntry nextEntry() {
      nowMillis += random.nextInt(5);
      return switch (random.nextInt(60)) {
        case 0 -> new LogEntry.Advance(nowMillis);
        case 1, 2 -> new LogEntry.Sweep(nowMillis, machine.due(nowMillis, 3));
        case 3 -> new LogEntry.Evict(nowMillis, machine.evictionCandidates(1, nowMillis));
        default ->
            new LogEntry.Batch(
                new BatchId(NODE, 1, ++number),
                nowMillis,
                List.of(
                    new BatchItem.Forwarded(
                        sender, number, number, false, 0, Scope.plain(0, false), nextItem(), 0, 0)),
                EntryBudget.UNLIMITED);
      };
    }

    private BatchItem nextItem() {
      return random.nextInt(10) == 0
          ? new BatchItem.Transaction(List.of(), List.of(nextCommand(), nextCommand()))
          : new BatchItem.Single(nextCommand());
    }

    private byte[][] nextCommand() {
      if (first.hasNext()) {
        return Stream.of(first.next().split(" ")).map(Ascii::bytes).toArray(byte[][]::new);
      }
      // Every other command is one that has not succeeded yet, if the generator has one.
      byte[][] argv =
          Stream.generate(this::generate)
              .limit(random.nextBoolean() && !untested.isEmpty() ? 30 : 0)
              .filter(each -> untested.contains(nameOf(each)))
              .findFirst()
              .orElseGet(this::generate);
      Stream.of(argv).map(Ascii::text).filter(each -> each.startsWith("{k}")).forEach(keys::add);
      return argv;
    }

    private byte[][] generate() {
      return switch (Math.floorMod(seed, 5)) {
        case 0 -> history.line();
        case 1 -> blocking.logged();
        case 2 -> ModuleTypesSimulationTest.command(random);
        default -> generated.get();
      };
    }

    private static String nameOf(byte[][] argv) {
      Command command = TABLE.find(argv);
      return command == null ? "" : command.fullName();
    }

    private void apply(LogEntry entry) {
      Reply[] replies = machine.apply(1, ++index, entry);
      machine.effects().release();
      if (entry instanceof LogEntry.Batch batch
          && ((BatchItem.Forwarded) batch.items().getFirst()).item()
              instanceof BatchItem.Single single
          && !(replies[0] instanceof Reply.Error)) {
        untested.remove(nameOf(single.argv()));
      }
    }
  }
}
