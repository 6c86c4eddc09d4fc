package io.flotilla.statemachine.coordinator;

import static io.flotilla.statemachine.coordinator.SimulatedShard.TABLE;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.fuzz.SampleCommands;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.snapshot.ChunkReader;
import io.flotilla.statemachine.snapshot.Digest;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Searches for a request that a limit stops halfway. Each request runs under growing budgets of one
 * kind. Every run must fail without any effect, until one has the effect of an unlimited run.
 */
final class LimitSearchTest {
  private static final long PLENTY = 1L << 40;
  private static final long MAX_STEPS = 1_000_000;
  private static final Pattern LIMIT_ERROR =
      Pattern.compile("(EXECABORT [^:]*: )?(OOM command|ERR one command|TRYAGAIN overloaded).*");

  /** Their replies depend on the log position or the time, which differ between two clusters. */
  private static final Pattern RANDOM = Pattern.compile("spop|.*rand.*|topk.*|cf\\..*|watch");

  private static final String QUEUE = "{k}sentinel";

  /**
   * Uses about ARGV[1] steps. It then calls the commands that follow their lengths, and ignores
   * errors.
   */
  private static final String CALL_ALL =
      """
      local costly = string.rep('!', ARGV[1] > '1' and 7900 or 0)
      for i = 1, ARGV[1] / 1000 do tonumber(costly, 2) end
      for i = 1, ARGV[1] % 1000 do end
      local replies, i = {}, 2
      while ARGV[i] do
        replies[#replies + 1] = redis.pcall(unpack(ARGV, i + 1, i + ARGV[i]))
        i = i + ARGV[i] + 1
      end
      return replies
      """;

  /** The argument with which that script uses the whole limit. */
  private static final long ALL_STEPS = findAllSteps();

  enum Limit {
    FREE_MEMORY,
    GROWTH,
    REPLIES,
    REPLY_AT_ORIGIN,
    STEPS;

    EntryBudget budget(long amount) {
      return new EntryBudget(
          this == FREE_MEMORY ? amount : PLENTY,
          this == GROWTH ? amount : PLENTY,
          this == REPLIES ? amount : PLENTY,
          PLENTY);
    }
  }

  private enum Form {
    COMMAND,
    TRANSACTION,
    SCRIPT,
    FUNCTION,
    SCRIPT_IN_TRANSACTION
  }

  private final Random random = new Random(TestSeed.get());
  private int stops;

  @ParameterizedTest
  @EnumSource
  void onOneShard(Limit limit) {
    for (List<byte[][]> commands : sequences(limit)) {
      Observed shard = new Observed(SimulatedShard.standalone(), limit);
      Observed reference = new Observed(SimulatedShard.standalone(), limit);
      boolean plain = limit == Limit.REPLY_AT_ORIGIN || random.nextBoolean();
      for (List<byte[][]> part : parts(commands)) {
        search(limit, part, plain, shard, reference);
      }
      shard.shard.assertReplicasAgree();
    }
    assertThat(stops).isPositive();
  }

  /** The reference runs an empty transaction for each stopped request, so all versions agree. */
  private void search(
      Limit limit, List<byte[][]> commands, boolean plain, Observed shard, Observed reference) {
    Form form = formOf(commands, limit);
    long millis = random.nextInt(8) == 0 ? random.nextInt(200_000) : 0;
    boolean walks = random.nextInt(4) == 0;
    for (Observed each : List.of(shard, reference)) {
      each.advance(millis, /* sweeps= */ form == Form.COMMAND);
      if (walks) {
        each.shard.beginCheck();
        each.shard.leader.step(300);
      }
    }
    for (long amount = 0; ; amount = next(amount)) {
      String request = "%s %s with %s of %d".formatted(form, lines(commands), limit, amount);
      long usedSteps = limit == Limit.STEPS ? Math.max(1, ALL_STEPS - amount) : 0;
      BatchItem item = item(form, commands, usedSteps);
      Reply reply = shard.run(item, plain, limit, amount);
      boolean stopped = isLimitError(reply) && amount < MAX_STEPS * 16;
      if (stopped) {
        stops++;
        assertThat(shard.effects).as(request).isEmpty();
      }
      BatchItem unlimited =
          stopped ? transaction(List.of()) : item(form, commands, Math.min(usedSteps, 1));
      Reply expected = reference.run(unlimited, plain, limit, PLENTY);
      assertThat(shard.state()).as(request).isEqualTo(reference.state());
      if (!stopped) {
        assertThat(Notation.inline(reply)).as(request).isEqualTo(Notation.inline(expected));
        assertThat(shard.effects).as(request).isEqualTo(reference.effects);
        break;
      }
    }
    if (walks) {
      shard.shard.endCheck();
      reference.shard.endCheck();
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"FREE_MEMORY", "GROWTH", "REPLIES"})
  void onThreeShards(Limit limit) {
    for (List<byte[][]> commands : sequences(limit)) {
      try (SimulatedCluster cluster = new SimulatedCluster();
          SimulatedCluster reference = new SimulatedCluster()) {
        List<byte[][]> spread =
            commands.stream()
                .filter(LimitSearchTest::isRepeatable)
                .map(LimitSearchTest::withoutTags)
                .toList();
        for (List<byte[][]> part : parts(spread)) {
          Form form = random.nextBoolean() ? Form.SCRIPT : Form.TRANSACTION;
          search(limit, form + " " + lines(part), item(form, part, 0), cluster, reference);
        }
      }
    }
    assertThat(stops).isPositive();
  }

