package io.flotilla.statemachine.amplification;

import static io.flotilla.statemachine.apply.BudgetedShard.tokens;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.function.IntFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Histories that take more heap than MEMORY USAGE reports, and that no repetition of one command
 * produces. After each, the bound must cover the live heap, also after a restart, a slot move and
 * an import.
 */
final class HeapBoundHistoryTest {
  private static final int ROOM_BYTES = 24 << 20;
  private static final String HALF_REGION = "x".repeat(520 << 10);

  private final FillingReplica replica = new FillingReplica(ROOM_BYTES);

  @AfterEach
  void boundCoversTheLiveHeap() {
    assertThat(replica.violationsWithRestart()).isEmpty();
    assertThat(replica.violationsAfterMove()).isEmpty();
    assertThat(replica.violationsAfterImport()).isEmpty();
  }

  @Test
  void copiesAreAdmittedByTheirSizeAfterALoad() {
    repeat(3, field -> "HSET template " + field + " " + HALF_REGION);
    int copies = 0;
    while (replica.run(List.of("COPY", "template", "copy:" + copies)).equals(Reply.ONE)) {
      copies++;
    }

    assertThat(copies).as("copies of three regions each").isBetween(6, 7);
    assertThat(replica.run(List.of("MEMORY", "USAGE", "copy:0")))
        .isEqualTo(Reply.integer(1_797_488));
  }

  @Test
  void deletingLongElementsReleasesTheirPadding() {
    run("RPUSH list short");
    long before = replica.boundBytes();
    repeat(4, i -> "RPUSH list " + HALF_REGION);
    run("SET " + HALF_REGION + " 1");

    run("LTRIM list 0 0");
    run("DEL " + HALF_REGION);

    assertThat(replica.boundBytes() - before).isLessThan(1024);
  }

  @Test
  void lookupsKeepNoLongKey() {
    run("DEL " + HALF_REGION);
    assertThat(replica.violations()).isEmpty();

    replica.read(List.of("MGET", HALF_REGION, "short"));
  }

  @Test
  void undoneFlushRestoresTheBound() {
    repeat(4, i -> "SADD set" + i + " " + HALF_REGION);
    long before = replica.boundBytes();

    Reply reply = replica.run(List.of("EVAL", "redis.call('FLUSHALL') while true do end", "0"));

    assertThat(reply).isInstanceOf(Reply.Error.class);
    assertThat(replica.boundBytes()).isEqualTo(before);
  }

  @ParameterizedTest
  @CsvSource({"SET %d v", "SET %d v EX 1000", "XADD %d * f v", "JSON.SET %d $ 1"})
  void everyKeyHasItsOwnSlot(String command) {
    repeat(3000, command::formatted);
  }

  /** The second script runs no command that stores data. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "for d=0,15 do c('SELECT',d) for k=1,2500 do c('SET',k,1,'EX',99) end end",
        "for k=0,1999 do for d=1,15 do c('MOVE','{'..k..'}'..d,d) end end"
      })
  void scriptIsChargedForTheSlotsOfEachDatabase(String script) {
    repeat(100, i -> "MSET " + tokens(320, k -> "{%d}%d v".formatted(20 * i + k / 16, k % 16)));
    replica.configure("command-max-steps", "250000000");
    replica.leaveRoom(4 << 20);
    long before = replica.boundBytes();

    Reply reply = replica.run(List.of("EVAL", "local c=redis.call " + script, "0"));

    assertThat(replica.hasRefused())
        .as("%s, adding %d bytes", reply, replica.boundBytes() - before)
        .isTrue();
  }

  @Test
  void slotsOfTheLastWriteStopNoReadOrDelete() {
    replica.leaveRoom(1 << 20);
    String script =
        "local t={} for i=1,3500 do t[2*i-1]=i t[2*i]=1 end redis.call('MSET',unpack(t))"
            + " return redis.call('EXISTS',1)*redis.call('DEL',1)";

    assertThat(replica.run(List.of("EVAL", script, "0"))).isEqualTo(Reply.ONE);
  }

  @Test
  void scriptIsNotChargedForASlotThatItEmptiesAgain() {
    replica.leaveRoom(1 << 20);
    String script = "for i=1,5000 do redis.call('SET','k',1) redis.call('DEL','k') end return 1";

    assertThat(replica.run(List.of("EVAL", script, "0"))).isEqualTo(Reply.ONE);
  }

  @Test
  void hashesWithOneLongValueAreAdmittedByTheirCountedSize() {
    repeat(3000, i -> "HSET {tag}" + i + " name n visits 1 text " + "v".repeat(200));

    assertThat(replica.layoutBytes()).isLessThan(replica.countedBytes());
  }

  @Test
  void everyDatabaseHasBeenUsed() {
    repeat(15, i -> "SET key" + i + " v");
    repeat(15, i -> "MOVE key" + i + " " + (i + 1));
  }

  @Test
  void mostKeysAreDeleted() {
    repeat(6000, i -> "SET {" + i % 7 + "}" + i + " " + "v".repeat(i % 1100 + 1) + " EX 1000");
    repeat(6000, i -> (i % 8 < 5 ? "DEL {" : "PERSIST {") + i % 7 + "}" + i);
  }

  @ParameterizedTest
  @CsvSource({"SADD key, %d, SREM key", "HSET key, %d v, HDEL key", "ZADD key, 1 %d, ZREM key"})
  void mostMembersAreRemoved(String add, String member, String remove) {
    run(add + " " + tokens(40_000, member::formatted));
    run(remove + " " + tokens(30_000, i -> "" + (i + i / 3)));
  }

  @Test
  void everyLeafOfAListKeepsOneByte() {
    repeat(2000, i -> "RPUSH key " + "x".repeat(5000));
    repeat(2000, i -> "LSET key " + i + " 1");
  }

  @Test
  void everyBlockOfAStreamHasOneEntry() {
    replica.configure("stream-node-max-entries", "1");
    repeat(3000, i -> "XADD key * f v");
  }

  @Test
  void everyConsumerHasOneEntryOrIsDeleted() {
    run("XGROUP CREATE key g 0 MKSTREAM");
    repeat(3000, i -> "XADD key * f v");
    repeat(3000, i -> "XREADGROUP GROUP g " + i + " COUNT 1 STREAMS key >");
    assertThat(replica.violationsWithRestart()).isEmpty();

    repeat(3000, i -> "XGROUP DELCONSUMER key g " + i);
  }

  @Test
  void mostPendingEntriesAreAcknowledged() {
    run("XGROUP CREATE key g 0 MKSTREAM");
    repeat(8000, i -> "XADD key " + (i + 1) + " f v");
    run("XREADGROUP GROUP g c STREAMS key >");
    run("XACK key g " + tokens(6000, i -> (i + i / 3 + 1) + "-0"));
  }

  @Test
  void everyProducerHasOneMessage() {
    repeat(3000, i -> "XADD key IDMP " + i + " 1 * f v");
  }

  @Test
  void fieldsWithLongNamesExpire() {
    repeat(20, i -> "HSETEX key EX 1000 FIELDS 1 " + i + "x".repeat(100_000) + " v");
  }

  private void repeat(int count, IntFunction<String> line) {
    for (int i = 0; i < count; i++) {
      run(line.apply(i));
    }
  }

  private void run(String line) {
    assertThat(replica.run(List.of(line.split(" ")))).isNotInstanceOf(Reply.Error.class);
  }
}
