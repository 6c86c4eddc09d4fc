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
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.metadata.SlotRanges;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives one shard's slots away, batch by batch, while this node leads it.
 *
 * <pre>
 *   metadata      BEGIN                              COMMIT                    END
 *   source                            FREEZE                           FINISH
 *   destination          OPEN COPY …          COPY            FINISH
 *                                     └────── commands wait ───────┘
 * </pre>
 *
 * <p>It need remember nothing. A batch that it finds undecided it gives up, since the export has
 * died with whoever began it; a decided one it brings to its end. Each step may be said twice, and
 * the decision is a compare-and-set, so a deposed leader that goes on does no harm.
 *
 * <p>One thread, which may block.
 */
final class SlotMover {
  private static final Logger log = LoggerFactory.getLogger(SlotMover.class);

  /** What both shards hold of a batch at the same time, unless one slot is larger. */
  static final long BATCH_BYTES = 32 << 20;

  /** So many slots wait during a cut-over, at most. */
  private static final int BATCH_SLOTS = 1024;

  /**
   * A batch that is copied within some ten milliseconds: it may be frozen first, and needs no look
   * at the memory.
   */
  private static final long LITTLE_BYTES = 1 << 20;

  /** Encoded and applied in a few milliseconds, for which each shard stands still. */
  private static final int STEP_BYTES = 512 * 1024;

  /**
   * After so many batches in a row whose writes could not be followed, little ones are frozen
   * first.
   */
  private static final int LIVE_ATTEMPTS = 2;

  /** After so many steps that have not shortened the writes behind, only a freeze will. */
  private static final int STEPS_WITHOUT_GAIN = 8;

  /** For a step while commands wait: they are parked for longer. */
  private static final Duration HASTE = Duration.ofSeconds(1);

  private static final Duration PATIENCE = Duration.ofSeconds(5);

  /** After a failure: about an election, and enough for a client's FLUSHALL to reach all nodes. */
  private static final Duration SETBACK = Duration.ofSeconds(1);

  private static final Duration AGAIN = Duration.ofMillis(50);

  /** What a batch has behind it. */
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
  private final MoveLinks links;
  private final MoveSource source;
  private int brokenExports;
  private long unweighedBytes;

  SlotMover(String shardId, MoveLinks links, MoveSource source) {
    this.shardId = shardId;
    this.links = links;
    this.source = source;
  }

  /** Does what is next; false if nothing is. */
  boolean advance() {
    if (!source.isLeading()) {
      return false;
    }
    try {
      Optional<Migration> left = ownBatch();
      if (left.isPresent()) {
        giveUp(left.get(), "its leader has changed");
        return true;
      }
      return moveNext(links.metadata());
    } catch (MoveException | MetadataUnavailableException e) {
      log.debug("a step of moving slots will be made again", e);
      source.rest(AGAIN);
      return true;
    }
  }

  private Optional<Migration> ownBatch() {
    return links.metadata().getMigrationsList().stream()
        .filter(each -> each.getFromShard().equals(shardId))
        .findAny();
  }

  private Shard shard(String id) {
    return SlotOperations.shard(links.metadata(), id);
  }

