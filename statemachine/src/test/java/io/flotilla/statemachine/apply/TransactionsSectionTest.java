package io.flotilla.statemachine.apply;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.snapshot.ChunkWriter;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Locks, commit records and fences are part of snapshots and digests. */
final class TransactionsSectionTest {
  private static final Path GOLDEN =
      Path.of("src/test/resources/golden/snapshot/transactions-4.hex");
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final ShardId HOME = new ShardId("a".repeat(40));
  private static final ShardId OTHER = new ShardId("b".repeat(40));
  private static final ShardId READ_ONLY = new ShardId("c".repeat(40));
  private static final long SENDER = 3;

  private static TransactionId id(long counter) {
    return new TransactionId(HOME, SENDER, counter);
  }

  private static ShardState empty() {
    ShardState state = new ShardState();
    state.featureLevel = 4;
    state.initialize(new SipHash(1, 2));
    state.senders.open(new NodeId("d".repeat(40)), 1, SENDER);
    return state;
  }

  private static void lock(ShardState state, long counter, int database, String key) {
    List<DatabaseKey> keys = List.of(new DatabaseKey(database, Ascii.bytes(key)));
    state.transactions.lock(
        id(counter), 1000 + counter, Map.of("hash-max-listpack-entries", "7"), keys, 0);
  }

  private static void record(ShardState state, long counter, byte[] effects) {
    state.transactions.addRecord(
        id(counter),
        new OpenTransactions.CommitRecord(
            2000, new TreeMap<>(Map.of(OTHER, new Effects(effects), READ_ONLY, Effects.NONE))));
  }

  private static void fence(ShardState state, long counter) {
    requireNonNull(state.senders.find(SENDER)).fence = counter;
  }

  private static ShardState sample() {
    ShardState state = empty();
    lock(state, 8, 0, "b");
    lock(state, 8, 2, "a");
    lock(state, 7, 0, "c");
    record(state, 6, Ascii.bytes("second"));
    record(state, 5, Ascii.bytes("first"));
    fence(state, 4);
    state.chunkedCommands.add(9, ByteString.copyFromUtf8("chunked"), 0);
    return state;
  }

