package io.flotilla.node.migration;

import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.metadata.BeginMigration;
import io.flotilla.proto.metadata.DecideMigration;
import io.flotilla.proto.metadata.EndMigration;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Migration;
import io.flotilla.proto.metadata.MigrationPhase;
import io.flotilla.proto.metadata.MoveSlots;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.StopOperation;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.statemachine.apply.SlotExport;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.metadata.SlotRanges;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Migrates one shard's slots to other shards, batch by batch, while this node leads it.
 *
 * <pre>
 *   metadata      BEGIN                              COMMIT                    END
 *   source                            FREEZE                           FINISH
 *   destination          OPEN COPY …          COPY            FINISH
 *                                     └────── commands wait ───────┘
 * </pre>
 *
 * <p>It needs no persistent state. An undecided batch that it finds is aborted, because the export
 * was lost with the leader that started it; a decided one is completed. Every step is idempotent
 * and the decision is a compare-and-set, so a deposed leader that keeps running does no harm.
 *
 * <p>Runs on one thread, which may block.
 */
final class SlotMover {
  private static final Logger log = LoggerFactory.getLogger(SlotMover.class);

  /**
   * Maximum batch size, which both shards store at the same time, unless a single slot is larger.
   */
  static final long BATCH_BYTES = 32 << 20;

  /** Maximum number of slots blocked during a cut-over. */
  private static final int BATCH_SLOTS = 1024;

  /**
   * Size of a batch that is copied within tens of milliseconds. It may be frozen first and needs no
   * memory check.
   */
  private static final long SMALL_BATCH_BYTES = 1 << 20;

  /** Encoded and applied within a few milliseconds, during which each shard is blocked. */
  private static final int STEP_BYTES = 512 * 1024;

  /**
   * After this many consecutive batches whose writes could not be forwarded, small batches are
   * frozen first.
   */
  private static final int LIVE_ATTEMPTS = 2;

  /** After this many steps that did not shrink the write backlog, only a freeze will. */
  private static final int MAX_STEPS_WITHOUT_PROGRESS = 8;

  /** Timeout of a step while commands are waiting; shorter than the time they can stay parked. */
  private static final Duration CUT_OVER_STEP_TIMEOUT = Duration.ofSeconds(1);

  private static final Duration STEP_TIMEOUT = Duration.ofSeconds(5);

  /**
   * Delay after a failure: about one election, and enough for a client's FLUSHALL to reach all
   * nodes.
   */
  private static final Duration FAILURE_BACKOFF = Duration.ofSeconds(1);

  private static final Duration RETRY_DELAY = Duration.ofMillis(50);

  private static final int OPEN_RETRIES = 100;
  private static final Duration OPEN_RETRY_DELAY = Duration.ofMillis(5);

  /** The last stage that a batch has completed. */
  enum Point {
    BEGUN,
    OPENED,
    COPIED,
    FROZEN,
    SEALED,
    DECIDED,
    TOLD_ONE,
    TOLD_BOTH
  }

  private final String shardId;
  private final MigrationRpc rpc;
  private final MoveSource source;
  private int brokenExports;
  private long uncheckedBytes;

  SlotMover(String shardId, MigrationRpc rpc, MoveSource source) {
    this.shardId = shardId;
    this.rpc = rpc;
    this.source = source;
  }

  /** Performs the next action; returns false if there is none. */
  boolean advance() {
    if (!source.isLeading()) {
      return false;
    }
    try {
      Optional<Migration> leftover = ownBatch();
      if (leftover.isPresent()) {
        abort(leftover.get(), "the source shard's leader has changed");
        return true;
      }
      return moveNext(rpc.metadata());
    } catch (MoveException | MetadataUnavailableException e) {
      log.debug("slot migration step failed, retrying", e);
      source.sleep(RETRY_DELAY);
      return true;
    }
  }

  private Optional<Migration> ownBatch() {
    return rpc.metadata().getMigrationsList().stream()
        .filter(each -> each.getFromShard().equals(shardId))
        .findAny();
  }

  private Shard shard(String id) {
    return SlotOperations.shard(rpc.metadata(), id);
  }

