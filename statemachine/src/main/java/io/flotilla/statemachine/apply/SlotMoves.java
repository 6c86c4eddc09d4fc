package io.flotilla.statemachine.apply;

import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.proto.snapshot.MoveState;
import io.flotilla.proto.snapshot.MoveState.Phase;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.HeapBound;
import io.flotilla.statemachine.keyspace.KeyspaceEventListener;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.ClusterSettings;
import io.flotilla.statemachine.settings.MigrationFence;
import io.flotilla.statemachine.snapshot.ChunkQueue;
import io.flotilla.statemachine.snapshot.MoveRecords;
import io.flotilla.statemachine.snapshot.MoveRecords.Call;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A shard's side of slot migration (docs/internals/cluster.md#slot-migration).
 *
 * <pre>
 *   source        serves ─────────────────── FREEZE ─▶ frozen ─┬─ FINISH with an epoch ─▶ drops the keys
 *                    └─ {@link SlotExport} ─┐                  └─ FINISH without ───────▶ serves again
 *                                           ▼
 *   destination   OPEN ─▶ arriving ── COPY … COPY ───▶ sealed ─┬─ FINISH with an epoch ─▶ serves
 *                                                              └─ FINISH without ───────▶ drops the keys
 * </pre>
 *
 * <p>Arriving and frozen keys are hidden in the shard's own keyspace, so snapshots and digests
 * include them and the cost of a cutover depends only on the number of slots. Migrations are
 * numbered, and a shard takes part in one at a time; steps of an earlier migration are ignored.
 * FREEZE does nothing while a transaction holds locks in its slots. Only FINISH ends a freeze. A
 * database other than 0 moves whole, with its anchor slot.
 *
 * <p><b>Time.</b> Arriving keys follow the source's clock until they are sealed, at which point all
 * keys that have expired by that clock are deleted. The destination's clock is never changed, so a
 * wrong clock does not spread.
 *
 * <p>Confined to the shard loop.
 */
public final class SlotMoves {
  /** Limits a batch, which two shards store at the same time, to a fraction of maxmemory. */
  public static final int BATCHES_IN_MAXMEMORY = 64;

  private final CommandExecutor executor;
  private final BlockingService blocking;
  private ShardState state;
  private @Nullable SlotExport export;
  private boolean listeningForWrites;
  private Supplier<ChunkQueue> exportQueues = ChunkQueue.InMemory::new;
  private SlotExport.Memory exportMemory = new SlotExport.Memory() {};
  private long awaitedBytes;

  SlotMoves(CommandExecutor executor, BlockingService blocking, ShardState state) {
    this.executor = executor;
    this.blocking = blocking;
    this.state = state;
  }

  /** Switches to this state. Also called when the settings change. */
  void rebind(ShardState newState) {
    awaitedBytes = newState.equals(state) ? awaitedBytes : 0;
    state = newState;
    if (export != null) {
      export.fail("the shard's settings have changed");
    }
    updateListener();
  }

  private Databases databases() {
    return state.databases();
  }

  // ---------------------------------------------------------------- the log

  void apply(MoveStep step) {
    long number = step.getNumber();
    switch (step.getStepCase()) {
      case OPEN -> open(number, step.getOpen());
      case COPY -> copy(number, step.getCopy());
      case FREEZE -> freeze(number, step.getFreeze());
      case FINISH -> finish(number, step.getFinish().getEpoch());
      case STEP_NOT_SET ->
          throw new IllegalStateException("slot migration step is not supported by this version");
    }
    updateListener();
  }

  private boolean mayBegin(long number) {
    return state.isInitialized()
        && number > state.moving.current().getNumber()
        && state.moving.inCutOver().isEmpty();
  }

