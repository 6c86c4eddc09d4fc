package io.flotilla.statemachine.apply;

import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.proto.snapshot.MoveState;
import io.flotilla.proto.snapshot.MoveState.Phase;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.KeyEvents;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.snapshot.MoveRecords;
import io.flotilla.statemachine.snapshot.MoveRecords.Call;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A shard's half of moving slots (ARCHITECTURE §9).
 *
 * <pre>
 *   source        serves ─────────────────── FREEZE ─▶ frozen ─┬─ FINISH under an epoch ─▶ forgets the keys
 *                    └─ {@link SlotExport} ─┐                  └─ FINISH without ────────▶ serves again
 *                                           ▼
 *   destination   OPEN ─▶ arriving ── COPY … COPY ───▶ sealed ─┬─ FINISH under an epoch ─▶ serves
 *                                                              └─ FINISH without ────────▶ forgets the keys
 * </pre>
 *
 * <p>Arriving and frozen keys lie hidden in the shard's own keyspace, so snapshots and digests have
 * them, and a cut-over costs by the slots. Migrations are numbered, and a shard is in one at a
 * time: a step of an earlier one does nothing. Only FINISH ends a freeze.
 *
 * <p><b>Time.</b> Arriving keys live by the source's time until they are sealed, and all that is
 * due by then goes. The destination's own time is never touched, so a wrong clock does not spread.
 *
 * <p>One thread: the shard's loop.
 */
public final class SlotMoves {
  /** A cache evicts for what arrives, before the source lets go of it. */
  private static final int BATCHES_IN_MAXMEMORY = 64;

  private final Execution execution;
  private final WaiterService waiting;
  private ShardState state;
  private @Nullable SlotExport export;
  private boolean hearsWrites;

  SlotMoves(Execution execution, WaiterService waiting, ShardState state) {
    this.execution = execution;
    this.waiting = waiting;
    this.state = state;
  }

  /** Goes on with this state, or with other settings. */
  void renew(ShardState newState) {
    state = newState;
    if (export != null) {
      export.fail("the shard's settings have changed");
    }
    listen();
  }

