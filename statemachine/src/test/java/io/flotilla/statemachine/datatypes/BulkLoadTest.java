package io.flotilla.statemachine.datatypes;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.log.MoveStep;
import io.flotilla.statemachine.apply.SlotExport;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.commands.keys.BulkLoadCommands;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.snapshot.TransferCodec;
import io.flotilla.statemachine.transcripts.BareMachine;
import io.flotilla.statemachine.transcripts.Notation;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the packed forms of bulk loads, and the commands that store them. */
final class BulkLoadTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final SipHash HASH = new SipHash(1, 2);
  private static final byte[] KEY = Ascii.bytes("k");
  private static final long NONE = BulkLoadCommands.NO_VERSION;

  private final BareMachine shard = new BareMachine(TABLE);

  @Test
  void boundOnRecordsIgnoresTheirNumberButCoversALongOne() {
    ListValue list = ListValue.restoring(true);
    IntStream.range(0, 1000).forEach(i -> list.restore(new byte[1000]));
    assertThat(PackedPartWriter.maxRecordBytes(list)).isBetween(1000L, 200_000L);

    list.restore(new byte[300_000]);
    assertThat(PackedPartWriter.maxRecordBytes(list)).isGreaterThan(300_000);
  }

  /** Reading the value in between sorts it early, as a snapshot on one replica does. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void partsBuildTheSameSortedSetAsInsertions(boolean readsEarly) {
    SortedSetValue expected = SortedSetValue.empty(HASH, true);
    for (int i = 0; i < 160_000; i++) { // enough for equal hashes
      expected.putIfAbsent(
          Ascii.bytes(i % 3 == 0 ? "" + i : "m".repeat(i % 50_000 == 1 ? 9_000 : 1) + i),
          i % 1000 / -4.0);
    }
    SortedSetValue actual = SortedSetValue.empty(HASH, true);

    PackedPartWriter.write(
        expected,
        part -> {
          PackedParts.add(part, actual);
          if (readsEarly) {
            long footprint = actual.footprint();
            assertThat(actual.score(Ascii.bytes("999"))).isEqualTo(-249.75);
            assertThat(actual.footprint()).isEqualTo(footprint);
          }
        });

    actual.validate();
    assertThat(Arrays.mismatch(DumpPayload.of(actual), DumpPayload.of(expected))).isNegative();
    assertThat(actual.footprint()).isEqualTo(expected.footprint());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 200_000})
  void largeSortedSetIsDecodedFromItsSnapshotForm(int longestMember) {
    SortedSetValue expected = SortedSetValue.empty(HASH, true);
    IntStream.range(0, 66_000).forEach(i -> expected.putIfAbsent(Ascii.bytes("m" + i), i));
    expected.putIfAbsent(new byte[longestMember], 60_000);
    byte[] encoded = TransferCodec.encode(expected, Expirable.NEVER);

    SortedSetValue actual = (SortedSetValue) TransferCodec.decode(encoded, HASH).value();

    actual.validate();
    assertThat(Arrays.mismatch(TransferCodec.encode(actual, Expirable.NEVER), encoded))
        .isNegative();
  }

  @ParameterizedTest
  @CsvSource({
    "SET k ab, 00066162",
    "HSET k a 1, 02060100816101",
    "RPUSH k a 1, 030602008161020101",
    "SADD k a 1, 04060200816101",
    "SADD k 1 2, 0506020001000200",
    "ZADD k 1.5 a, 060601008161f5000000000000f83f",
    "XADD k 1-2 f v, 0706b30201060102000001002e01000000000000000200000000000000010000000000000002000000000000001900000000000000018166008176"
  })
  void payloadsKeepTheirStoredFormat(String command, String hex) {
    Value value = valueOf(command);

    assertThat(HexFormat.of().formatHex(payload(value, 5))).isEqualTo(hex);
    assertThat(DumpPayload.of(BulkLoadCommands.value(HexFormat.of().parseHex(hex), HASH)))
        .isEqualTo(DumpPayload.of(value));
  }

  @Test
  void streamKeepsItsBlocksGroupsAndMetadata() {
    IntStream.rangeClosed(1, 250).forEach(id -> call(shard, "XADD k " + id + " f v" + id));
    call(shard, "XGROUP CREATE k g 0");
    call(shard, "XREADGROUP GROUP g c COUNT 3 STREAMS k >");
    Value stream = valueOf("XDEL k 2 250");

    Value loaded = BulkLoadCommands.value(payload(stream, 5), HASH);

    assertThat(TransferCodec.encode(loaded, 5)).isEqualTo(TransferCodec.encode(stream, 5));
    assertThat(BulkLoadCommands.payload(stream, 5, 1000)).isNull();
  }

  @Test
  void streamIsChargedForItsFootprint() {
    call(shard, "XGROUP CREATE k g 0 MKSTREAM");
    IntStream.range(0, 100).forEach(i -> call(shard, "XGROUP CREATE k g" + i + " 0"));
    Value stream = valueOf("XADD k 1 f v");
    byte[][] load =
        BulkLoadCommands.keys(
            List.of(Ascii.bytes("copy")),
            List.of(ByteBuffer.wrap(payload(stream, Expirable.NEVER))),
            true);

    shard.budget(new EntryBudget(stream.footprint() / 2, 1 << 20, 1 << 20, 1 << 20));
    assertThat(shard.execute(load)).isEqualTo(Meter.OUT_OF_MEMORY);
    shard.budget(EntryBudget.UNLIMITED);
    shard.execute(load);
    assertThat(call(shard, "XLEN copy")).isEqualTo(Reply.ONE);
  }

  @ParameterizedTest
  @CsvSource({
    "00010103816102, LINDEX k 0, a",
    "02018161, SRANDMEMBER k, a",
    "0301816107, HGET k a, 7",
    "0401816107, ZSCORE k a, 7"
  })
  void partsKeepTheirStoredFormat(String hex, String read, String expected) {
    addPart(NONE, hex);

    assertThat(Notation.inline(call(shard, read))).contains(expected).hasSizeLessThan(6);
  }

  @Test
  void partIsRejectedAfterAClientHasChangedTheValue() {
    long version = addPart(NONE, "02018161");
    shard.restoreFromSnapshot();
    version = addPart(version, "02018162");
    call(shard, "SADD k c");

    assertThat(addPart(version, "02018163")).isEqualTo(NONE);
    assertThat(addPart(NONE, "02018163")).isEqualTo(NONE);
    assertThat(call(shard, "SCARD k")).isEqualTo(Reply.integer(3));
  }

  @Test
  void clientsAndScriptsCannotCallTheCommands() {
    assertThat(TABLE.find(keys("k"))).isNull();
    assertThat(Notation.inline(call(shard, "EVAL redis.call(ARGV[1],1,'k','x') 1 k \0loadkeys")))
        .containsIgnoringCase("unknown");
  }

  @Test
  void keysThatExceedTheBudgetAreNotStored() {
    shard.budget(new EntryBudget(100, 1 << 20, 1 << 20, 1 << 20));

    assertThat(shard.execute(keys("k", "other"))).isEqualTo(Meter.OUT_OF_MEMORY);
    assertThat(shard.machine().keys()).isZero();
  }

  @Test
  void slotMigrationRepeatsOnlyWhatWasLoadedIntoItsSlots() {
    BareMachine target = new BareMachine(TABLE);
    SlotSet slots = SlotSet.of(IntStream.of(HashSlot.of(KEY)));
    MoveStep.Builder freeze =
        MoveStep.newBuilder()
            .setFreeze(MoveStep.Freeze.newBuilder().addAllSlots(EntryCodec.ranges(slots)));
    MoveStep.Builder finish =
        MoveStep.newBuilder().setFinish(MoveStep.Finish.newBuilder().setEpoch(3));
    move(target, freeze.setNumber(1).build());
    move(target, finish.setNumber(1).build());
    long version = addPart(NONE, "02018161");
    SlotExport export = shard.machine().moves().beginExport(2, slots);
    move(target, export.openStep());

    addPart(addPart(version, "02018162"), "02018163");
    addPart(version, "02018164");
    shard.execute(keys("other", "{k}moved"));
    move(shard, freeze.setNumber(2).build());
    MoveStep step;
    do {
      step = export.next(1 << 16);
      move(target, step);
    } while (!step.getCopy().hasSealedAtMillis());
    move(target, finish.setNumber(2).build());

    assertThat(call(target, "SCARD k")).isEqualTo(Reply.integer(3));
    assertThat(call(target, "EXISTS {k}moved")).isEqualTo(Reply.ONE);
    assertThat(target.machine().keys()).isEqualTo(2);
    assertThat(shard.execute(keys("another", "{k}frozen"))).isInstanceOf(Reply.Elsewhere.class);
  }

  private static byte[] payload(Value value, long expiresAtMillis) {
    return Objects.requireNonNull(BulkLoadCommands.payload(value, expiresAtMillis, 1 << 20));
  }

  private static void move(BareMachine machine, MoveStep step) {
    machine.control(time -> new LogEntry.Move(time, step));
  }

  private static byte[][] keys(String... names) {
    byte[] payload =
        BulkLoadCommands.payload(
            Objects.requireNonNull(PackedValue.of(StringValue.of(KEY))), Expirable.NEVER);
    return BulkLoadCommands.keys(
        Stream.of(names).map(Ascii::bytes).toList(),
        Collections.nCopies(names.length, ByteBuffer.wrap(payload)),
        false);
  }

  private long addPart(long version, String hex) {
    return ((Reply.Int)
            shard.execute(BulkLoadCommands.part(KEY, version, 1000, HexFormat.of().parseHex(hex))))
        .value();
  }

  private Value valueOf(String command) {
    call(shard, command);
    return DumpPayload.restore(
            ((Reply.Bulk) call(shard, "DUMP k")).bytes(), HASH, EncodingLimits.DEFAULT)
        .value();
  }

  private static Reply call(BareMachine machine, String line) {
    return machine.execute(Stream.of(line.split(" ", -1)).map(Ascii::bytes).toArray(byte[][]::new));
  }
}