  private boolean moveNext(MetadataState state) {
    SlotSet owned = SlotRanges.ownedBy(shard(shardId), state);
    for (Operation operation : SlotOperations.running(state).toList()) {
      String to = operation.getMoveSlots().getToShard();
      SlotSet slots =
          SlotSet.of(
              SlotOperations.slotsOf(operation).stream().filter(owned::has).limit(BATCH_SLOTS));
      if (!to.equals(shardId) && !slots.isEmpty() && isFree(state, to) && isFree(state, shardId)) {
        moveSomeOf(slots, operation);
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

  private void moveSomeOf(SlotSet candidates, Operation operation) {
    MoveSlots asked = operation.getMoveSlots();
    boolean careful = asked.getFreezeFirst() || brokenExports >= LIVE_ATTEMPTS;
    SlotSet slots =
        source.look(moves -> moves.batchOf(candidates, careful ? LITTLE_BYTES : BATCH_BYTES));
    long bytes = source.look(moves -> moves.bytesOf(slots));
    if (!hasRoom(operation, slots, bytes)) {
      return;
    }
    String id = UUID.randomUUID().toString();
    links.change(
        MetadataEntry.newBuilder()
            .setBeginMigration(
                BeginMigration.newBuilder()
                    .setId(id)
                    .setOperation(operation.getNumber())
                    .addAllSlots(SlotRanges.of(slots))
                    .setFromShard(shardId)
                    .setToShard(asked.getToShard()))
            .build());
    Optional<Migration> batch = ownBatch().filter(each -> each.getId().equals(id));
    if (batch.isPresent()) {
      attempt(batch.get(), asked.getFreezeFirst() || (careful && bytes <= LITTLE_BYTES));
    }
  }

  private boolean hasRoom(Operation operation, SlotSet slots, long bytes) {
    unweighedBytes += bytes;
    if (unweighedBytes <= LITTLE_BYTES) {
      return true;
    }
    try {
      Room.check(links, shard(operation.getMoveSlots().getToShard()), slots, bytes);
      unweighedBytes = 0;
      return true;
    } catch (MoveException e) {
      links.change(
          MetadataEntry.newBuilder()
              .setStopOperation(
                  StopOperation.newBuilder()
                      .setNumber(operation.getNumber())
                      .setNowMillis(source.nowMillis())
                      .setFailure(String.valueOf(e.getMessage())))
              .build());
      return false;
    }
  }

  private void attempt(Migration batch, boolean freezeFirst) {
    String why;
    try {
      reached(Point.BEGUN, batch);
      move(batch, freezeFirst);
      brokenExports = freezeFirst ? brokenExports : 0;
      return;
    } catch (SlotExport.Broken e) {
      why =
          e.getMessage()
              + (++brokenExports > LIVE_ATTEMPTS
                  ? "; 'slots move --freeze-first' would hold the writes back"
                  : "");
    } catch (MoveException | MetadataUnavailableException e) {
      why = String.valueOf(e.getMessage());
    } finally {
      source.look(moves -> {
        moves.endExport();
        return true;
      });
    }
    log.info("slots {}: {}", SlotRanges.slots(batch.getSlotsList()), why);
    giveUp(batch, why);
    source.rest(SETBACK);
  }

  private void move(Migration batch, boolean freezeFirst) {
    SlotSet slots = SlotRanges.slots(batch.getSlotsList());
    SlotExport live = source.look(moves -> moves.beginExport(batch.getNumber(), slots));
    List<String> scripts =
        send(batch, source.look(moves -> live.opening()), PATIENCE).getScriptsList();
    reached(Point.OPENED, batch);
    if (!freezeFirst) {
      catchUp(batch, source.look(moves -> live.without(scripts)));
    }
    source.cutOver(() -> {
      links.change(MetadataGroup.BARRIER); // what is frozen stays so until that group answers
      if (!freezeFirst) {
        catchUp(batch, live);
      }
      MoveStanding frozen = freeze(batch, slots);
      complete(
          batch,
          freezeFirst
              ? source.look(moves -> moves.beginExport(batch.getNumber(), slots).without(scripts))
              : live,
          copy ->
              copy.getKeys() == frozen.getKeys()
                  && (freezeFirst || copy.getBytes() == frozen.getBytes()));
    });
  }

  /**
   * Copies while clients write, until little is left. While writes do not pile up, half of the time
   * is left to the clients.
   */
  private void catchUp(Migration batch, SlotExport export) {
    long least = Long.MAX_VALUE;
    for (int withoutGain = 0; withoutGain < STEPS_WITHOUT_GAIN; ) {
      SlotExport.Backlog before = source.look(moves -> export.backlog());
      if (!before.hasKeys() && before.writesBytes() < STEP_BYTES) {
        break;
      }
      long begin = source.nowMillis();
      send(batch, source.look(moves -> export.next(STEP_BYTES)), PATIENCE);
      if (!before.hasKeys()) {
        withoutGain = before.writesBytes() < least ? 0 : withoutGain + 1;
        least = Math.min(least, before.writesBytes());
      } else if (before.writesBytes() < BATCH_BYTES / 4) {
        source.rest(Duration.ofMillis(Math.clamp(source.nowMillis() - begin, 0, AGAIN.toMillis())));
      }
    }
    reached(Point.COPIED, batch);
  }

  private MoveStanding freeze(Migration batch, SlotSet slots) {
    checkUndecided(batch);
    MoveStanding frozen =
        links.step(
            shard(shardId),
            MoveStep.newBuilder()
                .setNumber(batch.getNumber())
                .setFreeze(MoveStep.Freeze.newBuilder().addAllSlots(EntryCodec.ranges(slots)))
                .build(),
            HASTE);
    if (!frozen.getTakesPart()) {
      throw new MoveException("refused", "the shard has not frozen the slots");
    }
    reached(Point.FROZEN, batch);
    return frozen;
  }

  private void complete(Migration batch, SlotExport export, Predicate<MoveStanding> isWhole) {
    MoveStanding copy;
    do {
      copy = send(batch, source.look(moves -> export.next(STEP_BYTES)), HASTE);
    } while (!copy.getSealed());
    if (!isWhole.test(copy)) {
      log.warn(
          "the copy of slots {} differs from them, and is given up",
          SlotRanges.slots(batch.getSlotsList()));
      throw new SlotExport.Broken("the copy differs from the slots");
    }
    reached(Point.SEALED, batch);
    decide(
        batch,
        DecideMigration.newBuilder()
            .setCommit(true)
            .setKeys(copy.getKeys())
            .setBytes(copy.getBytes()));
  }

  private MoveStanding send(Migration batch, MoveStep step, Duration timeout) {
    checkUndecided(batch);
    MoveStanding there = links.step(shard(batch.getToShard()), step, timeout);
    if (!there.getTakesPart() || there.getSequence() != step.getCopy().getSequence()) {
      throw new MoveException("refused", "the destination was flushed, or has not begun");
    }
    return there;
  }

  private void checkUndecided(Migration batch) {
    if (!source.isLeading()
        || !ownBatch().equals(Optional.of(batch))
        || batch.getPhase() != MigrationPhase.MIGRATION_PHASE_COPY) {
      throw new MoveException("overtaken", "the batch was given up, or its leader has changed");
    }
  }

  /** Aborts a batch unless it is committed, and ends it either way. */
  private void giveUp(Migration batch, String why) {
    decide(batch, DecideMigration.newBuilder().setWhyAborted(why));
  }

  private void decide(Migration batch, DecideMigration.Builder wish) {
    links.change(
        MetadataEntry.newBuilder()
            .setDecideMigration(wish.setId(batch.getId()).setNowMillis(source.nowMillis()))
            .build());
    ownBatch()
        .filter(now ->
            now.getId().equals(batch.getId())
                && now.getPhase() != MigrationPhase.MIGRATION_PHASE_COPY)
        .ifPresent(this::finish);
  }

  /** Who is to serve the slots is told first. */
  private void finish(Migration decided) {
    reached(Point.DECIDED, decided);
    boolean committed = decided.getPhase() == MigrationPhase.MIGRATION_PHASE_COMMITTED;
    MoveStep step = finishing(decided);
    links.step(shard(committed ? decided.getToShard() : shardId), step, HASTE);
    reached(Point.TOLD_ONE, decided);
    links.step(shard(committed ? shardId : decided.getToShard()), step, HASTE);
    reached(Point.TOLD_BOTH, decided);
    links.change(
        MetadataEntry.newBuilder()
            .setEndMigration(EndMigration.newBuilder().setId(decided.getId()))
            .build());
  }

  /** The last step of both shards. */
  static MoveStep finishing(Migration batch) {
    long epoch =
        batch.getPhase() == MigrationPhase.MIGRATION_PHASE_COMMITTED ? batch.getEpoch() : 0;
    return MoveStep.newBuilder()
        .setNumber(batch.getNumber())
        .setFinish(MoveStep.Finish.newBuilder().setEpoch(epoch))
        .build();
  }

  /** Also where {@code bin/chaos} puts its fail points. */
  private void reached(Point point, Migration batch) {
    log.debug("migration {}: {}", batch.getNumber(), point);
  }
}