  private void search(
      Limit limit,
      String line,
      BatchItem item,
      SimulatedCluster cluster,
      SimulatedCluster reference) {
    String before = keysAndEvents(cluster);
    for (long amount = 0; ; amount = next(next(amount))) {
      String request = "%s with %s of %d".formatted(line, limit, amount);
      for (SimulatedShard each : cluster.members()) {
        each.budget = limit.budget(amount);
      }
      cluster.smallMemoryBytes = limit == Limit.REPLIES ? amount : PLENTY;
      Reply reply = cluster.route(item);
      if (!isLimitError(reply) || amount > MAX_STEPS * 16) {
        assertThat(Notation.inline(reply))
            .as(request)
            .isEqualTo(Notation.inline(reference.route(item)));
        assertThat(keysAndEvents(cluster)).as(request).isEqualTo(keysAndEvents(reference));
        return;
      }
      stops++;
      assertThat(keysAndEvents(cluster)).as(request).isEqualTo(before);
    }
  }

  private static String keysAndEvents(SimulatedCluster cluster) {
    return cluster.members().stream().map(each -> keys(each, /* withVersions= */ false)).toList()
        + " events: "
        + cluster.members().stream().mapToInt(each -> each.events.size()).sum();
  }

  // ---------------------------------------------------------------- requests

  /** The limits divide the sequences among them, in a way that depends on the seed. */
  private List<List<byte[][]>> sequences(Limit limit) {
    List<List<byte[][]>> all = SampleCommands.of(TABLE, random, TestScale::of);
    return IntStream.range(0, all.size())
        .filter(i -> Limit.values()[i % Limit.values().length] == limit)
        .mapToObj(all::get)
        .toList();
  }

  private static long findAllSteps() {
    Observed shard = new Observed(SimulatedShard.standalone(), Limit.STEPS);
    long steps = 0;
    for (long more = MAX_STEPS; more > 0; more /= 2) {
      BatchItem item = new BatchItem.Single(callAll("EVAL", CALL_ALL, steps + more, List.of()));
      steps += isLimitError(shard.run(item, false, Limit.STEPS, PLENTY)) ? 0 : more;
    }
    return steps;
  }

  private long next(long amount) {
    return amount + 1 + random.nextLong(2 * amount + 100);
  }

  private List<List<byte[][]>> parts(List<byte[][]> commands) {
    List<List<byte[][]>> parts = new ArrayList<>();
    for (int from = 0; from < commands.size(); from += parts.getLast().size()) {
      int count = random.nextInt(3) == 0 ? 1 : 1 + random.nextInt(8);
      parts.add(commands.subList(from, Math.min(commands.size(), from + count)));
    }
    return parts;
  }

  private Form formOf(List<byte[][]> commands, Limit limit) {
    Command first = requireNonNull(TABLE.find(commands.getFirst()));
    if (commands.size() == 1 && limit != Limit.STEPS && !first.has(CommandFlag.BLOCKING)) {
      return Form.COMMAND;
    }
    return commands.stream()
            .anyMatch(argv -> requireNonNull(TABLE.find(argv)).has(CommandFlag.NOSCRIPT))
        ? Form.TRANSACTION
        : Form.values()[1 + random.nextInt(Form.values().length - 1)];
  }

  /** A blocked client is woken only if the request ends between its first and last command. */
  private static BatchItem item(Form form, List<byte[][]> commands, long usedSteps) {
    List<byte[][]> all = new ArrayList<>(commands);
    all.addAll(0, List.of(argv("RPUSH", QUEUE, "x"), argv("PUBLISH", "channel", "x")));
    all.add(argv("DEL", QUEUE));
    return switch (form) {
      case COMMAND -> new BatchItem.Single(commands.getFirst());
      case TRANSACTION -> {
        if (usedSteps > 0 || commands.size() % 2 == 0) {
          all.addFirst(callAll("EVAL", CALL_ALL, usedSteps, List.of()));
        }
        yield transaction(all);
      }
      case SCRIPT -> new BatchItem.Single(callAll("EVAL", CALL_ALL, usedSteps, all));
      case FUNCTION -> new BatchItem.Single(callAll("FCALL", "all", usedSteps, all));
      case SCRIPT_IN_TRANSACTION ->
          transaction(
              List.of(
                  all.getFirst(),
                  callAll("EVAL", CALL_ALL, usedSteps, all.subList(1, all.size() - 1)),
                  all.getLast()));
    };
  }