  private void open(long number, MoveStep.Open open) {
    SlotSet slots = EntryCodec.slots(open.getSlotsList());
    // A new shard must not receive slots before it has the fence that protects them.
    boolean sameFence =
        MigrationFence.in(EntryCodec.settings(open.getSettingsList()))
            .equals(MigrationFence.in(state.settings.values()));
    // A flush that the source has already committed would remove the keys written since.
    boolean mayBeFlushed =
        state.featureLevel >= FeatureLevel.UNNAMED_KEYS
            && state.transactions.isLockedWhole(Databases.FIRST);
    if (mayBegin(number)
        && sameFence
        && !mayBeFlushed
        && slots.stream().noneMatch(state.ownership::owns)) {
      end(number);
      state.moving.set(
          MoveState.newBuilder()
              .setNumber(number)
              .setPhase(Phase.PHASE_ARRIVING)
              .addAllSlots(open.getSlotsList())
              .addAllSettings(open.getSettingsList()));
      databases().hide(slots);
    }
  }

  private void copy(long number, MoveStep.Copy copy) {
    MoveState before = state.moving.current();
    if (!state.moving.is(number, Phase.PHASE_ARRIVING)
        || copy.getSequence() != before.getSequence() + 1
        || copy.getChecksum() != SlotExport.checksum(copy.getContent())) {
      return;
    }
    if (copy.getUnfinished()) {
      state.chunkedCommands.add(
          ChunkedCommands.MIGRATION_ID, copy.getContent(), state.replicatedTimeMillis);
    } else {
      importRecords(copy);
    }
    state.moving.set(
        before.toBuilder()
            .setSequence(copy.getSequence())
            .setPhase(copy.hasSealedAtMillis() ? Phase.PHASE_SEALED : Phase.PHASE_ARRIVING));
  }

  private void importRecords(MoveStep.Copy copy) {
    Databases databases = databases();
    databases.events(KeyspaceEventListener.NO_OP);
    executor.changes().listen(false);
    databases.hide(SlotSet.NONE);
    databases.beginWrite(0, state.version()); // before all expiration times
    databases.accessStats().setTime(state.replicatedTimeMillis);
    EncodingLimits limits =
        ClusterSettings.encodingLimits(
            EntryCodec.settings(state.moving.current().getSettingsList()), state.featureLevel);
    long moreAwaitedBytes =
        MoveRecords.read(
            ByteSource.of(
                state.chunkedCommands.take(ChunkedCommands.MIGRATION_ID).concat(copy.getContent())),
            databases,
            state.version(),
            call -> executor.replayMigratedWrite(call, limits),
            state.scripts::add);
    awaitedBytes = Math.max(0, awaitedBytes + moreAwaitedBytes);
    if (copy.hasSealedAtMillis()) {
      databases.beginWrite(copy.getSealedAtMillis(), state.version());
      databases.expireAll(state.moving.slots());
    }
    databases.hide(state.moving.slots());
    databases.events(executor.observer());
    executor.changes().listen(true);
  }

  private void freeze(long number, MoveStep.Freeze freeze) {
    SlotSet slots = EntryCodec.slots(freeze.getSlotsList());
    if (mayBegin(number)
        && slots.stream().allMatch(state.ownership::owns)
        && !executor.locks().blocks(LockFootprint.of(slots))) {
      end(number);
      databases().expireAll(slots);
      blocking.serve();
      state.moving.set(
          MoveState.newBuilder()
              .setNumber(number)
              .setPhase(Phase.PHASE_FROZEN)
              .addAllSlots(freeze.getSlotsList())
              .setFrozenAtMillis(state.replicatedTimeMillis));
      state.ownership.setServed(slots, false);
      executor.changes().frozen(number, slots);
      databases().hide(slots);
    }
  }

