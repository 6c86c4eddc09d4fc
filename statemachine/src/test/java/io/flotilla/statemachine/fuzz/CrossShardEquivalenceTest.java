package io.flotilla.statemachine.fuzz;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.coordinator.SimulatedCluster;
import io.flotilla.statemachine.coordinator.SimulatedShard;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.statemachine.transcripts.ServerVersion;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the fuzzer's commands, without their hash tags, through the coordinator on three shards and
 * as ordinary items on one. This checks the rewrites, the gathering of values, and that replaying a
 * write has the effect that its evaluation had.
 */
@Tag("slow")
final class CrossShardEquivalenceTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final int MAX_STEPS = 1200;

  /** Calls the commands in its arguments, each of which follows its length. */
  private static final String CALL_ALL =
      """
      local replies, i = {}, 1
      while ARGV[i] do
        replies[#replies + 1] = redis.pcall(unpack(ARGV, i + 1, i + ARGV[i]))
        i = i + ARGV[i] + 1
      end
      return replies
      """;

  @ParameterizedTest(name = "in a script with undeclared keys: {0}")
  @ValueSource(booleans = {false, true})
  void threeShardsReplyAndNotifyLikeOne(boolean inScript) {
    Grammar grammar = Grammar.read(ServerVersion.TARGET);
    Generator generator =
        new Generator(grammar, grammar.names(), new CommandFilter(TABLE, ServerVersion.TARGET));
    for (int i = 0; i < TestScale.of(40); i++) {
      long seed = TestSeed.get() * 1_000_000 + i;
      try (SimulatedCluster cluster = new SimulatedCluster()) {
        cluster.smallValueBytes = i % 4 == 0 ? null : Long.valueOf(i % 4 == 1 ? 100 : 0);
        SimulatedShard reference = SimulatedShard.standalone();
        generator.of(seed).steps().stream()
            .filter(Step::isPipelined)
            .limit(MAX_STEPS)
            .forEach(step -> compare(seed, step, inScript, cluster, reference));
      }
    }
  }

  private static void compare(
      long seed, Step step, boolean inScript, SimulatedCluster cluster, SimulatedShard reference) {
    List<FuzzCommand> lines =
        step.lines().stream()
            .map(CrossShardEquivalenceTest::withoutTags)
            .filter(CrossShardEquivalenceTest::isComparable)
            .toList();
    BatchItem item =
        inScript
            ? script(lines)
            : new BatchItem.Transaction(List.of(), lines.stream().map(FuzzCommand::argv).toList());
    List<? extends Reply> expected = ((Reply.Array) reference.run(0, item)).elements();
    Reply actual = inScript ? cluster.route(item) : cluster.run(item);
    assertThat(actual).as("seed %d: %s", seed, lines).isInstanceOf(Reply.Array.class);
    for (int i = 0; i < lines.size(); i++) {
      assertThat(shown(lines.get(i), ((Reply.Array) actual).elements().get(i)))
          .as("seed %d: %s in %s", seed, lines.get(i), lines)
          .isEqualTo(shown(lines.get(i), expected.get(i)));
    }
    assertThat(takeEvents(cluster.members()))
        .as("events, seed %d: %s", seed, lines)
        .isEqualTo(takeEvents(List.of(reference)));
  }

  private static String shown(FuzzCommand line, Reply reply) {
    return line.name().equals("KEYS") && reply instanceof Reply.Array keys
        ? keys.elements().stream().map(Notation::inline).sorted().toList().toString()
        : Notation.inline(reply);
  }

  private static BatchItem script(List<FuzzCommand> lines) {
    List<byte[]> argv =
        new ArrayList<>(Stream.of("EVAL", CALL_ALL, "0").map(Ascii::bytes).toList());
    for (FuzzCommand line : lines) {
      argv.add(Ascii.bytes("" + line.size()));
      argv.addAll(List.of(line.argv()));
    }
    return new BatchItem.Single(argv.toArray(byte[][]::new));
  }

  private static FuzzCommand withoutTags(FuzzCommand line) {
    return FuzzCommand.of(
        Stream.of(line.argv())
            .map(each -> Ascii.text(each).replace(ArgumentGenerator.TAG, "k"))
            .toArray(String[]::new));
  }

  private static boolean isComparable(FuzzCommand line) {
    Command command = requireNonNull(TABLE.find(line.argv()));
    return command.acceptsCount(line.size())
        && (command.coverage() == Coverage.NAMED_KEYS
            || Set.of("KEYS", "DBSIZE", "FLUSHDB", "FLUSHALL").contains(line.name()))
        && !line.name().equals("WATCH");
  }

  /** Events have an order only for each key. */
  private static Map<String, List<String>> takeEvents(List<SimulatedShard> shards) {
    Map<String, List<String>> byKey = new TreeMap<>();
    for (SimulatedShard shard : shards) {
      shard.events.forEach(
          each -> byKey.computeIfAbsent(each.split(" ", 2)[1], key -> new ArrayList<>()).add(each));
      shard.events.clear();
    }
    return byKey;
  }
}