  private boolean moveNext(MetadataState state) {
    SlotSet owned = SlotRanges.ownedBy(shard(shardId), state);
    for (Operation operation : SlotOperations.running(state).toList()) {
      String to = operation.getMoveSlots().getToShard();
      SlotSet slots =
          SlotSet.of(
              SlotOperations.slotsOf(operation).stream().filter(owned::has).limit(BATCH_SLOTS));
      if (!to.equals(shardId) && !slots.isEmpty() && isFree(state, to) && isFree(state, shardId)) {
        moveBatch(slots, operation);
        return true;
      }
    }
    brokenExports = 0;
    return false;
  }

  private static boolean isFree(MetadataState state, String shard) {
    return state.getMigrationsList().stream()
        .noneMatch(each -> each.getFromShard().equals(shard) || each.getToShard().equals(shard));
  }

  private void moveBatch(SlotSet candidates, Operation operation) {
    MoveSlots request = operation.getMoveSlots();
    boolean smallBatches = request.getFreezeFirst() || brokenExports >= LIVE_ATTEMPTS;
    SlotSet slots =
        source.read(
            moves -> moves.batchOf(candidates, smallBatches ? SMALL_BATCH_BYTES : BATCH_BYTES));
    if (!slots.isEmpty()) {
      movePartThatFits(operation, slots, smallBatches);
    }
  }

  /** Halves a batch until it fits. If not even one slot does, fails the operation. */
  private void movePartThatFits(Operation operation, SlotSet slots, boolean smallBatches) {
    long bytes = source.read(moves -> moves.bytesOf(slots));
    String failure = capacityFailure(operation, slots, bytes);
    if (failure == null) {
      begin(operation, slots, smallBatches && bytes <= SMALL_BATCH_BYTES);
    } else if (slots.size() > 1) {
      movePartThatFits(operation, SlotSet.of(slots.stream().limit(slots.size() / 2)), smallBatches);
    } else {
      rpc.change(
          MetadataEntry.newBuilder()
              .setStopOperation(
                  StopOperation.newBuilder()
                      .setNumber(operation.getNumber())
                      .setNowMillis(source.nowMillis())
                      .setFailure(failure))
              .build());
    }
  }

  /** Returns why the destination cannot take the slots, or null if it can. */
  private @Nullable String capacityFailure(Operation operation, SlotSet slots, long bytes) {
    uncheckedBytes += bytes;
    if (uncheckedBytes > SMALL_BATCH_BYTES) {
      try {
        new CapacityCheck(rpc, shard(operation.getMoveSlots().getToShard()), slots).checkBatch();
        uncheckedBytes = 0;
      } catch (MoveException e) {
        return String.valueOf(e.getMessage());
      }
    }
    return null;
  }

  private void begin(Operation operation, SlotSet slots, boolean isSmall) {
    MoveSlots request = operation.getMoveSlots();
    String id = UUID.randomUUID().toString();
    rpc.change(
        MetadataEntry.newBuilder()
            .setBeginMigration(
                BeginMigration.newBuilder()
                    .setId(id)
                    .setOperation(operation.getNumber())
                    .addAllSlots(SlotRanges.of(slots))
                    .setFromShard(shardId)
                    .setToShard(request.getToShard()))
            .build());
    Optional<Migration> batch = ownBatch().filter(each -> each.getId().equals(id));
    if (batch.isPresent()) {
      attempt(batch.get(), request.getFreezeFirst() || isSmall);
    }
  }

  private void attempt(Migration batch, boolean freezeFirst) {
    String reason;
    try {
      reached(Point.BEGUN, batch);
      move(batch, freezeFirst);
      brokenExports = freezeFirst ? brokenExports : 0;
      return;
    } catch (SlotExport.ExportFailedException e) {
      reason =
          e.getMessage()
              + (++brokenExports > LIVE_ATTEMPTS
                  ? "; 'slots move --freeze-first' would pause the writes instead"
                  : "");
    } catch (MoveException | MetadataUnavailableException e) {
      reason = String.valueOf(e.getMessage());
    } finally {
      source.read(moves -> {
        moves.endExport();
        return true;
      });
    }
    log.info(
        "cannot migrate a batch of slots, aborting the batch: slots={} cause={}",
        SlotRanges.slots(batch.getSlotsList()),
        reason);
    abort(batch, reason);
    source.sleep(FAILURE_BACKOFF);
  }

