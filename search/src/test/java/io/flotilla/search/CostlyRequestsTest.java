package io.flotilla.search;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.flotilla.search.request.RequestLimits;
import io.flotilla.search.request.SearchRequest;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * The costliest requests end at their deadline or memory limit. Each reading advances the clock.
 */
final class CostlyRequestsTest {
  private static final Reply.Error OUT_OF_MEMORY = new Reply.Error("OOM");
  private static final int DOCUMENTS = 4000;

  private static SimulatedShards shards;

  @BeforeAll
  static void load(@TempDir Path directory) {
    shards = new SimulatedShards(directory, 1);
    shards.call(
        "FT.CREATE i SCHEMA t TAG x TEXT n NUMERIC v VECTOR FLAT 6 TYPE INT8 DIM 256 DISTANCE_METRIC L2");
    for (int i = 0; i < DOCUMENTS; i++) {
      shards.call(
          "HSET ? t ? x ? n ? v ?", i, "tag" + i, "x ".repeat(20) + "word" + i, i, "v".repeat(256));
    }
    shards.call("HSET long t long x ?", "a".repeat(30_000));
  }

  @AfterAll
  static void close() {
    shards.close();
  }

  /** None of them has a match, and most have so few terms that only their scans read the clock. */
  static Stream<String> slowQueries() {
    return Stream.of(
        "x ".repeat(9998) + "-x",
        "*q*|".repeat(100) + "q",
        "%%%qqqqqqqq%%%|".repeat(100) + "q",
        "%%qqqq%%|".repeat(9999) + "q",
        "w'*" + "a?".repeat(5000) + "b*'",
        "(" + "x ".repeat(100) + "word*)=>{$slop: 0; $inorder: true}",
        "x -\"" + "x ".repeat(20) + '"',
        "@v:[VECTOR_RANGE 0 $v]|".repeat(50) + "q",
        "@n:[1 3998] ".repeat(9998) + "-x");
  }

  @ParameterizedTest(name = "{index}")
  @MethodSource("slowQueries")
  void queryEndsAtItsDeadline(String query) {
    assertTimesOut("FT.SEARCH i ? PARAMS 2 v ? DIALECT 2", query, "w".repeat(256));
  }

  @Test
  void aggregationEndsAtItsDeadline() {
    String sum = "1+".repeat(9999) + "1";
    assertTimesOut("FT.AGGREGATE i * FILTER ?", sum);
    assertTimesOut("FT.AGGREGATE i * GROUPBY 1 @n APPLY ? AS sum", sum);
    assertTimesOut(
        "FT.AGGREGATE i @t:{long} FILTER ?", "contains(format('%s%s%s', @x, @x, @x), @x)");
    assertTimesOut(
        "FT.AGGREGATE i @t:{long} APPLY ? AS a APPLY @a AS b APPLY @a AS c GROUPBY 3 a b c",
        "split('" + "x,".repeat(10_000) + "')");
  }

  @Test
  void requestEndsAtItsMemoryLimit() {
    assertNeedsTooMuch("FT.SEARCH i * LIMIT 0 1000000");
    assertNeedsTooMuch("FT.SEARCH i ?", "q ".repeat(10_000));
    assertNeedsTooMuch("FT.AGGREGATE i * LOAD * WITHCURSOR COUNT 1");
    assertNeedsTooMuch("FT.AGGREGATE i * GROUPBY 1 @t");
    assertNeedsTooMuch("FT.AGGREGATE i * GROUPBY 0 REDUCE TOLIST 1 @x");
    assertNeedsTooMuch("FT.AGGREGATE i *" + " APPLY format('%s%s',@t,@t) AS t".repeat(100));
    assertNeedsTooMuch("FT.SEARCH i x HIGHLIGHT TAGS ? ?", "<".repeat(10_000), ">");
    assertNeedsTooMuch(
        "FT.HYBRID i SEARCH x VSIM @v $v COMBINE RRF 2 WINDOW 10000 PARAMS 2 v ?", "w".repeat(256));
    assertNeedsTooMuch("FT.TAGVALS i t");
  }

