package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.commands.transactions.TransactionCommands;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** EXEC aborts if and only if it does in Redis 8.8. */
final class ExactWatchTest {
  private static final String GROUP =
      "XADD k 1 f v; XADD k 2 f v; XGROUP CREATE k g 0; XREADGROUP GROUP g c COUNT 1 STREAMS k >";

  private final PlainShard shard = new PlainShard().raised();

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          group              | XREADGROUP GROUP g c STREAMS k >        | true
          group              | XGROUP CREATE k h 0; XGROUP DESTROY k g | true
          group              | XGROUP SETID k g 0; XSETID k 9          | true
          group              | XCLAIM k g d 0 1; XACK k g 1            | true
          group              | XACKDEL k g IDS 1 1                     | false
          DEL k              | XGROUP CREATE k g 0 MKSTREAM            | false
          SETBIT k 1 1       | SETBIT k 1 1; BITFIELD k SET u1 1 1     | true
          SETBIT k 1 1       | SETBIT k 9 0                            | false
          SET {k}old 1       | DEL {k}old; SET {k}new 1; DEL {k}new    | true
          SET {k}old 1       | SET {k}new 1; FLUSHALL                  | true
          SET k 1; DEL k     | SET {k}new 1; DEL {k}new                | true
          DEL k              | SET k 1; DEL k                          | false
          DEL k              | SET k 1; FLUSHDB                        | false
          SET old 1          | RENAME old k; RENAME k old              | false
          SET k 1            | FLUSHALL                                | false
          SET {k}old 1       | SWAPDB 0 1                              | true
          SET k 1; MOVE k 2  | SWAPDB 0 1                              | true
          SET k 1            | SWAPDB 0 1; SWAPDB 0 1                  | false
          SET k 1; MOVE k 1  | SWAPDB 0 1; SWAPDB 0 2                  | false
          SET k 1; MOVE k 1  | SWAPDB 0 1; SWAPDB 0 1; FLUSHALL        | false
          DEL k              | SET k 1; DEL k; SWAPDB 0 1              | false
          SET k 1 PX 5       | wait                                    | false
          SET k 1 PX 5; wait | DEL k                                   | true
          DEL k              | SET k 1 PX 5; wait                      | false
          """)
  void followsRedisAcrossASnapshot(String setup, String afterWatch, boolean runs)
      throws IOException {
    run(setup.equals("group") ? GROUP : setup);
    BatchItem.Watched watched = shard.watch(0, "k");
    run(afterWatch);
    shard.restore(shard.snapshot());

    byte[][] check = TransactionCommands.checkTokenArguments(watched.key(), watched.version());
    assertThat(shard.machine.read(TransactionCommands.CHECK_TOKEN, check, shard.nowMillis, 0))
        .isEqualTo(Reply.yesNo(runs));
    assertThat(shard.isUnchanged(watched)).isEqualTo(runs);
  }

  @ParameterizedTest
  @CsvSource({
    "SET k 1, SETNX k 2, true",
    "SET k 1, EVAL return 0, true",
    "SET k 1, SET k 1, false",
    "SET k 1, DEL k, false",
    "DEL k, SET k 1, false"
  })
  void watchWithinABatchSeesOnlyLaterChanges(String before, String after, boolean runs) {
    Reply[] replies =
        shard.batchOnLeader(
            shard.forwarded(0, before), PlainShard.localRead("WATCH k"), shard.forwarded(0, after));
    long token = ((Reply.Int) ((Reply.Array) replies[1]).elements().getFirst()).value();

    assertThat(shard.isUnchanged(new BatchItem.Watched(Ascii.bytes("k"), token))).isEqualTo(runs);
  }

  @Test
  void deletionsInTheSlotWithinTheBoundAbortNothing() {
    forKeys("INCR", "old", 100_000);
    List<BatchItem.Watched> watched = watchAbsentKeys();
    forKeys("INCR", "new", 10_000);
    forKeys("DEL", "new", 10_000);
    forKeys("DEL", "old", 100_000);

    assertThat(watched).allMatch(shard::isUnchanged);
  }

  @ParameterizedTest
  @CsvSource({"true", "false"})
  void noChangeIsMissedBeyondTheBound(boolean flushes) throws IOException {
    List<BatchItem.Watched> watched = watchAbsentKeys();
    BatchItem.Watched inOtherSlot = shard.watch(0, "other");
    forKeys("INCR", "absent", watched.size());
    forKeys("INCR", "new", 150_000);
    if (flushes) {
      run("FLUSHDB");
    } else {
      forKeys("DEL", "absent", watched.size());
      forKeys("DEL", "new", 150_000);
    }
    byte[] snapshot = shard.snapshot();
    shard.restore(snapshot);

    assertThat(shard.snapshot()).isEqualTo(snapshot).hasSizeLessThan(1 << 20);
    assertThat(watched).noneMatch(shard::isUnchanged);
    assertThat(shard.isUnchanged(inOtherSlot)).isTrue();
  }

  @Test
  void watchFromLevelThreeStaysValid() {
    PlainShard old = new PlainShard();
    BatchItem.Watched untouched = old.watch(0, "a");
    BatchItem.Watched recreated = old.watch(0, "b");
    old.raised().exec(0, "SET b 1", "DEL b");

    assertThat(old.isUnchanged(untouched)).isTrue();
    assertThat(old.isUnchanged(recreated)).isFalse();
  }

  private List<BatchItem.Watched> watchAbsentKeys() {
    return IntStream.rangeClosed(1, 500).mapToObj(i -> shard.watch(0, "{k}absent" + i)).toList();
  }

  private void forKeys(String command, String prefix, int count) {
    run(
        "EVAL \"for i=1,%d do redis.call('%s','{k}%s'..i) end\" 0"
            .formatted(count, command, prefix));
  }

  private void run(String lines) {
    for (String line : lines.split("; ", -1)) {
      if (line.equals("wait")) {
        shard.nowMillis += 10;
        shard.apply(new LogEntry.Advance(shard.nowMillis));
      } else {
        assertThat(shard.run(0, line)).doesNotStartWith("-");
      }
    }
  }
}
