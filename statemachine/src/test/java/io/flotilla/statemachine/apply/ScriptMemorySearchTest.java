package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.BudgetedShard.PLENTY;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.statemachine.transcripts.Transcript;
import io.flotilla.statemachine.transcripts.TranscriptFiles;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A script's memory is measured when it reaches its limit, which must not change any value. Each
 * script starts with garbage, and runs with limits that make each allocation cause a measurement.
 */
final class ScriptMemorySearchTest {
  private static final String GARBAGE = "do local _ = #string.rep('x', 20000) end ";
  private static final String MANY = "local t = {} for i = 1, 40 do t[i] = i end ";
  private static final Pattern STATEFUL = Pattern.compile("(?s)#!.*|.*(redis\\.|random|os\\.).*");

  @ParameterizedTest
  @ValueSource(
      strings = {
        "return 'a' .. #KEYS",
        MANY + "return {unpack(t)}",
        MANY + "local function f(...) return {...} end return f(unpack(t))",
        MANY + "local function f(a, ...) return a + select(39, ...) end return (f(unpack(t)))",
        MANY + "return {pcall(function(...) return ... end, unpack(t))}",
        MANY + "return {coroutine.wrap(function(...) coroutine.yield(...) end)(unpack(t))}",
        MANY
            + "return setmetatable({}, {__call = function(self, ...) return {...} end})(unpack(t))",
        "local function f(n, s) return n == 0 and s or (s:gsub('.+', function(x) return f(n - 1, x) end)) end return f(12, 'a')"
      })
  void valuesThatArePassedOnTheStackSurvive(String script) {
    assertOneResult(argv("EVAL", script, "0"), 600);
  }

  @Test
  void theScriptsOfTheTranscriptsHaveOneResult() {
    List<byte[][]> scripts = new ArrayList<>();
    TranscriptFiles.containing("scripts").stream()
        .flatMap(file -> Transcript.read(file).commandLines().stream())
        .filter(argv -> argv.length > 2 && Ascii.equalsIgnoreCase(argv[0], "EVAL"))
        .filter(argv -> !STATEFUL.matcher(Ascii.text(argv[1])).matches())
        .forEach(scripts::add);
    Collections.shuffle(scripts, new Random(TestSeed.get()));
    assertThat(scripts).hasSizeGreaterThan(100);
    scripts.stream().limit(TestScale.of(600)).forEach(argv -> assertOneResult(argv, 150));
  }

  @Test
  void logsOfLevelSixReplayWithTheirLostValues() {
    assertThat(results(6, argv("EVAL", MANY + "return #{unpack(t)}", "0"), 600))
        .hasSizeGreaterThan(1);
  }

  private static void assertOneResult(byte[][] argv, int limits) {
    assertThat(results(FeatureLevel.NEWEST, argv, limits)).as(Ascii.text(argv[1])).hasSize(1);
  }

  /**
   * The unlimited result, and those with this many limits from the lowest that fits the garbage.
   */
  private static Set<String> results(int level, byte[][] script, int limits) {
    BudgetedShard shard = BudgetedShard.atLevel(level);
    long lowest = 20_000;
    while (isOutOfMemory(shard.run(budget(lowest), argv("EVAL", GARBAGE, "0")))) {
      lowest += 256;
    }
    byte[][] argv = script.clone();
    argv[1] = Ascii.bytes(GARBAGE + Ascii.text(script[1]));
    Set<String> results = new TreeSet<>(Set.of(Notation.inline(shard.run(budget(PLENTY), argv))));
    for (int i = 0; i < limits; i++) {
      Reply reply = shard.run(budget(lowest - 256 + 8L * i), argv);
      if (!isOutOfMemory(reply)) {
        results.add(Notation.inline(reply));
      }
    }
    return results;
  }

  private static boolean isOutOfMemory(Reply reply) {
    return reply instanceof Reply.Error error && error.code().equals("OOM");
  }

  private static EntryBudget budget(long bytes) {
    return new EntryBudget(PLENTY, PLENTY, bytes, PLENTY);
  }

  private static byte[][] argv(String... arguments) {
    return Stream.of(arguments).map(Ascii::bytes).toArray(byte[][]::new);
  }
}
