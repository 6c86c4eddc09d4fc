package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.recovery.ArchiveReader.Segment;
import io.flotilla.node.backup.IndependentKeys;
import io.flotilla.node.commands.NodeCommands;
import io.flotilla.proto.archive.ArchivedEntry;
import io.flotilla.proto.archive.LogSegment;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.proto.snapshot.MoveState;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.apply.ConsistencyCheckResult;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.log.LogEntry;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/** One shard's state machine, driven by a base and the archived log as a follower's would be. */
final class ShardReplay {
  /** Scripts can call a node's commands, so the table must be the one that nodes use. */
  private static final CommandTable TABLE = NodeCommands.table(CommandGroups.ALL);

  private static final int STEP_BYTES = 1 << 20;

  private final ArchiveReader reader;
  private final Reporter reporter;
  private final Timeline timeline;
  private final ShardLog log;
  private final List<ConsistencyCheckResult> digests = new ArrayList<>();
  private final ShardStateMachine machine;
  private long entries;
  private long reportedKeys;
  private long clockSkewMillis;

  ShardReplay(ArchiveReader reader, Reporter reporter, Timeline timeline, ShardLog log)
      throws RecoveryException {
    this.reader = reader;
    this.reporter = reporter;
    this.timeline = timeline;
    this.log = log;
    long seed =
        log.start().getParts() > 0 || log.chain().isEmpty()
            ? log.start().getGroupSeed()
            : reader.read(log.chain().getFirst()).getGroupSeed();
    this.machine = new ShardStateMachine(TABLE, seed, digests::add);
    machine.repliesNeeded(false);
  }

  /** The stored size of the objects that a replay up to this index reads. */
  static long bytes(ArchiveReader reader, Timeline timeline, ShardLog log, long index) {
    return parts(reader, timeline, log).stream()
            .mapToLong(key -> timeline.partBytes().getOrDefault(key, 0L))
            .sum()
        + log.segmentsThrough(index).stream().mapToLong(Segment::bytes).sum();
  }

  private static List<String> parts(ArchiveReader reader, Timeline timeline, ShardLog log) {
    return IntStream.range(0, log.start().getParts())
        .mapToObj(part -> reader.keys().part(timeline.timeMillis(), log.groupId(), part))
        .toList();
  }

  /** Loads the shard's snapshot in the base, if it has one. */
  void loadBase() throws IOException {
    List<String> parts = parts(reader, timeline, log);
    if (parts.isEmpty()) {
      return;
    }
    String name = "the snapshot that begins with " + parts.getFirst();
    try (InputStream in =
        new PartsStream(
            reader, parts, key -> timeline.partBytes().getOrDefault(key, 0L), reporter)) {
      machine.restore(in);
    } catch (CorruptException e) {
      throw RecoveryException.damaged(name + " cannot be loaded: " + e.getMessage());
    }
    if (machine.appliedIndex() != log.start().getIndex()) {
      throw RecoveryException.damaged(
          name + " ends at entry " + machine.appliedIndex() + ", not " + log.start().getIndex());
    }
    reportKeys();
  }

  private void reportKeys() {
    reporter.addKeys(machine.keys() - reportedKeys);
    reportedKeys = machine.keys();
  }

  /** Applies the entries after the base, up to and including this index. */
  void replayThrough(long index) throws RecoveryException {
    List<Segment> segments = log.segmentsThrough(index);
    try (var loaded = new Prefetcher<Segment, LogSegment>(segments, Segment::bytes, reader::read)) {
      for (Segment segment : segments) {
        LogSegment content = loaded.next();
        clockSkewMillis = content.getClockSkewMillis();
        for (ArchivedEntry entry : content.getEntriesList()) {
          if (entry.getIndex() > machine.appliedIndex() && entry.getIndex() <= index) {
            apply(segment, entry);
          }
        }
        reportKeys();
        reporter.advance(segment.bytes());
      }
    }
  }

  private void apply(Segment segment, ArchivedEntry archived) throws RecoveryException {
    try {
      if (archived.getSkipped()) {
        machine.skip(archived.getTerm(), archived.getIndex());
      } else {
        apply(archived.getTerm(), archived.getIndex(), Entries.decode(segment, archived));
      }
    } catch (RuntimeException e) {
      throw Entries.failure(segment, archived, e);
    }
    entries++;
  }

  private void apply(long term, long index, LogEntry entry) {
    machine.apply(term, index, entry);
    machine.effects().release();
    if (entry instanceof LogEntry.Check) {
      machine.cancelCheck();
    }
  }

