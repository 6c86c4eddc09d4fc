package io.flotilla.statemachine.apply;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.snapshot.MoveState.Phase;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.command.SortPatterns;
import io.flotilla.statemachine.commands.keys.BulkLoadCommands;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.DatabasesWalk;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.snapshot.ChunkQueue;
import io.flotilla.statemachine.snapshot.MoveRecordBuffer;
import io.flotilla.statemachine.snapshot.MoveRecords;
import io.flotilla.statemachine.snapshot.MoveRecords.Call;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Exports slots as migration steps for another shard's log: a point-in-time copy of their keys,
 * then every later write to them until they are frozen.
 *
 * <p>Writes are sent as command calls, so a hot collection of a million members is copied only
 * once. Log entries cannot be sent instead, because scripts, served blocked clients and WATCH
 * depend on state outside the slots. Expirations are not sent: the destination expires keys based
 * on the calls' timestamps. A write that involves both moving and other keys, or two databases,
 * cannot be replayed there, so it fails the export and the migration starts again.
 *
 * <p>Not replicated: an export lives on one replica, and losing it requires a new migration.
 * Confined to the shard loop.
 */
public final class SlotExport {
  /** Maximum content size of one step; fits in any log. */
  private static final int STEP_BYTES = 768 * 1024;

  /** Maximum size of the writes buffered for the destination. */
  private static final long TAIL_BYTES = 64 << 20;

  /** A write is copied when it is sent, and G1 may round its arguments up to twice their size. */
  private static final int COPIES = 2;

  private static final int ARGUMENT_OVERHEAD_BYTES = 32;

  private final long number;
  private final SlotSet slots;
  private final ShardState state;
  private final MoveRecordBuffer keys;
  private final DatabasesWalk walk;
  private final Memory memory;
  private final Deque<Write> tail = new ArrayDeque<>();
  private final SortedSet<String> destinationScripts = new TreeSet<>();
  private ByteString unsent = ByteString.EMPTY;
  private boolean keysLeft = true;
  private boolean scriptsLeft;
  private long tailBytes;

  /** The size of the tail, and of the writes that have left it for {@link #unsent}. */
  private long reservedWriteBytes;

  private long sequence;
  private @Nullable String failure;