  private void finish(long number, long epoch) {
    SlotSet slots = state.moving.slots();
    boolean committed = epoch != 0;
    if (number != state.moving.current().getNumber() && !mayBegin(number)) {
      return;
    }
    if (state.moving.is(number, Phase.PHASE_FROZEN)) {
      if (committed) {
        blocking.redirect(slots);
      } else {
        databases().hide(SlotSet.NONE);
        state.ownership.setServed(slots, true);
      }
    } else if (committed && state.moving.is(number, Phase.PHASE_SEALED)) {
      databases().hide(SlotSet.NONE);
      slots
          .ranges((first, last) -> new LogEntry.SlotRange(first, last, epoch))
          .forEach(state.ownership::own);
      databases().arrived(slots, state.version());
      executor.changes().arrived(number, slots);
    }
    end(number);
  }

  /** Repeats the change record of a freeze, for a Redis replica that starts at this entry. */
  void recordFreeze() {
    if (state.moving.current().getPhase() == Phase.PHASE_FROZEN) {
      executor.changes().frozen(state.moving.current().getNumber(), state.moving.slots());
    }
  }

  /** Ends the migration and drops any keys that are still hidden. */
  private void end(long number) {
    databases().dropHidden();
    awaitedBytes = 0;
    state.chunkedCommands.take(ChunkedCommands.MIGRATION_ID);
    state.moving.set(MoveState.newBuilder().setNumber(number));
  }

  /** Listens for writes only while slots are being copied. */
  private void updateListener() {
    boolean wanted = export != null || state.moving.current().getPhase() == Phase.PHASE_ARRIVING;
    if (wanted != listeningForWrites) {
      listeningForWrites = wanted;
      executor.writeCallListener(wanted ? this::called : WriteCallListener.NONE);
    }
  }

  private void called(
      long timeMillis, long randomSeed, byte[][] argv, Reply reply, long grownBytes) {
    called(executor.scope(), timeMillis, randomSeed, argv, reply, grownBytes);
  }

  private void called(
      Scope scope, long timeMillis, long randomSeed, byte[][] argv, Reply reply, long grownBytes) {
    Command command = executor.findInternal(argv);
    if (scope.database() != Databases.FIRST && command.coverage() == Coverage.DATABASE) {
      if (export != null && export.hasKeysOf(scope.database())) {
        export.fail("a migrating database was flushed");
      }
    } else if (command.coverage().hasUnnamedKeys()) {
      flushed();
    } else if (export != null && !command.runsScript()) {
      export.called(
          command,
          scope,
          new Call(scope.database(), timeMillis, randomSeed, argv),
          reply,
          grownBytes);
    }
  }

  /**
   * Aborts the migration, so that keys in transit cannot escape between the FLUSHALL on one shard
   * and on the other.
   */
  private void flushed() {
    if (export != null) {
      export.fail("the shard was flushed");
    }
    if (state.moving.current().getPhase() == Phase.PHASE_ARRIVING) {
      end(state.moving.current().getNumber());
    }
  }

  void evicted(int database, byte[] key) {
    calledNow(database, Ascii.bytes("DEL"), key);
  }

  /**
   * Makes the destination expire a key and its fields as of now, because the key's next write has
   * an earlier time. RENAMENX to the same name looks up a key of any type, and changes nothing.
   */
  void expireAtDestination(DatabaseKey key) {
    calledNow(key.database(), Ascii.bytes("RENAMENX"), key.key(), key.key());
  }

  private void calledNow(int database, byte[]... argv) {
    called(
        new Scope(database, Scope.Mode.PLAIN), state.replicatedTimeMillis, 0, argv, Reply.ONE, 0);
  }

  // ---------------------------------------------------------------- local to one replica

  /**
   * Starts exporting the current contents of these slots and all later writes to them. Ends any
   * earlier export.
   */
  public SlotExport beginExport(long number, SlotSet slots) {
    endExport();
    SlotExport started = new SlotExport(number, slots, state, exportQueues, exportMemory);
    export = started;
    updateListener();
    return started;
  }

  /** Sets the factory of the queues in which later exports buffer keys. */
  void setExportQueues(Supplier<ChunkQueue> queues) {
    exportQueues = queues;
  }