  /**
   * Applies the items that precede the first flush in the next entry, such as writes that were
   * pipelined with it. Only running them shows which item flushes, since it can be a script, so the
   * entry is first applied whole and then undone.
   *
   * @param consistent whether the other shards have everything that these items depend on
   * @param scratch a file for the state before the entry
   */
  void applyItemsBeforeFlush(long index, Predicate<LogEntry> consistent, Path scratch)
      throws IOException {
    Segment segment = log.segmentsThrough(index).getLast();
    ArchivedEntry archived =
        reader.read(segment).getEntriesList().stream()
            .filter(entry -> entry.getIndex() == index)
            .findFirst()
            .orElseThrow();
    if (!(Entries.decode(segment, archived) instanceof LogEntry.Batch batch)
        || batch.items().size() == 1) {
      return;
    }
    writeSnapshot(SlotSet.ALL, scratch);
    int[] before = {0};
    machine.apply(archived.getTerm(), index, batch, () -> before[0] += hasFlushed(index) ? 0 : 1);
    machine.effects().release();
    LogEntry prefix = prefix(batch, hasFlushed(index) ? before[0] : 0);
    try (InputStream in = new BufferedInputStream(Files.newInputStream(scratch))) {
      machine.restore(in);
    }
    if (consistent.test(prefix)) {
      apply(archived.getTerm(), index, prefix);
    }
  }

  private static LogEntry prefix(LogEntry.Batch batch, int items) {
    return new LogEntry.Batch(
        batch.id(),
        batch.timestampMillis(),
        batch.items().subList(0, items),
        batch.budget(),
        batch.subscribers(),
        batch.recorded(),
        batch.microsOfMilli(),
        batch.order());
  }

  private boolean hasFlushed(long index) {
    return machine.archiveState().getFlushesList().stream()
        .anyMatch(flush -> flush.getIndex() == index);
  }

  /** Fails if a removed shard still has slots at the end of its log, which is then incomplete. */
  void requireDrained() throws IOException {
    ShardHead header = header();
    if (header.getOwnedCount() > 0 || header.getMove().getPhase() == MoveState.Phase.PHASE_FROZEN) {
      throw RecoveryException.damaged(
          log.describeEnd()
              + ", before the shard was emptied and removed: its later objects are missing. To"
              + " recover the data from before that, add --at "
              + reporter.time(log.endMillis()));
    }
  }

  /** Expires the keys that were due between the shard's last entry and this time. */
  void advanceTo(long millis) {
    append(new LogEntry.Advance(millis + clockSkewMillis));
  }

  /** Abandons the shard's migration, so that a snapshot includes the slots that it had frozen. */
  void abandonMigration() {
    MoveStep.Builder finish =
        MoveStep.newBuilder()
            .setNumber(machine.moves().lastNumber())
            .setFinish(MoveStep.Finish.getDefaultInstance());
    append(new LogEntry.Move(machine.replicatedTimeMillis(), finish.build()));
  }

  private void append(LogEntry entry) {
    apply(machine.appliedTerm(), machine.appliedIndex() + 1, entry);
  }

  void writeSnapshot(SlotSet slots, Path file) throws IOException {
    try (OutputFile out = OutputFile.temporary(file)) {
      machine.beginSnapshot(slots, chunk -> out.write(chunk, 0, chunk.length));
      finishScan();
    }
  }

  /** Writes the {@link IndependentKeys} of these slots, as this much progress. Call it last. */
  CutCount writeKeys(SlotSet slots, MetadataState metadata, Path file, long progressBytes)
      throws IOException {
    double progressPerByte = (double) progressBytes / Math.max(1, machine.bytes());
    long[] left = {progressBytes};
    try (OutputFile out = OutputFile.temporary(file)) {
      CutCount count =
          IndependentKeys.write(
              machine,
              slots,
              metadata,
              (bytes, from, length) -> {
                out.write(bytes, from, length);
                long step = Math.min(left[0], (long) (length * progressPerByte));
                left[0] -= step;
                reporter.advance(step);
              });
      reporter.advance(left[0]);
      return count;
    }
  }

  /** Returns the digest that replicas compare. */
  String digest() {
    machine.beginCheck(0);
    finishScan();
    return digests.removeLast().digest();
  }

  private void finishScan() {
    while (machine.hasWork()) {
      machine.step(STEP_BYTES);
    }
  }

  /** Returns the header that a snapshot would have. */
  ShardHead header() throws IOException {
    return ShardHead.parseFrom(machine.snapshotHeader());
  }

  /** The time of the last entry, corrected for clock skew. */
  long timeMillis() {
    return machine.replicatedTimeMillis() - clockSkewMillis;
  }

  /** The number of archived entries that were applied. */
  long entries() {
    return entries;
  }
}
