package io.flotilla.statemachine.coordinator;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.Random;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Scripts that can be undone, and transactions across shards, write to a large value at key b. */
final class LargeValueCopiesTest extends ClusterScenarios {
  private static final String OTHER_SHARD = "EVAL \"return redis.call('GET', 'a')\" 1 b";
  private static final Pattern RANDOM_NUMBER = Pattern.compile("%(\\d+)");

  /**
   * A script that builds the value, and commands on it, of which the first is a small write. {@code
   * %9} is a random number below 9.
   */
  enum Kind {
    BITMAP("c('SETBIT', 'b', 288e6, 1)", "SETBIT b %288000000 1; BITCOUNT b %9 %9000"),
    STRING(
        "c('SETRANGE', 'b', 32760, 'x')",
        """
        SETBIT b %9000 %2; SETRANGE b %70000 %999999; APPEND b %999; GET b; GETRANGE b %900 %2000
        BITFIELD b INCRBY i61 %9000 %999; BITCOUNT b %9000 %600000 BIT; BITPOS b 1 %300000 -1 BIT
        BITOP ONE {b}2 b {b}2; COPY b {b}2 REPLACE; GET {b}2; DIGEST b; MEMORY USAGE b; PFCOUNT b
        """),
    LIST(
        "for i = 1, 6000 do c('RPUSH', 'b', string.rep('x', 5000)) end",
        "LPUSH b %9; LSET b %4000 %9; LTRIM b %99 -1%9; LREM b 1 %9; RPOP b"),
    LONG_ELEMENT("c('RPUSH', 'b', string.rep('x', 2e6), 1)", "LPUSH b %9; LLEN b"),
    SORTED_SET(
        "for i = 1, 50000 do c('ZADD', 'b', i, i) end",
        "ZADD b %50000 %50000; ZREM b %50000; ZREMRANGEBYRANK b %9 %2000; ZRANK b %50000"),
    HASH(
        "for i = 1, 30000 do c('HSETEX', 'b', 'EX', 1000, 'FIELDS', 1, i, i) end",
        "HEXPIRE b 1%999 FIELDS 1 %30000; HDEL b %30000; HSET b %40000 %9"),
    CONSUMERS(
        """
        c('XGROUP', 'CREATE', 'b', 'g', 0, 'MKSTREAM') for i = 1, 30000 do c('XADD', 'b', i, 'f', i) end
        for i = 1, 3000 do c('XREADGROUP', 'GROUP', 'g', i, 'COUNT', 9, 'STREAMS', 'b', '>') end
        c('XNACK', 'b', 'g', 'FAIL', 'IDS', 1, 1)
        """,
        """
        XREADGROUP GROUP g %30 COUNT 2 STREAMS b >; XADD b * f %9; XACK b g %300; XDEL b %300
        XCLAIM b g %30 0 %300; XGROUP DELCONSUMER b g %30; XNACK b g FAIL IDS 1 %300
        XREADGROUP GROUP g %30 COUNT 3 CLAIM 0 STREAMS b >; XREADGROUP GROUP g %30 STREAMS b 0
        XAUTOCLAIM b g %30 0 %300 COUNT 2; XTRIM b MINID %300 DELREF; XPENDING b g - + 9 %30
        """),
    PRODUCERS(
        "for i = 1, 10000 do c('XADD', 'b', 'IDMP', i % 100, i, '*', 'f', i) end",
        "XADD b IDMP %5 %9 * f 1; XADD b IDMP %200 %10000 * f 1; XINFO STREAM b"),
    JSON(
        "c('JSON.SET', 'b', '$', '[' .. string.rep('123456,', 200000) .. '1]')",
        "JSON.SET b $[%100000] %9; JSON.ARRPOP b $ %100000"),
    BLOOM("c('BF.RESERVE', 'b', 0.01, 5e6)", "BF.ADD b %99; BF.MADD b %999 %999; BF.CARD b"),
    CUCKOO("c('CF.RESERVE', 'b', 2e6)", "CF.ADD b %9; CF.DEL b %9; CF.COUNT b %9");

    final String build;
    final String commands;

    Kind(String build, String commands) {
      this.build = "EVAL \"local c = redis.call " + build.replace('\n', ' ') + " return 1\" 1 b";
      this.commands = commands;
    }
  }

  private final Random random = new Random(TestSeed.get());
  private final SimulatedShard shard = cluster.ownerOf("b");