  private static byte[][] callAll(String name, String script, long steps, List<byte[][]> commands) {
    List<byte[]> argv = new ArrayList<>(List.of(argv(name, script, "0", "" + steps)));
    for (byte[][] command : commands) {
      argv.add(Ascii.bytes("" + command.length));
      argv.addAll(List.of(command));
    }
    return argv.toArray(byte[][]::new);
  }

  private static BatchItem transaction(List<byte[][]> commands) {
    return new BatchItem.Transaction(List.of(), commands);
  }

  private static byte[][] argv(String... arguments) {
    return Stream.of(arguments).map(Ascii::bytes).toArray(byte[][]::new);
  }

  private static byte[][] withoutTags(byte[][] argv) {
    return Stream.of(argv)
        .map(each -> Ascii.bytes(Ascii.text(each).replace("{k}", "k")))
        .toArray(byte[][]::new);
  }

  private static boolean isRepeatable(byte[][] argv) {
    Command command = requireNonNull(TABLE.find(argv));
    return !RANDOM.matcher(command.fullName()).matches()
        && !command.runsScript()
        && (command.coverage() == Coverage.NAMED_KEYS
            || Set.of("dbsize", "flushdb", "flushall").contains(command.fullName()));
  }

  private static List<String> lines(List<byte[][]> commands) {
    return commands.stream()
        .map(argv -> String.join(" ", Stream.of(argv).map(Notation::quoted).toList()))
        .toList();
  }

  private static boolean isLimitError(Reply reply) {
    return reply instanceof Reply.Error error && LIMIT_ERROR.matcher(error.text()).matches();
  }

  // ---------------------------------------------------------------- observations

  static String keys(SimulatedShard shard, boolean withVersions) {
    Digest digest = new Digest();
    shard.leader.visitKeys(
        SlotSet.ALL,
        new ChunkReader.KeyConsumer() {
          @Override
          public SipHash hash() {
            return SimulatedShard.HASH;
          }

          @Override
          public void key(int database, byte[] key, Value value, long expiresAt, long version) {
            digest.database(database);
            digest.key(key, value, expiresAt, withVersions ? version : 0);
          }
        });
    return digest.hex() + " " + shard.leader.keys() + " " + shard.leader.bytes();
  }

  /** A shard with a blocked client and a Redis replica. */
  private static final class Observed {
    final SimulatedShard shard;

    /** The notifications, messages and change records of the last request. */
    final List<String> effects = new ArrayList<>();

    Observed(SimulatedShard shard, Limit limit) {
      this.shard = shard;
      String steps = "" + (limit == Limit.STEPS ? MAX_STEPS : 20 * MAX_STEPS);
      String library =
          "#!lua name=lib\nredis.register_function('all', function(KEYS, ARGV) "
              + CALL_ALL
              + " end)";
      shard.apply(new LogEntry.Settle(shard.nowMillis, 1, Map.of("command-max-steps", steps)));
      shard.apply(
          new LogEntry.Libraries(shard.nowMillis, 1, List.of(ByteString.copyFromUtf8(library))));
      assertThat(shard.run("BLPOP " + QUEUE + " 0")).isInstanceOf(Reply.Waits.class);
      shard.onChanges =
          changes ->
              changes
                  .getChangesList()
                  .forEach(each -> effects.add(each.getCommands().toStringUtf8()));
    }

    /** A single command that fails keeps the expirations that it has caused. */
    void advance(long millis, boolean sweeps) {
      shard.nowMillis += millis;
      if (sweeps) {
        shard.apply(new LogEntry.Sweep(shard.nowMillis, shard.leader.due(shard.nowMillis, 10_000)));
      }
    }

    Reply run(BatchItem item, boolean plain, Limit limit, long amount) {
      effects.clear();
      shard.events.clear();
      shard.budget = limit.budget(amount);
      long maxReplyBytes = limit == Limit.REPLY_AT_ORIGIN ? amount + 1 : 0;
      Reply reply = shard.batch(List.of(plain ? shard.numbered(0, item, maxReplyBytes) : item))[0];
      effects.addAll(shard.events);
      return reply;
    }

    /** All replicated state, except the caches and clocks that a request may leave changed. */
    List<Object> state() {
      try {
        ShardHead.Builder header = ShardHead.parseFrom(shard.leader.snapshotHeader()).toBuilder();
        header.clearScripts().clearLoadedScripts().clearCompiledScripts().clearScriptLimitBytes();
        header.clearSenders().clearForwardedWaiters().clearLastTimeMicros();
        return List.of(keys(shard, /* withVersions= */ true), header.build());
      } catch (InvalidProtocolBufferException e) {
        throw new AssertionError(e);
      }
    }
  }
}