  private void move(Migration batch, boolean freezeFirst) {
    SlotSet slots = SlotRanges.slots(batch.getSlotsList());
    SlotExport live = source.read(moves -> moves.beginExport(batch.getNumber(), slots));
    List<String> scripts = open(batch, source.read(moves -> live.openStep())).getScriptsList();
    reached(Point.OPENED, batch);
    if (!freezeFirst) {
      catchUp(batch, source.read(moves -> live.without(scripts)));
    }
    source.cutOver(() -> {
      rpc.change(
          MetadataGroup
              .BARRIER); // frozen slots stay frozen until the metadata group responds, so check it
      // first
      if (!freezeFirst) {
        catchUp(batch, live);
      }
      MoveStanding frozen = freeze(batch, slots);
      complete(
          batch,
          freezeFirst
              ? source.read(moves -> moves.beginExport(batch.getNumber(), slots).without(scripts))
              : live,
          recordsDependencies() ? frozen.getIndex() : 0,
          copy ->
              copy.getKeys() == frozen.getKeys()
                  && (freezeFirst || copy.getBytes() == frozen.getBytes()));
    });
  }

  /** The destination refuses while a transaction has locked database 0, even to list its keys. */
  private MoveStanding open(Migration batch, MoveStep step) {
    int retries = rpc.metadata().getFeatureLevel() >= FeatureLevel.UNNAMED_KEYS ? OPEN_RETRIES : 0;
    for (int i = 0; i < retries; i++) {
      checkUndecided(batch);
      MoveStanding destination = rpc.step(shard(batch.getToShard()), step, STEP_TIMEOUT);
      if (destination.getTakesPart()) {
        return destination;
      }
      source.sleep(OPEN_RETRY_DELAY);
    }
    return send(batch, step, STEP_TIMEOUT);
  }

  /**
   * Copies while clients write, until little is left. As long as writes do not pile up, it yields
   * half of the time to clients.
   */
  private void catchUp(Migration batch, SlotExport export) {
    long minBacklogBytes = Long.MAX_VALUE;
    for (int stepsWithoutProgress = 0; stepsWithoutProgress < MAX_STEPS_WITHOUT_PROGRESS; ) {
      SlotExport.Backlog before = source.read(moves -> export.backlog());
      if (!before.hasKeys() && before.writesBytes() < STEP_BYTES) {
        break;
      }
      long startMillis = source.nowMillis();
      send(batch, source.read(moves -> export.next(STEP_BYTES)), STEP_TIMEOUT);
      if (!before.hasKeys()) {
        stepsWithoutProgress =
            before.writesBytes() < minBacklogBytes ? 0 : stepsWithoutProgress + 1;
        minBacklogBytes = Math.min(minBacklogBytes, before.writesBytes());
      } else if (before.writesBytes() < before.maxWritesBytes() / 8) {
        source.sleep(
            Duration.ofMillis(
                Math.clamp(source.nowMillis() - startMillis, 0, RETRY_DELAY.toMillis())));
      }
    }
    reached(Point.COPIED, batch);
  }

  private MoveStanding freeze(Migration batch, SlotSet slots) {
    checkUndecided(batch);
    MoveStanding frozen =
        rpc.step(
            shard(shardId),
            MoveStep.newBuilder()
                .setNumber(batch.getNumber())
                .setFreeze(MoveStep.Freeze.newBuilder().addAllSlots(EntryCodec.ranges(slots)))
                .build(),
            CUT_OVER_STEP_TIMEOUT);
    if (!frozen.getTakesPart()) {
      throw new MoveException(
          "refused", "the source shard has not paused writes to the migrating slots");
    }
    reached(Point.FROZEN, batch);
    return frozen;
  }