  private static byte[] snapshot(ShardState state) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    PointInTimeScans scans = new PointInTimeScans(check -> {});
    scans.beginSnapshot(state, SlotSet.ALL, bytes::writeBytes);
    while (scans.hasWork()) {
      scans.step(1);
    }
    return bytes.toByteArray();
  }

  private static String digest(ShardState state) {
    List<ConsistencyCheckResult> results = new ArrayList<>();
    PointInTimeScans scans = new PointInTimeScans(results::add);
    scans.beginCheck(1, state);
    while (scans.hasWork()) {
      scans.step(1);
    }
    return results.getFirst().digest();
  }

  private static byte[] restoreAndSave(byte[] snapshot) throws IOException {
    ShardStateMachine machine = new ShardStateMachine(TABLE, 0, check -> {});
    machine.restore(new ByteArrayInputStream(snapshot));
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    machine.beginSnapshot(bytes::writeBytes);
    while (machine.hasWork()) {
      machine.step(Integer.MAX_VALUE);
    }
    return bytes.toByteArray();
  }

  /** Write a new file with {@code -Dgolden.write=true}. Never change an existing one. */
  @Test
  void goldenSnapshotIsWrittenAndRestored() throws IOException {
    if (Boolean.getBoolean("golden.write")) {
      Files.write(GOLDEN, List.of(HexFormat.of().formatHex(snapshot(sample()))));
    }
    byte[] golden = HexFormat.of().parseHex(Files.readString(GOLDEN).strip());

    assertThat(snapshot(sample())).isEqualTo(golden);
    assertThat(restoreAndSave(golden)).isEqualTo(golden);
  }

  @Test
  void lockOnTheWholeShardIsRestored() throws IOException {
    ShardState state = empty();
    state.transactions.lock(id(1), 1000, Map.of(), List.of(), TransactionStep.Lock.ALL_DATABASES);

    assertThat(ShardHead.parseFrom(state.header()).getLocks(0).getWholeShard()).isTrue();
    assertThat(restoreAndSave(snapshot(state))).isEqualTo(snapshot(state));
  }

  @Test
  void largeEffectsStayOutOfTheHeader() throws IOException {
    byte[] effects = new byte[1_000_003];
    new Random(1).nextBytes(effects);
    ShardState state = sample();
    record(state, 1, effects);

    assertThat(state.header()).hasSizeLessThan(2000);
    assertThat(state.chunks()).allMatch(chunk -> chunk.size() <= 64 * 1024);
    assertThat(Arrays.equals(restoreAndSave(snapshot(state)), snapshot(state))).isTrue();
  }

  @Test
  void endedTransactionsLeaveNoBytes() {
    ShardState state = empty();
    lock(state, 1, 0, "a");
    record(state, 2, new byte[1]);
    state.transactions.unlock(requireNonNull(state.transactions.holder(id(1))));
    state.transactions.forget(id(2));

    assertThat(snapshot(state)).isEqualTo(snapshot(empty()));
  }

  @Test
  void digestCoversLocksEffectsAndFences() {
    List<Consumer<ShardState>> changes =
        List.of(
            state -> {},
            state -> lock(state, 1, 0, "a"),
            state -> lock(state, 1, 0, "b"),
            state -> lock(state, 1, 1, "a"),
            state -> lock(state, 2, 0, "a"),
            state -> record(state, 1, new byte[] {1}),
            state -> record(state, 1, new byte[] {2}),
            state -> fence(state, 1));

    assertThat(changes)
        .map(change -> {
          ShardState state = empty();
          change.accept(state);
          return digest(state);
        })
        .doesNotHaveDuplicates();
  }

  @Test
  void invalidHeadersAreRejected() {
    assertRejected("conflicting locks", head -> head.addLocks(head.getLocks(0)));
    assertRejected("conflicting locks", head -> head.getLocksBuilder(0).setWholeShard(true));
    assertRejected("conflicting locks", head -> head.getLocksBuilder(1).setWholeShard(true));
    assertRejected(
        "conflicting locks", head -> head.getLocksBuilder(1).addKeys(head.getLocks(0).getKeys(0)));
    assertRejected(
        "invalid database", head -> head.getLocksBuilder(0).getKeysBuilder(0).setDatabase(16));
    assertRejected("invalid shard", head -> head.getLocksBuilder(0).clearId());
    assertRejected("duplicate", head -> head.addCommitRecords(head.getCommitRecords(0)));
    for (int length : new int[] {-1, 4, 6}) {
      assertRejected(
          length < 0 ? "invalid length" : "does not fit",
          head -> head.getCommitRecordsBuilder(0).getEffectsBuilder(0).setLength(length));
    }
    assertRejected(
        "checksum", head -> head.getCommitRecordsBuilder(0).getEffectsBuilder(0).setChecksum(1));
    assertRejected(
        "lacks effects",
        head -> head.getCommitRecordsBuilder(1).getEffectsBuilder(0).setLength(100));
  }

  private static void assertRejected(String reason, Consumer<ShardHead.Builder> damage) {
    assertThatThrownBy(
            () -> {
              ShardHead.Builder header = ShardHead.parseFrom(sample().header()).toBuilder();
              damage.accept(header);
              ByteArrayOutputStream bytes = new ByteArrayOutputStream();
              ChunkWriter writer = new ChunkWriter(bytes::writeBytes);
              writer.header(header.build().toByteArray());
              sample().chunks().forEach(writer::commandChunk);
              writer.end();
              restoreAndSave(bytes.toByteArray());
            })
        .isInstanceOf(CorruptException.class)
        .hasMessageContaining(reason);
  }

  @Test
  void longKeysAndEffectsCountWithTheirPaddingUntilReleased() {
    ShardState state = empty();
    lock(state, 1, 0, "k".repeat(100_000));
    lock(state, 1, 0, "short");
    record(state, 2, new byte[200_000]);
    assertThat(state.transactions.paddingBytes(length -> length)).isEqualTo(300_000);

    state.transactions.unlock(requireNonNull(state.transactions.holder(id(1))));
    state.transactions.forget(id(2));

    assertThat(state.transactions.paddingBytes(length -> length)).isZero();
  }

  /** A snapshot with a holder of the whole shard and any other could not be restored. */
  @Test
  void lastOfAllDatabasesConflictsWithAHolderWithoutKeys() {
    OpenTransactions locks = new OpenTransactions();
    locks.lock(id(1), 1000, Map.of(), List.of(), TransactionStep.Lock.ALL_DATABASES - 1);
    OpenTransactions.Holder other = locks.lock(id(2), 1000, Map.of(), List.of(), 0);
    TransactionStep.Lock last =
        new TransactionStep.Lock(id(1), List.of(), List.of(), 1, false, false, false, false);
    assertThat(locks.conflict(last)).isSameAs(other);
  }
}
