package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.log.LogEntry;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests that a split database 0 gives plain clients whole results or errors. */
final class SplitChecksTest {
  private static final String CALL = "\"return redis.call(unpack(ARGV))\"";
  private static final List<String> READS = List.of("KEYS *", "SCAN 0", "RANDOMKEY", "DBSIZE");
  private static final String PARTIAL = "-ERR Script attempted to access all keys of database 0";

  /** Has the key b, and databases 2 and 4. */
  private static PlainShard shard(int lastSlot, int level) {
    PlainShard shard = new PlainShard(0, lastSlot);
    shard.apply(new LogEntry.Raise(0, level));
    shard.mode = Scope.Mode.PLAIN_SPLIT;
    shard.run(0, "SET b 1");
    return shard;
  }

  @Test
  void scriptsAndFunctionsCannotListOrFlushASplitDatabase() {
    for (int lastSlot : List.of(5000, HashSlot.COUNT - 1)) {
      PlainShard shard = shard(lastSlot, FeatureLevel.SPLIT_CHECKS);
      String library =
          "#!lua name=l\nredis.register_function('f', function(k, a) redis.call(unpack(a)) end)";
      shard.apply(new LogEntry.Libraries(0, 1, List.of(ByteString.copyFromUtf8(library))));
      for (String read : READS) {
        assertThat(PlainShard.shown(shard.read(0, "EVAL_RO " + CALL + " 0 " + read)))
            .startsWith(PARTIAL);
      }
      for (String call : Stream.concat(READS.stream(), Stream.of("FLUSHDB", "FLUSHALL")).toList()) {
        assertThat(shard.run(0, "EVAL " + CALL + " 0 " + call)).startsWith(PARTIAL);
        assertThat(shard.run(0, "FCALL f 1 b " + call)).startsWith(PARTIAL);
      }
      assertThat(shard.run(2, "EVAL " + CALL + " 0 FLUSHALL")).startsWith(PARTIAL);
      assertThat(shard.run(2, "EVAL \"redis.call('SELECT', 0) redis.call('DBSIZE')\" 0"))
          .startsWith(PARTIAL);
      assertThat(shard.run(2, "EVAL " + CALL + " 0 FLUSHDB")).isEqualTo("OK");
      assertThat(shard.runAtClusterPort("EVAL " + CALL + " 0 DBSIZE")).isEqualTo("1");
    }
  }

  @Test
  void nodeThatHasMissedTheSplitGetsNoPartialResult() {
    PlainShard shard = shard(5000, FeatureLevel.SPLIT_CHECKS);
    shard.mode = Scope.Mode.PLAIN;

    assertThat(shard.run(0, "EVAL " + CALL + " 0 DBSIZE")).startsWith("-CROSSSLOT");
  }

  @Test
  void rehearsalRejectsWhateverDependsOnPlacement() {
    PlainShard shard = shard(HashSlot.COUNT - 1, FeatureLevel.SPLIT_CHECKS);
    List<String> lines =
        List.of(
            "COPY b b DB 2",
            "MOVE b 2",
            "SWAPDB 0 2",
            "SWAPDB 2 4",
            "EVAL " + CALL + " 1 a GET b",
            "EVAL " + CALL + " 0 GET b",
            "EVAL \"redis.call('SELECT', 2) redis.call('GET', 'b')\" 1 b");
    for (String line : lines) {
      assertThat(shard.run(0, line)).as(line).startsWith("-CROSSSLOT").contains("plain-split");
    }
    assertThat(shard.exec(2, "SET a 1", "SELECT 4", "SET a 1")).startsWith("-CROSSSLOT");
    assertThat(shard.exec(0, "SELECT 2", "INCR a", "INCR b", "DBSIZE")).isEqualTo("[OK, 1, 1, 2]");
    assertThat(shard.run(0, "EVAL " + CALL + " 1 b INCR {b}undeclared")).isEqualTo("1");
    assertThat(shard.run(2, "EVAL " + CALL + " 0 DEL a b")).isEqualTo("2");

    shard.mode = Scope.Mode.PLAIN;
    assertThat(shard.run(0, "EVAL " + CALL + " 0 DBSIZE")).isEqualTo("2");
    lines.forEach(line -> assertThat(shard.run(0, line)).as(line).doesNotStartWith("-"));
  }

  @Test
  void databasesThatShareOneOfSeveralShardsWorkTogether() {
    assertThat(shard(5000, FeatureLevel.SPLIT_CHECKS).run(0, "SWAPDB 2 4")).isEqualTo("OK");
  }

  @Test
  void logsOfLevel3KeepTheirResults() {
    assertThat(shard(5000, 3).run(0, "EVAL " + CALL + " 0 DBSIZE")).isEqualTo("1");
    assertThat(shard(HashSlot.COUNT - 1, 3).run(0, "MOVE b 2")).isEqualTo("1");
  }
}