  /** Thrown when the export can no longer track the writes to its slots. */
  public static final class ExportFailedException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    /** Creates the exception with this reason. */
    public ExportFailedException(String reason) {
      super(reason);
    }
  }

  /** Accounts for the writes that an export buffers. By default, there are no limits. */
  public interface Memory {
    /** The most that the export may hold now. */
    default long maxBytes() {
      return Long.MAX_VALUE;
    }

    /** Records how much the export holds. */
    default void resize(long bytes) {}

    /**
     * The most that one write may store beyond its arguments; a step stays below twice that. The
     * destination's replicas expect a step to need little more memory than its own size.
     */
    default long maxGrowthBytes() {
      return Long.MAX_VALUE;
    }
  }

  /** A write, and the data that it stores beyond what its arguments account for. */
  private record Write(Call call, long growthBytes) {}

  SlotExport(
      long number, SlotSet slots, ShardState state, Supplier<ChunkQueue> queues, Memory memory) {
    this.memory = memory;
    this.number = number;
    this.slots = slots;
    this.state = state;
    this.keys = new MoveRecordBuffer(queues, state.featureLevel >= FeatureLevel.LONGER_STRINGS);
    this.walk = state.databases().beginWalk(slots, keys);
    if (!isFrozen() && !slots.stream().allMatch(state.ownership::owns)) {
      fail("the shard does not serve the slots yet");
    }
  }

  /** The destination's first step. */
  public MoveStep openStep() {
    return MoveStep.newBuilder()
        .setNumber(number)
        .setOpen(
            MoveStep.Open.newBuilder()
                .addAllSlots(EntryCodec.ranges(slots))
                .addAllSettings(EntryCodec.settings(state.settings.values())))
        .build();
  }

  /** Skips these scripts, which the destination already has. */
  public SlotExport without(List<String> digests) {
    destinationScripts.addAll(digests);
    return this;
  }

  /**
   * Returns the destination's next step, of about this many bytes. Once the slots are frozen and
   * nothing is left, the step seals the copy.
   *
   * @throws ExportFailedException if the export has failed
   */
  public MoveStep next(int targetBytes) {
    if (failure != null) {
      throw new ExportFailedException(failure);
    }
    if (unsent.isEmpty()) {
      try {
        unsent = records(targetBytes);
      } catch (IOException e) {
        String reason = "cannot buffer the keys on disk: " + e.getMessage();
        fail(reason);
        throw new ExportFailedException(reason);
      }
    }
    ByteString content = unsent.substring(0, Math.min(unsent.size(), STEP_BYTES));
    unsent = unsent.substring(content.size());
    if (unsent.isEmpty()) {
      reservedWriteBytes = tailBytes;
      resizeMemory();
    }
    MoveStep.Copy.Builder copy =
        MoveStep.Copy.newBuilder()
            .setSequence(++sequence)
            .setContent(content)
            .setChecksum(checksum(content))
            .setFrozen(isFrozen())
            .setUnfinished(!unsent.isEmpty() || keys.isWithinRecord());
    if (!backlog().hasKeys() && tail.isEmpty() && isFrozen()) {
      copy.setSealedAtMillis(state.moving.current().getFrozenAtMillis());
    }
    return MoveStep.newBuilder().setNumber(number).setCopy(copy).build();
  }

  private ByteString records(int targetBytes) throws IOException {
    ByteSink sink = new ByteSink(keysLeft ? targetBytes + targetBytes / 4 : 1024);
    // End the step with the record, or consecutive large keys would all be buffered at the
    // destination.
    boolean finishesRecord = keys.isWithinRecord();
    while (keysLeft && sink.size() < targetBytes && (!finishesRecord || keys.isWithinRecord())) {
      keysLeft = keys.next(walk, sink);
    }
    if (!keysLeft) {
      for (Script script : state.scripts.all()) {
        if (sink.size() < targetBytes && destinationScripts.add(script.sha1())) {
          MoveRecords.script(script.text(), state.scripts.isLoaded(script), sink);
        }
      }
      scriptsLeft = sink.size() >= targetBytes;
      long growthBytes = 0;
      while (sink.size() < targetBytes
          && growthBytes < memory.maxGrowthBytes()
          && !tail.isEmpty()) {
        Write write = tail.remove();
        growthBytes += write.growthBytes();
        long callBytes = bytesOf(write.call());
        tailBytes -= callBytes;
        sink.ensureCapacity(Math.toIntExact(callBytes)); // or the end marker would double the array
        MoveRecords.call(write.call(), sink);
      }
    }

    if (!keys.isWithinRecord()) {
      MoveRecords.end(sink);
    }
    return UnsafeByteOperations.unsafeWrap(sink.array(), 0, sink.size());
  }

  /**
   * Data that remains to be sent.
   *
   * @param hasKeys whether part of the initial copy or of a large record remains
   * @param writesBytes the size of the buffered writes
   * @param maxWritesBytes the size above which the export would fail
   */
  public record Backlog(boolean hasKeys, long writesBytes, long maxWritesBytes) {}

  /** Returns the data that remains to be sent. */
  public Backlog backlog() {
    return new Backlog(
        failure != null || keysLeft || scriptsLeft || !unsent.isEmpty(),
        tailBytes,
        Math.min(TAIL_BYTES, memory.maxBytes() / COPIES));
  }

  private boolean isFrozen() {
    return state.moving.is(number, Phase.PHASE_FROZEN);
  }

  /** Called after a write other than a flush or a script has run in this scope. */
  void called(Command command, Scope scope, Call call, Reply reply, long grownBytes) {
    if (!BulkLoadCommands.contains(command)) {
      record(command, scope, call, reply, grownBytes);
      return;
    }
    byte[][] argv =
        BulkLoadCommands.forMigration(
            call.argv(), reply, key -> isMigrating(scope.database(), key));
    if (argv != null) {
      record(
          command,
          scope,
          new Call(call.database(), call.timeMillis(), call.randomSeed(), argv),
          reply,
          0);
    }
  }

  private void record(Command command, Scope scope, Call call, Reply reply, long grownBytes) {
    byte[][] argv = call.argv();
    int[] keyIndexes = command.keyIndexes(argv);
    if (failure != null || keyIndexes == null) {
      return;
    }
    if (command.coverage() == Coverage.NAMED_DATABASES) {
      int one = DatabaseArguments.parse(argv[1]);
      int other = DatabaseArguments.parse(argv[2]);
      if (one != other && (hasKeysOf(one) || hasKeysOf(other))) {
        fail("a migrating database was swapped");
      }
      return;
    }
    int destination = DatabaseArguments.destination(command, argv, scope.database());
    if (destination != scope.database()) {
      boolean changesExport =
          command.fullName().equals("move")
              ? isMigrating(scope.database(), argv[1]) || isMigrating(destination, argv[1])
              : isMigrating(destination, argv[2]); // COPY only reads its source
      if (changesExport && reply.equals(Reply.ONE)) {
        fail("a migrating key was moved or copied between databases");
      }
      return;
    }
    int migratingKeys = migratingKeys(scope.database(), argv, keyIndexes);
    if (migratingKeys == 0) {
      return;
    }
    Write write = new Write(call, Math.max(0, grownBytes - COPIES * bytesOf(call)));
    tail.add(write);
    tailBytes += bytesOf(call);
    reservedWriteBytes += bytesOf(call);
    if (migratingKeys < keyIndexes.length) {
      fail("a script wrote to both migrating and non-migrating slots");
    } else if (destination == Databases.FIRST
        && SortPatterns.firstOption(scope, command, argv) != null) {
      fail("SORT may have read keys of non-migrating slots");
    } else if (write.growthBytes() > memory.maxGrowthBytes()) {
      fail("a write stored much more data than its arguments contain");
    } else if (tailBytes > TAIL_BYTES || COPIES * reservedWriteBytes > memory.maxBytes()) {
      fail("the slots are written faster than they are copied");
    } else {
      resizeMemory();
    }
  }

  private void resizeMemory() {
    memory.resize(COPIES * reservedWriteBytes);
  }

  int pendingWrites() {
    return tail.size();
  }

  void discardWritesAfter(int kept) {
    while (tail.size() > kept) {
      long callBytes = bytesOf(tail.removeLast().call());
      tailBytes -= callBytes;
      reservedWriteBytes -= callBytes;
      resizeMemory();
    }
  }

  /** Whether keys of this database may be among those that are exported. */
  boolean hasKeysOf(int database) {
    return database == Databases.FIRST || slots.has(Databases.anchorSlot(database));
  }

  private int migratingKeys(int database, byte[][] argv, int[] keyIndexes) {
    int count = 0;
    for (int keyIndex : keyIndexes) {
      count += isMigrating(database, argv[keyIndex]) ? 1 : 0;
    }
    return count;
  }

  private boolean isMigrating(int database, byte[] key) {
    return slots.has(Databases.owningSlot(database, key));
  }

  private static long bytesOf(Call call) {
    long bytes = 0;
    for (byte[] argument : call.argv()) {
      bytes += ARGUMENT_OVERHEAD_BYTES + argument.length;
    }
    return bytes;
  }

  void fail(String reason) {
    if (failure == null) {
      failure = reason;
      tail.clear();
      unsent = ByteString.EMPTY;
      reservedWriteBytes = 0;
      resizeMemory();
      walk.close();
      keys.close();
    }
  }

  static int checksum(ByteString content) {
    CRC32C checksum = new CRC32C();
    content.asReadOnlyByteBufferList().forEach(checksum::update);
    return (int) checksum.getValue();
  }
}