  private Keyspace keyspace() {
    return state.databases().at(Databases.FIRST);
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
          throw new IllegalStateException("a step of a move that this release does not know");
    }
    listen();
  }

  private boolean mayBegin(long number) {
    return state.hasBegun()
        && number > state.moving.now().getNumber()
        && state.moving.inCutOver().isEmpty();
  }

  private void open(long number, MoveStep.Open open) {
    SlotSet slots = EntryCodec.slots(open.getSlotsList());
    if (mayBegin(number) && slots.stream().noneMatch(state.ownership::owns)) {
      end(number);
      state.moving.become(
          MoveState.newBuilder()
              .setNumber(number)
              .setPhase(Phase.PHASE_ARRIVING)
              .addAllSlots(open.getSlotsList())
              .addAllSettings(open.getSettingsList()));
      keyspace().hide(slots);
    }
  }

  private void copy(long number, MoveStep.Copy copy) {
    MoveState before = state.moving.now();
    if (!state.moving.is(number, Phase.PHASE_ARRIVING)
        || copy.getSequence() != before.getSequence() + 1
        || copy.getChecksum() != SlotExport.checksum(copy.getContent())) {
      return;
    }
    if (copy.getUnfinished()) {
      state.parcels.add(Parcels.OF_MOVE, copy.getContent(), state.machineTimeMillis);
    } else {
      takeIn(copy);
    }
    state.moving.become(
        before.toBuilder()
            .setSequence(copy.getSequence())
            .setPhase(copy.hasSealedAtMillis() ? Phase.PHASE_SEALED : Phase.PHASE_ARRIVING));
  }

  private void takeIn(MoveStep.Copy copy) {
    Keyspace keyspace = keyspace();
    keyspace.events(KeyEvents.DEAF);
    keyspace.hide(SlotSet.NONE);
    keyspace.beginWrite(0, state.index); // before all deadlines
    keyspace.usage().at(state.machineTimeMillis);
    EncodingLimits limits =
        EncodingLimits.of(
            EntryCodec.settings(state.moving.now().getSettingsList()), state.featureLevel);
    MoveRecords.read(
        ByteSource.of(state.parcels.take(Parcels.OF_MOVE).concat(copy.getContent())),
        keyspace,
        state.index,
        call -> execution.repeat(call, limits),
        state.scripts::add);
    if (copy.hasSealedAtMillis()) {
      keyspace.beginWrite(copy.getSealedAtMillis(), state.index);
      keyspace.expireAll(state.moving.slots());
    }
    keyspace.hide(state.moving.slots());
    keyspace.events(execution.observer());
  }

  private void freeze(long number, MoveStep.Freeze freeze) {
    SlotSet slots = EntryCodec.slots(freeze.getSlotsList());
    if (mayBegin(number) && slots.stream().allMatch(state.ownership::owns)) {
      end(number);
      keyspace().expireAll(slots);
      waiting.serve();
      state.moving.become(
          MoveState.newBuilder()
              .setNumber(number)
              .setPhase(Phase.PHASE_FROZEN)
              .addAllSlots(freeze.getSlotsList())
              .setFrozenAtMillis(state.machineTimeMillis));
      state.ownership.serve(slots, false);
      keyspace().hide(slots);
    }
  }

  private void finish(long number, long epoch) {
    SlotSet slots = state.moving.slots();
    boolean committed = epoch != 0;
    if (number != state.moving.now().getNumber() && !mayBegin(number)) {
      return;
    }
    if (state.moving.is(number, Phase.PHASE_FROZEN)) {
      if (committed) {
        waiting.sendAway(slots);
      } else {
        keyspace().hide(SlotSet.NONE);
        state.ownership.serve(slots, true);
      }
    } else if (committed && state.moving.is(number, Phase.PHASE_SEALED)) {
      keyspace().hide(SlotSet.NONE);
      slots
          .ranges((first, last) -> new Entry.SlotRange(first, last, epoch))
          .forEach(state.ownership::own);
      // Who watched an absent key before the slots went away must not find it unchanged.
      slots.stream().forEach(slot -> keyspace().lastDeletion(slot, state.index));
    }
    end(number);
  }

  /** Forgets what is still hidden. */
  private void end(long number) {
    keyspace().dropHidden();
    state.parcels.take(Parcels.OF_MOVE);
    state.moving.become(MoveState.newBuilder().setNumber(number));
  }

  /** Writes are heard only while slots are copied. */
  private void listen() {
    boolean wanted = export != null || state.moving.now().getPhase() == Phase.PHASE_ARRIVING;
    if (wanted != hearsWrites) {
      hearsWrites = wanted;
      execution.writeCalls(wanted ? this::called : WriteCalls.UNHEARD);
    }
  }

  private void called(long timeMillis, long diceSeed, byte[][] argv) {
    Command command = Objects.requireNonNull(execution.find(argv));
    if (Execution.coversKeys(command)) {
      flushed();
    } else if (export != null && !command.runsScript()) {
      export.called(command, new Call(timeMillis, diceSeed, argv));
    }
  }

  /**
   * Keys that are on their way must not slip between the FLUSHALL of one shard and that of the
   * other.
   */
  private void flushed() {
    if (export != null) {
      export.fail("the shard was flushed");
    }
    if (state.moving.now().getPhase() == Phase.PHASE_ARRIVING) {
      end(state.moving.now().getNumber());
    }
  }

  void evicted(byte[] key) {
    called(state.machineTimeMillis, 0, new byte[][] {Ascii.bytes("DEL"), key});
  }

  // ---------------------------------------------------------------- one replica

  /**
   * Begins to hand out slots as they are now, and all that is written to them from now on. An
   * earlier export ends.
   */
  public SlotExport beginExport(long number, SlotSet slots) {
    endExport();
    SlotExport begun = new SlotExport(number, slots, state);
    export = begun;
    listen();
    return begun;
  }

  /** Ends the export, if there is one. */
  public void endExport() {
    if (export != null) {
      export.fail("the export has ended");
      export = null;
      listen();
    }
  }

  /** The shard's part in this migration. */
  public MoveStanding standing(long number) {
    MoveState now = state.moving.now();
    if (now.getNumber() != number || now.getPhase() == Phase.PHASE_OVER) {
      return MoveStanding.getDefaultInstance();
    }
    return MoveStanding.newBuilder()
        .setTakesPart(true)
        .setSequence(now.getSequence())
        .setSealed(now.getPhase() == Phase.PHASE_SEALED)
        .setKeys(keyspace().sizeOfSlots(state.moving.slots()))
        .setBytes(bytesOf(state.moving.slots()))
        .addAllScripts(
            now.getSequence() == 0
                ? state.scripts.all().stream().map(Script::sha1).toList()
                : List.of())
        .build();
  }

  /** The number of the last migration that the shard has seen; it refuses lower numbers. */
  public long lastNumber() {
    return state.moving.now().getNumber();
  }

  /**
   * The highest epoch at which the shard has owned a slot; it regains a slot only at a higher one.
   */
  public long highestEpoch() {
    return state.ownership.highestEpoch();
  }

  /** Which slots are served. */
  public ServedSlots served() {
    return new ServedSlots(
        state.ownership.served(),
        state.moving.inCutOver(),
        state.moving.now().getPhase() == Phase.PHASE_SEALED);
  }

  /** The memory that these slots take here. */
  public long bytesOf(SlotSet slots) {
    return keyspace().bytesOfSlots(slots);
  }

  /** The same of one slot. */
  public long bytesOf(int slot) {
    return keyspace().bytesOfSlot(slot);
  }

  /** The first of these slots that take at most so many bytes together, or else the first alone. */
  public SlotSet batchOf(SlotSet slots, long wishedBytes) {
    long limit = keyspace().usage().settings().maxBytes();
    long mostBytes = limit == 0 ? wishedBytes : Math.min(wishedBytes, limit / BATCHES_IN_MAXMEMORY);
    long bytes = 0;
    for (int slot : slots.stream().toArray()) {
      bytes += keyspace().bytesOfSlot(slot);
      if (bytes > mostBytes && slot != slots.first()) {
        return slots.where(each -> each < slot);
      }
    }
    return slots;
  }
}
