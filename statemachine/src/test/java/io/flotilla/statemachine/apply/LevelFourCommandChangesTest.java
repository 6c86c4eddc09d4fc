package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Commands that return Redis 8.8's result from feature level 4 on, and their earlier one below. */
final class LevelFourCommandChangesTest {
  private final PlainShard shard = new PlainShard();

  @Test
  void sortFollowsPatternsWithinItsSlot() {
    shard.exec(0, "RPUSH {a}l 1 2", "MSET {a}w1 9 {a}w2 8");
    String sort = "SORT {a}l BY {a}w* GET {a}w*";
    assertThat(shard.runAtClusterPort(sort)).endsWith("denied in Cluster mode.");

    assertThat(shard.raised().runAtClusterPort(sort)).isEqualTo("[\"8\", \"9\"]");
    for (String pattern : List.of("w*", "{b}*", "*{a}", "?{a}*", "{a*}", "{}{a}*")) {
      assertThat(shard.runAtClusterPort("SORT {a}l BY " + pattern)).endsWith("different slots.");
    }
  }

  @Test
  void sortWithinASlotRequiresReadingEveryKey() {
    shard.raised().exec(0, "RPUSH {a}l 1", "SET {a}secret1 s");
    Permissions caller = Permissions.parse("app\n~{a}l +@all");
    BatchItem sort =
        new BatchItem.Single(Notation.arguments("SORT {a}l GET {a}secret*"), false, caller);

    assertThat(PlainShard.shown(shard.batch(sort)[0])).endsWith("insufficient ACL permissions.");
  }

  @Test
  void scanHonorsALargeCountWithinItsLimits() {
    shard.run(0, "EVAL \"for i=1,30000 do redis.call('SET',i,1) end\" 0");
    assertThat(scannedKeys()).isEqualTo(10_000);

    shard.raised();
    assertThat(scannedKeys()).isEqualTo(30_000);

    shard.reads.limitBytes(20_000L * ReplySize.ELEMENT_BYTES);
    assertThat(scannedKeys()).isEqualTo(10_000);
  }

  private int scannedKeys() {
    Reply.Array page = (Reply.Array) shard.read(0, "SCAN 0 COUNT 1000000");
    return ((Reply.Array) page.elements().getLast()).elements().size();
  }

  @Test
  void largestMutableStringFollowsWritesAndSnapshots() throws IOException {
    shard.raised().run(0, "SETRANGE a 2097151 x");
    assertThat(shard.machine.largestMutableStringBytes()).isEqualTo(2 << 20);
    shard.run(1, "SETRANGE b 4000000 x");
    shard.run(0, "APPEND a x");
    shard.restore(shard.snapshot());
    assertThat(shard.machine.largestMutableStringBytes()).isEqualTo(4 << 20);
    shard.run(1, "FLUSHDB");
    assertThat(shard.machine.largestMutableStringBytes()).isEqualTo(9 << 18);
    shard.run(0, "SET a x");
    assertThat(shard.machine.largestMutableStringBytes()).isZero();
  }

  /** The node keeps twice this free, and one BF.MADD during a snapshot can copy a whole filter. */
  @Test
  void filterCountsAsAMutableStringOfHalfItsSize() throws IOException {
    shard.raised().run(0, "CF.RESERVE a 8388608");
    shard.run(1, "CMS.INITBYDIM b 1048576 1");
    shard.restore(shard.snapshot());
    assertThat(shard.machine.largestMutableStringBytes()).isEqualTo(4 << 20);
    shard.run(0, "DEL a");
    assertThat(shard.machine.largestMutableStringBytes()).isEqualTo(2 << 20);
    shard.run(1, "FLUSHDB");
    assertThat(shard.machine.largestMutableStringBytes()).isZero();
  }

  @Test
  void emptyAndNegativeCursorsStayValid() {
    shard.raised();
    for (String scan : List.of("SCAN ", "SSCAN k ", "HSCAN k ", "ZSCAN k ")) {
      for (String cursor : List.of("\"\"", "-1", "-9223372036854775808")) {
        assertThat(shard.run(0, scan + cursor)).isEqualTo("[\"0\", []]");
      }
      assertThat(shard.run(0, scan + "\" \"")).isEqualTo("-ERR invalid cursor");
    }
  }

  @Test
  void dumpPacksIntegers() {
    shard.run(0, "MSET a 10 b -129 c 2147483647 d 2147483648 e 01");
    assertThat(shard.run(0, "DUMP a")).startsWith("\"\\x00\\x0210");
    assertThat(shard.raised().run(0, "DUMP a")).startsWith("\"\\x00\\xc0\\n");
    assertThat(shard.run(0, "DUMP b")).startsWith("\"\\x00\\xc1\\x7f\\xff");
    assertThat(shard.run(0, "DUMP c")).startsWith("\"\\x00\\xc2\\xff\\xff\\xff\\x7f");
    assertThat(shard.run(0, "DUMP d")).startsWith("\"\\x00\\n2147483648");
    assertThat(shard.run(0, "DUMP e")).startsWith("\"\\x00\\x0201");
  }

  private void assertChanges(String line, String before, String after) {
    assertThat(shard.run(0, line)).isEqualTo(before);
    assertThat(shard.raised().run(0, line)).isEqualTo(after);
  }

  @Test
  void stringGrowsAsFarAsTheBudgetAllows() {
    String invalidOffset = "-ERR bit offset is not an integer or out of range";
    shard.budget = new EntryBudget(1L << 30, 200 << 20, 1 << 20, EntryBudget.DEFAULT_STEPS);
    assertChanges("SETBIT b 1100000000 1", invalidOffset, "0");

    assertThat(shard.run(0, "BITPOS b 1")).isEqualTo("1100000000");
    assertThat(shard.run(0, "SETBIT b 4294967295 1")).startsWith("-OOM");
    assertThat(shard.run(0, "SETBIT b 4294967296 1")).isEqualTo(invalidOffset);
    assertThat(shard.run(0, "SETRANGE b 536870911 x")).startsWith("-OOM");
    assertThat(shard.run(0, "SETRANGE b 536870911 xy")).contains("exceeds maximum allowed size");
  }

  @Test
  void integersAreNotShared() {
    shard.run(0, "SET k 1");
    assertChanges("OBJECT REFCOUNT k", "2147483647", "1");
  }

  @Test
  void automaticIdempotentIdIsThatOfRedis() {
    String beforeRaise = shard.run(0, "XADD s IDMPAUTO p * f v");
    String fromDump =
        "\\xe0\\xb4\\xf3\\x67\\x43\\xbc\\x93\\x00\\x4e\\x4d\\xca\\xaa\\xa5\\x41\\x22\\x1a";
    String imported = shard.raised().run(0, "XADD s IDMP p \"" + fromDump + "\" * a 1 bb 22");

    assertThat(shard.run(0, "XADD s IDMPAUTO p * bb 22 a 1")).isEqualTo(imported);
    assertThat(shard.run(0, "XADD s IDMPAUTO p * f v")).isEqualTo(beforeRaise);
    assertThat(shard.run(0, "XLEN s")).isEqualTo("2");
  }
}
