package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.proto.log.MoveStep;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A database other than 0 is owned through its anchor slot, and moves with it. */
final class DatabaseOwnershipTest {
  /** The anchor of database 2. */
  private static final SlotSet MOVING = SlotSet.of(IntStream.of(4096));

  private static final String CROSS_SHARD = "-" + RequiredSlots.ON_DIFFERENT_SHARDS.text();

  /** Owns the even databases and the key b; the other shard owns the odd ones and the key a. */
  private final PlainShard source = new PlainShard(0, 8191);

  private final PlainShard destination = new PlainShard(8192, HashSlot.COUNT - 1);

  @Test
  void ownerOfTheAnchorServesKeysOfAnySlot() {
    assertThat(source.run(2, "MSET a 1 b 2")).isEqualTo("OK");
    assertThat(source.run(1, "SET b 1")).isEqualTo("SKIPPED");
    assertThat(source.read(1, "DBSIZE")).isEqualTo(new Reply.Elsewhere(8192));
    assertThat(source.run(1, "SCRIPT FLUSH")).as("is sent to every shard").isEqualTo("OK");
    assertThat(source.run(1, "FLUSHALL")).as("is sent to every shard").isEqualTo("OK");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "MOVE b 1",
        "MOVE a 0",
        "COPY b b DB 3",
        "COPY b a DB 0",
        "SWAPDB 2 1",
        "SWAPDB 2 0"
      })
  void commandAcrossShardsIsRejected(String line) {
    source.run(2, "MSET a 1 b 2");
    assertThat(source.run(2, line)).isEqualTo(CROSS_SHARD);
    assertThat(source.exec(2, "DEL a", line)).isEqualTo(CROSS_SHARD);
    assertThat(source.run(2, "DBSIZE")).isEqualTo("2");
  }

  @Test
  void requestThatCanBeCoordinatedIsRoutedAgainFromLevelFour() {
    source.raised().run(2, "MSET a 1 b 2");
    assertThat(source.run(2, "MOVE b 1")).isEqualTo("SKIPPED");
    assertThat(source.exec(2, "DEL a", "SELECT 1", "DEL a")).isEqualTo("SKIPPED");
    assertThat(source.read(0, "MGET a b")).isInstanceOf(Reply.Elsewhere.class);
    assertThat(source.run(2, "SWAPDB 2 1")).isEqualTo(CROSS_SHARD);
    assertThat(source.run(0, "SORT b BY *")).isEqualTo(CROSS_SHARD);
    assertThat(source.run(2, "DBSIZE")).isEqualTo("2");
  }

  @Test
  void commandAcrossDatabasesOfOneShardRuns() {
    source.run(2, "MSET a 1 b 2");
    assertThat(source.exec(2, "MOVE b 0", "COPY a b DB 0 REPLACE", "SWAPDB 2 4"))
        .isEqualTo("[1, 1, OK]");
  }

  @Test
  void transactionAndScriptCannotSelectADatabaseOfAnotherShard() {
    assertThat(source.exec(2, "SET k v", "SELECT 1", "SET k v")).isEqualTo(CROSS_SHARD);
    assertThat(source.run(2, "EVAL \"redis.call('SELECT', 1) return redis.call('GET', 'b')\" 0"))
        .contains("stored on another shard");
    assertThat(source.machine.keys()).isZero();
  }

  @Test
  void databaseMovesWithItsAnchorAndWithTheWritesSinceTheCopy() throws IOException {
    source.exec(
        2, "MSET a 1 b 2", "SETRANGE large 200000 x", "RPUSH ids b a", "SELECT 4", "SET a stays");
    source.run(2, "BLPOP queue 0");
    assertThat(source.machine.moves().bytesOf(4096)).isGreaterThan(200_000);
    assertThat(source.machine.keysInSlot(4096)).isEqualTo(4);

    SlotExport export = open();
    source.exec(
        2,
        "INCR a",
        "INCRBY b 5",
        "SORT ids BY * GET * STORE sorted",
        "SELECT 4",
        "INCR b",
        "SWAPDB 4 6",
        "FLUSHDB");
    seal(export);
    assertThat(source.run(2, "GET a")).isEqualTo("SKIPPED");
    assertThat(source.run(6, "MOVE a 2")).as("in a cutover").isEqualTo("SKIPPED");
    assertThat(destination.machine.keys()).isZero();
    destination.restore(destination.snapshot());
    finish(2);

    assertThat(destination.exec(2, "DBSIZE", "STRLEN large", "LRANGE sorted 0 -1"))
        .isEqualTo("[5, 200001, [\"2\", \"7\"]]");
    assertThat(source.served).containsExactly("unblocked");
    assertThat(source.machine.stats().databases())
        .extracting(DatabaseSize::database)
        .containsExactly(6);
    assertThat(source.machine.moves().bytesOf(4096)).isZero();
  }

  @Test
  void abortedMoveLeavesTheDatabaseAtItsSource() {
    long emptyBytes = destination.machine.bytes();
    source.run(2, "SET a 1");
    seal(open());
    finish(0);

    assertThat(source.run(2, "GET a")).isEqualTo("\"1\"");
    assertThat(destination.machine.bytes()).isEqualTo(emptyBytes);
  }

  @Test
  void arrivalInvalidatesAnEarlierWatchOnAnAbsentKey() {
    seal(open());
    finish(2);
    assertThat(destination.isUnchanged(new BatchItem.Watched(Ascii.bytes("k"), 0, 2))).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "2, MOVE a 4",
    "4, MOVE b 2",
    "4, COPY b c DB 2",
    "4, SWAPDB 4 2",
    "2, FLUSHDB",
    "4, FLUSHALL"
  })
  void writeThatCannotBeReplayedFailsTheExport(int database, String line) {
    source.exec(2, "SET a 1", "SELECT 4", "SET b 1");
    SlotExport export = open();
    assertThat(source.run(database, line)).isIn("1", "OK");
    assertThatThrownBy(() -> export.next(1000))
        .isInstanceOf(SlotExport.ExportFailedException.class);
  }

  @ParameterizedTest
  @CsvSource({
    "0, SWAPDB 0 0",
    "2, SWAPDB 2 2",
    "2, COPY a c DB 4",
    "2, MOVE absent 4",
    "4, MOVE a 2",
    "4, COPY b a DB 2",
    "4, COPY MOVING b DB 0 REPLACE",
    "0, COPY b MOVING DB 4 REPLACE"
  })
  void writeThatChangesNoMovingKeyKeepsTheExport(int database, String line) {
    String name = keyOfMovingSlot();
    source.exec(2, "SET a 1", "SELECT 4", "MSET a 4 b 4 " + name + " 4", "SELECT 0", "SET b 0");
    SlotExport export = open();
    assertThat(source.run(database, line.replace("MOVING", name))).isIn("0", "1", "OK");
    seal(export);
    finish(2);

    assertThat(destination.exec(2, "DBSIZE", "GET a")).isEqualTo("[1, \"1\"]");
  }

  @Test
  void evictionDuringTheExportIsReplayedInItsDatabase() {
    source.apply(
        new LogEntry.Settle(0, 1, Map.of("maxmemory", "1", "maxmemory-policy", "allkeys-lru")));
    source.run(2, "MSET a 1 b 2");
    SlotExport export = open();
    source.apply(new LogEntry.Evict(0, source.machine.evictionCandidates(1, source.nowMillis)));
    seal(export);
    finish(2);
    assertThat(destination.run(2, "DBSIZE")).isEqualTo("1");
  }

  @Test
  void clientBlockedOnSeveralSlotsIsReleasedWhenAnyOfThemMoves() {
    source.run(0, "BLPOP b " + keyOfMovingSlot() + " 0");
    seal(open());
    finish(2);
    assertThat(source.served).containsExactly("unblocked");
  }

  @Test
  void movingStringIsMeasuredFromItsFirstPartUntilItIsDropped() {
    source.raised().run(0, "SETRANGE " + keyOfMovingSlot() + " 2097151 x");
    destination.raised();
    SlotExport export = open();
    destination.apply(new LogEntry.Move(0, export.next(1000)));
    assertThat(destination.machine.moves().largestHiddenStringBytes()).isEqualTo(2 << 20);
    seal(export);
    finish(2);
    assertThat(source.machine.moves().largestHiddenStringBytes()).isZero();
    assertThat(destination.machine.moves().largestHiddenStringBytes()).isZero();
  }

  @Test
  void largeStringMovesInCompleteRecords() {
    String key = keyOfMovingSlot();
    source.raised().run(0, "SET " + key + " \"0123456\"*50000 PX 5000");
    destination.raised();
    String digest = source.run(0, "DIGEST " + key);

    SlotExport export = open();
    destination.apply(new LogEntry.Move(0, export.next(1000)));
    assertThat(export.backlog().hasKeys()).isTrue();
    assertThat(destination.machine.chunkBytes()).isZero();
    seal(export);
    finish(2);

    assertThat(destination.run(0, "DIGEST " + key)).isEqualTo(digest);
    assertThat(destination.run(0, "PTTL " + key)).isEqualTo("5000");
  }

  private static String keyOfMovingSlot() {
    return IntStream.iterate(0, i -> i + 1)
        .mapToObj(Integer::toString)
        .filter(key -> MOVING.has(HashSlot.of(Ascii.bytes(key))))
        .findFirst()
        .orElseThrow();
  }

  private SlotExport open() {
    SlotExport export = source.machine.moves().beginExport(1, MOVING);
    destination.apply(new LogEntry.Move(0, export.openStep()));
    return export;
  }

  private void seal(SlotExport export) {
    MoveStep.Freeze.Builder freeze =
        MoveStep.Freeze.newBuilder().addAllSlots(EntryCodec.ranges(MOVING));
    source.apply(
        new LogEntry.Move(0, MoveStep.newBuilder().setNumber(1).setFreeze(freeze).build()));
    while (!destination.machine.moves().status(1).getSealed()) {
      destination.apply(new LogEntry.Move(0, export.next(1000)));
    }
    assertThat(destination.machine.moves().status(1).getKeys())
        .isEqualTo(source.machine.moves().status(1).getKeys());
    assertThat(destination.machine.moves().bytesOf(MOVING))
        .isEqualTo(source.machine.moves().bytesOf(MOVING));
  }

  /** Commits the move, or aborts it if the epoch is 0. */
  private void finish(long epoch) {
    MoveStep step =
        MoveStep.newBuilder()
            .setNumber(1)
            .setFinish(MoveStep.Finish.newBuilder().setEpoch(epoch))
            .build();
    List.of(source, destination).forEach(shard -> shard.apply(new LogEntry.Move(0, step)));
  }
}
