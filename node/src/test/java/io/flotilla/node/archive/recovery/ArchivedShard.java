package io.flotilla.node.archive.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.proto.archive.ArchivedEntry;
import io.flotilla.proto.archive.ArchivedLog;
import io.flotilla.proto.archive.LogSegment;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

/** A real state machine that records its log as an uploader would read it. */
final class ArchivedShard {
  static final SipHash HASH = new SipHash(11, 12);

  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final NodeId NODE = new NodeId("f".repeat(40));

  final Shard shard;
  final ShardId id;
  final long seed;
  final ShardStateMachine machine;
  final long sender;

  /** How far its clock is ahead, and how much of that its segments record. */
  long aheadMillis;

  long recordedSkewMillis;
  long term = 1;
  long uploadedIndex = -1;

  /** Whether steps are sent ahead in chunks, as large ones are. */
  boolean chunksSteps;

  /** Whether its segments name no steps, as at feature level 4. */
  boolean omitsFlushSteps;

  private final LongSupplier clock;
  private final List<ArchivedEntry> log = new ArrayList<>();
  private long commands;

  ArchivedShard(int number, List<LogEntry.SlotRange> slots, LongSupplier clock) {
    this.clock = clock;
    this.id = new ShardId(Integer.toString(number).repeat(40));
    this.shard =
        Shard.newBuilder().setId(id.hex()).setNumber(number).setGroupId("g" + number).build();
    this.seed = 1000L + number;
    this.machine = new ShardStateMachine(TABLE, seed, check -> {});
    machine.skip(term, 0);
    apply(now -> new LogEntry.Raise(now, FeatureLevel.NEWEST));
    apply(now -> new LogEntry.Genesis(now, HASH));
    apply(now -> new LogEntry.Own(now, slots));
    apply(now -> new LogEntry.Archived(now, 1, true, -1));
    apply(now -> new LogEntry.OpenSender(now, NODE, 1));
    this.sender = machine.senderId(NODE, 1);
  }

  static byte[][] argv(String line) {
    return Stream.of(line.split(" "))
        .map(word -> Ascii.bytes(word.replace('~', ' ')))
        .toArray(byte[][]::new);
  }

  long index() {
    return machine.appliedIndex();
  }

  /** The dependency on the last entry. */
  Dependencies here() {
    return Dependencies.on(id, index());
  }

  Reply[] apply(LongFunction<LogEntry> factory) {
    LogEntry entry = factory.apply(clock.getAsLong() + aheadMillis);
    record(EntryCodec.encode(entry), false);
    return machine.apply(term, index() + 1, entry);
  }

  /** Commits the entry with which the uploader begins a round. */
  void beginRound() {
    ArchivedLog confirmed =
        ArchivedLog.newBuilder()
            .setGeneration(1)
            .setStartIndex(-1)
            .setIndex(uploadedIndex)
            .setTimeMillis(machine.replicatedTimeMillis())
            .build();
    apply(now -> new LogEntry.Archived(now, 1, true, uploadedIndex, confirmed, 0));
  }

  /** Appends an entry that raft.skip-entries lists. */
  void skip(byte[] data) {
    record(data, true);
    machine.skip(term, index() + 1);
  }

  private void record(byte[] data, boolean skipped) {
    log.add(
        ArchivedEntry.newBuilder()
            .setTerm(term)
            .setIndex(index() + 1)
            .setData(ByteString.copyFrom(data))
            .setSkipped(skipped)
            .build());
  }

  Reply[] batch(List<BatchItem> items) {
    Reply[] replies = apply(now -> new LogEntry.Batch(new BatchId(NODE, 1, index()), now, items));
    assertThat(replies).noneMatch(reply -> reply instanceof Reply.Error);
    return replies;
  }

  /** Runs commands in one entry. A tilde stands for a space within an argument. */
  Reply[] run(String... lines) {
    return batch(
        Stream.of(lines).<BatchItem>map(line -> new BatchItem.Single(argv(line))).toList());
  }

  void runIn(int database, byte[][] argv) {
    batch(List.of(forwarded(database, argv)));
  }

  private BatchItem forwarded(int database, byte[][] argv) {
    commands++;
    Scope scope = Scope.plain(database, true);
    BatchItem item = new BatchItem.Single(argv);
    return new BatchItem.Forwarded(sender, commands, commands, false, 0, scope, item);
  }

  /** Runs steps in one entry. */
  void step(TransactionStep... steps) {
    batch(Stream.of(steps).map(this::itemOf).toList());
  }

  private BatchItem itemOf(TransactionStep step) {
    BatchItem item = forwarded(0, StepCodec.encode(step));
    if (!chunksSteps) {
      return item;
    }
    apply(now -> new LogEntry.Chunk(now, commands, 0, EntryCodec.pack(item)));
    return new BatchItem.Chunked(commands, step.after());
  }

  LogSegment segment(long firstIndex) {
    return LogSegment.newBuilder()
        .setGroupId(shard.getGroupId())
        .setShardId(shard.getId())
        .setGroupSeed(seed)
        .setFirstIndex(firstIndex)
        .setLastIndex(index())
        .setClockSkewMillis(recordedSkewMillis)
        .addAllEntries(log.stream().filter(entry -> entry.getIndex() >= firstIndex).toList())
        .addAllFlushes(
            machine.archiveState().getFlushesList().stream()
                .filter(flush -> flush.getIndex() >= firstIndex)
                .map(flush -> omitsFlushSteps ? flush.toBuilder().clearStep().build() : flush)
                .toList())
        .build();
  }

  byte[] snapshot() {
    apply(now -> new LogEntry.Check(now, 1));
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    machine.beginSnapshot(bytes::writeBytes);
    while (machine.hasWork()) {
      machine.step(Integer.MAX_VALUE);
    }
    return bytes.toByteArray();
  }
}