  /** Each limit covers both replicas. */
  @ParameterizedTest
  @EnumSource
  void aSmallWriteAllocatesLittle(Kind kind) {
    assertThat(shown(shard.run(kind.build))).isEqualTo("1");
    shard.budget = new EntryBudget(1 << 30, 1 << 30, 8 << 20, 1 << 30);
    String write = templates(kind).getFirst();

    assertThat(allocatedBytes(() -> undo(List.of(command(write))))).isLessThan(150_000);
    assertThat(
            allocatedBytes(() -> assertThat(exec(command(write), "INCR a")).doesNotStartWith("-")))
        .isLessThan(kind == Kind.BLOOM ? 700_000 : 300_000); // It copies a page for each bit.
  }

  /** The reference never copies the value. The two replicas differ in what they share. */
  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "BITMAP")
  void aValueAndItsCopiesAreIndependent(Kind kind) {
    SimulatedShard reference = SimulatedShard.standalone();
    reference.run(kind.build);
    shard.run(kind.build);
    for (int round = 0; round < TestScale.of(3); round++) {
      shard.beginCheck();
      for (int i = 0; i < 8; i++) {
        shard.leader.step(random.nextInt(20_000));
        undo(commands(kind, random.nextBoolean() ? "RENAME b {b}3" : "PING"));
        String[] kept = commands(kind, "INCR a").toArray(String[]::new);
        assertThat(exec(kept)).isEqualTo(shown(reference.run(0, transaction(kept))));
      }
      shard.endCheck();
    }
    assertThat(dump(shard)).isEqualTo(dump(reference));
  }

  /** The record spills at a different point of some command each time. */
  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "BITMAP")
  void itemThatOutgrowsItsUndoRecordLeavesNoTrace(Kind kind) {
    shard.run(kind.build);
    byte[] before = dump(shard);
    long bytes = shard.leader.bytes();
    for (int i = 0; i < TestScale.of(60); i++) {
      shard.budget = new EntryBudget(1 << 30, 1 << 30, 20_000 + random.nextInt(200_000), 1 << 30);
      List<String> lines = commands(kind, random.nextBoolean() ? "RENAME b {b}3" : "DEL b");
      assertThat(runBeforeOtherShard(lines))
          .satisfiesAnyOf(
              reply -> assertThat(reply).isEqualTo(Reply.NoReply.NEEDS_COORDINATOR),
              reply -> assertThat(shown(reply)).matches("-EXECABORT .* OOM .*"));
      assertThat(shard.leader.bytes()).isEqualTo(bytes);
    }
    shard.budget = EntryBudget.UNLIMITED;
    assertThat(dump(shard)).isEqualTo(before);
    assertThat(shown(shard.read("DBSIZE"))).isEqualTo("1");
    shard.rebuildFollower();
    shard.beginCheck();
    shard.endCheck();
  }

  private void undo(List<String> lines) {
    assertThat(runBeforeOtherShard(lines)).isEqualTo(Reply.NoReply.NEEDS_COORDINATOR);
  }

  private Reply runBeforeOtherShard(List<String> lines) {
    String[] all = Stream.concat(lines.stream(), Stream.of(OTHER_SHARD)).toArray(String[]::new);
    return shard.run(0, transaction(all));
  }

  private static byte[] dump(SimulatedShard owner) {
    return ((Reply.Bulk) owner.read("DUMP b")).bytes();
  }

  private static List<String> templates(Kind kind) {
    return List.of(kind.commands.strip().split("; |\n", -1));
  }

  private List<String> commands(Kind kind, String last) {
    List<String> templates = templates(kind);
    return Stream.concat(
            random.ints(8, 0, templates.size()).mapToObj(i -> command(templates.get(i))),
            Stream.of(last))
        .toList();
  }

  private String command(String template) {
    return RANDOM_NUMBER
        .matcher(template)
        .replaceAll(bound -> "" + random.nextInt(Integer.parseInt(bound.group(1))));
  }

  /** The least of several runs, because the first ones load classes. */
  private static long allocatedBytes(Runnable action) {
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    long least = Long.MAX_VALUE;
    for (int i = 0; i < 3; i++) {
      long before = threads.getCurrentThreadAllocatedBytes();
      action.run();
      least = Math.min(least, threads.getCurrentThreadAllocatedBytes() - before);
    }
    return least;
  }
}