  @Test
  void memoryDependsOnlyOnTheRowsThatAreKept() {
    limitMemory();
    assertThat(shards.call("FT.SEARCH i @n:[5] LIMIT 0 1000000 NOCONTENT"))
        .containsExactly("1", "5");
    assertThat(shards.call("FT.AGGREGATE i word* LOAD * SORTBY 2 @n DESC LIMIT 0 1"))
        .startsWith("4000", "n", "3999");
  }

  @Test
  void parsingReservesMemoryForEachUseOfAParameter() {
    IndexDefinition definition =
        IndexDefinition.parse(
            "i",
            List.of(
                SimulatedShards.command(
                    "SCHEMA t TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 1536 DISTANCE_METRIC L2")));
    ToLongFunction<String> reserved =
        query -> {
          AtomicLong bytes = new AtomicLong();
          SearchRequest.parse(
              definition,
              SimulatedShards.command("FT.SEARCH i ? PARAMS 2 p ?", query, "?".repeat(4 * 1536)),
              false,
              bytes::addAndGet);
          return bytes.get();
        };
    assertThat(reserved.applyAsLong("*=>[KNN 1 @v $p]")).isLessThan(100_000);
    assertThat(reserved.applyAsLong("@t:{$p*}".repeat(100))).isGreaterThan(4_000_000);
  }

  @Test
  void valueIsNotAllocatedIfItsMemoryIsRefused() {
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    shards.call("HSET huge t huge other ?", "x".repeat(16 << 20));
    try {
      assertNeedsTooMuch("FT.SEARCH i @t:{huge}");
      long before = threads.getCurrentThreadAllocatedBytes();
      assertNeedsTooMuch("FT.SEARCH i @t:{huge}");
      assertThat(threads.getCurrentThreadAllocatedBytes() - before).isLessThan(4 << 20);
    } finally {
      shards.call("DEL huge");
    }
  }

  @Test
  void deepestQueryIsCheap() {
    String query = "word7";
    for (int depth = 0; depth < 256 / 2; depth++) {
      query = "-(q | x " + query + ")" + (depth % 8 == 0 ? "=>{$weight: 1e300}" : "");
    }
    shards.limits = new RequestLimits(new AtomicLong()::incrementAndGet, 2000, bytes -> {});
    assertThat(shards.call("FT.SEARCH i ? NOCONTENT DIALECT 2", query))
        .containsExactly("2", "7", "long");
  }

  @Test
  void queryBuildersMayEncloseEachOperatorInParentheses() {
    shards.limits = SimulatedShards.UNLIMITED;
    String query = "@t:{tag0}";
    for (int i = 1; i < 250; i++) {
      query = "(" + query + " | @t:{tag" + i + "})";
    }
    assertThat(shards.call("FT.SEARCH i ? LIMIT 0 0 DIALECT 2", query)).containsExactly("250");
  }

  private static void assertTimesOut(String template, Object... values) {
    shards.limits = new RequestLimits(new AtomicLong()::incrementAndGet, 400, bytes -> {});
    assertThat(shards.execute(SimulatedShards.command(template, values)))
        .isEqualTo(RequestLimits.TIMEOUT);
  }

  private static void assertNeedsTooMuch(String template, Object... values) {
    limitMemory();
    assertThat(shards.execute(SimulatedShards.command(template, values)))
        .as(template)
        .isEqualTo(OUT_OF_MEMORY);
  }

  private static void limitMemory() {
    AtomicLong held = new AtomicLong();
    shards.limits =
        new RequestLimits(
            () -> 0,
            1,
            bytes -> {
              if (held.addAndGet(bytes) > 256 << 10) {
                throw new CommandException(OUT_OF_MEMORY);
              }
            });
  }
}