  private void complete(
      Migration batch, SlotExport export, long freezeIndex, Predicate<MoveStanding> isComplete) {
    MoveStanding copy;
    do {
      copy = send(batch, source.read(moves -> export.next(STEP_BYTES)), CUT_OVER_STEP_TIMEOUT);
    } while (!copy.getSealed());
    if (!isComplete.test(copy)) {
      log.warn(
          "the target shard's copy of migrating slots differs from the source, aborting the"
              + " batch; the source keeps the data: slots={}",
          SlotRanges.slots(batch.getSlotsList()));
      throw new SlotExport.ExportFailedException("the copied slots differ from the source");
    }
    reached(Point.SEALED, batch);
    decide(
        batch,
        DecideMigration.newBuilder()
            .setCommit(true)
            .setFreezeIndex(freezeIndex)
            .setKeys(copy.getKeys())
            .setBytes(copy.getBytes()));
  }

  private MoveStanding send(Migration batch, MoveStep step, Duration timeout) {
    checkUndecided(batch);
    MoveStanding destination = rpc.step(shard(batch.getToShard()), step, timeout);
    if (!destination.getTakesPart() || destination.getSequence() != step.getCopy().getSequence()) {
      throw new MoveException(
          "refused", "the destination shard was flushed or has not started this migration batch");
    }
    return destination;
  }

  private void checkUndecided(Migration batch) {
    if (!source.isLeading()
        || !ownBatch().equals(Optional.of(batch))
        || batch.getPhase() != MigrationPhase.MIGRATION_PHASE_COPY) {
      throw new MoveException(
          "overtaken", "the migration batch was aborted or the source shard's leader has changed");
    }
  }

  /** Aborts a batch unless it is committed, and finishes it either way. */
  private void abort(Migration batch, String reason) {
    decide(batch, DecideMigration.newBuilder().setWhyAborted(reason));
  }

  private void decide(Migration batch, DecideMigration.Builder decision) {
    rpc.change(
        MetadataEntry.newBuilder()
            .setDecideMigration(decision.setId(batch.getId()).setNowMillis(source.nowMillis()))
            .build());
    ownBatch()
        .filter(now ->
            now.getId().equals(batch.getId())
                && now.getPhase() != MigrationPhase.MIGRATION_PHASE_COPY)
        .ifPresent(this::finish);
  }

  /** Notifies the shard that will serve the slots first. */
  private void finish(Migration decided) {
    reached(Point.DECIDED, decided);
    boolean committed = decided.getPhase() == MigrationPhase.MIGRATION_PHASE_COMMITTED;
    MoveStep step = finishStep(decided);
    String first = committed ? decided.getToShard() : shardId;
    String second = committed ? shardId : decided.getToShard();
    MoveStanding told =
        rpc.step(
            shard(first), after(step, second, decided.getFreezeIndex()), CUT_OVER_STEP_TIMEOUT);
    reached(Point.TOLD_ONE, decided);
    rpc.step(
        shard(second), after(step, first, committed ? told.getIndex() : 0), CUT_OVER_STEP_TIMEOUT);
    reached(Point.TOLD_BOTH, decided);
    rpc.change(
        MetadataEntry.newBuilder()
            .setEndMigration(EndMigration.newBuilder().setId(decided.getId()))
            .build());
  }

  /** Makes a FINISH depend on an entry of the other shard, unless the index is 0. */
  private MoveStep after(MoveStep finish, String otherShard, long index) {
    MoveStep.Builder step = finish.toBuilder();
    if (index != 0 && recordsDependencies()) {
      step.getFinishBuilder()
          .addAllAfter(Dependencies.on(new ShardId(otherShard), index).toProto());
    }
    return step.build();
  }

  private boolean recordsDependencies() {
    return rpc.metadata().getFeatureLevel() >= FeatureLevel.ARCHIVE;
  }

  /** Returns the final step for both shards. */
  static MoveStep finishStep(Migration batch) {
    long epoch =
        batch.getPhase() == MigrationPhase.MIGRATION_PHASE_COMMITTED ? batch.getEpoch() : 0;
    return MoveStep.newBuilder()
        .setNumber(batch.getNumber())
        .setFinish(MoveStep.Finish.newBuilder().setEpoch(epoch))
        .build();
  }

  /** Logs the stage; also where {@code bin/chaos} injects its fail points. */
  private void reached(Point point, Migration batch) {
    log.debug("migration {}: {}", batch.getNumber(), point);
  }
}