  /** The bytes of arriving strings that count as data, but take no memory until they arrive. */
  public long awaitedBytes() {
    return awaitedBytes;
  }

  /** Sets the account of the writes that later exports buffer. */
  public void setExportMemory(SlotExport.Memory memory) {
    exportMemory = memory;
  }

  /** The number of writes that the export has yet to send. */
  int pendingWrites() {
    return export == null ? 0 : export.pendingWrites();
  }

  /** Keeps only the first of those, because the others have been undone. */
  void discardWritesAfter(int kept) {
    if (export != null) {
      export.discardWritesAfter(kept);
    }
  }

  /** Whether an export is in progress, so that a write may have to copy keys first. */
  public boolean isExporting() {
    return export != null;
  }

  /** Ends the export, if there is one. */
  public void endExport() {
    if (export != null) {
      export.fail("the export has ended");
      export = null;
      updateListener();
    }
  }

  /** Returns the shard's status in this migration. */
  public MoveStanding status(long number) {
    MoveState now = state.moving.current();
    MoveStanding.Builder status = MoveStanding.newBuilder().setIndex(state.index);
    if (now.getNumber() != number || now.getPhase() == Phase.PHASE_OVER) {
      return status.build();
    }
    return status
        .setTakesPart(true)
        .setSequence(now.getSequence())
        .setSealed(now.getPhase() == Phase.PHASE_SEALED)
        .setKeys(databases().sizeOfSlots(state.moving.slots()))
        .setBytes(bytesOf(state.moving.slots()))
        .addAllScripts(
            now.getSequence() == 0
                ? state.scripts.all().stream().map(Script::sha1).toList()
                : List.of())
        .build();
  }

  /** The number of the last migration that the shard has seen; it rejects lower numbers. */
  public long lastNumber() {
    return state.moving.current().getNumber();
  }

  /**
   * The highest epoch at which the shard has owned a slot; it regains a slot only at a higher one.
   */
  public long highestEpoch() {
    return state.ownership.highestEpoch();
  }

  /** Returns the slots that are served. */
  public ServedSlots served() {
    return new ServedSlots(
        state.ownership.served(),
        state.moving.inCutOver(),
        state.moving.current().getPhase() == Phase.PHASE_SEALED);
  }

  /** The slots whose keys are stored here but not served, because they are arriving or frozen. */
  public SlotSet hiddenSlots() {
    return state.moving.slots();
  }

  /** The memory that these slots use on this shard. */
  public long bytesOf(SlotSet slots) {
    return databases().bytesOfSlots(slots);
  }

  /** See {@link Databases#heapBoundOfSlots}. */
  public HeapBound heapBoundOf(int... slots) {
    return databases().heapBoundOfSlots(slots);
  }

  /** See {@link Databases#largestMutableStringBytes(SlotSet)}. */
  public long largestMutableStringBytes(SlotSet slots) {
    return databases().largestMutableStringBytes(slots);
  }

  /** See {@link Databases#largestHiddenStringBytes}. */
  public long largestHiddenStringBytes() {
    return databases().largestHiddenStringBytes();
  }

  /** The memory that this slot uses on this shard, with the database whose anchor it is. */
  public long bytesOf(int slot) {
    return databases().bytesOfSlot(slot);
  }

  /**
   * Returns the longest prefix of these slots that fits in this many bytes, but at least the first
   * slot.
   */
  public SlotSet batchOf(SlotSet slots, long requestedBytes) {
    long limit = databases().accessStats().settings().maxBytes();
    long maxBytes =
        limit == 0 ? requestedBytes : Math.min(requestedBytes, limit / BATCHES_IN_MAXMEMORY);
    long bytes = 0;
    for (int slot : slots.stream().toArray()) {
      bytes += databases().bytesOfSlot(slot);
      if (bytes > maxBytes && slot != slots.first()) {
        return slots.where(each -> each < slot);
      }
    }
    return slots;
  }
}
