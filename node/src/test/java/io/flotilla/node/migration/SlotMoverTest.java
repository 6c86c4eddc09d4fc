package io.flotilla.node.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.proto.log.Dependency;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.Sha1;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Regardless of which node dies at which step and what clients do meanwhile, a move ends with each
 * write in exactly one shard.
 */
final class SlotMoverTest {
  private static final int SLOT = HashSlot.of(Ascii.bytes("k"));
  private static final SlotSet SLOTS = SlotSet.of(IntStream.of(SLOT));

  /** Before and after each of the ten entries of a batch. */
  private static final int POINTS = 20;

  private final MovingCluster cluster = new MovingCluster();
  private final SlotOperations operations = new SlotOperations(cluster, () -> 0);
  private int passed;
  private long acknowledged;

  static IntStream points() {
    return IntStream.range(0, POINTS);
  }

  private void begin(SlotSet slots) {
    operations.begin(slots, cluster.metadata().getShards(1), false);
  }

  private Operation operation() {
    return cluster.metadata().getOperations(0);
  }

  /**
   * Starts a move during which a client increments a key on both shards, and runs the event at the
   * given point.
   */
  private void beginWith(int point, Runnable event) {
    begin(SLOTS);
    cluster.between =
        () -> {
          assertThat(cluster.machines).filteredOn(machine -> machine.owns(SLOT)).hasSizeLessThan(2);
          for (int shard = 0; shard < 2; shard++) {
            if (cluster.execute(shard, "INCR", "k") instanceof Reply.Int count) {
              assertThat(count.value()).isEqualTo(++acknowledged);
            }
          }
          if (passed++ == point) {
            event.run();
          }
        };
  }

  private void assertEndsAt(int owner) {
    cluster.drive(0);
    List.copyOf(cluster.replays).forEach(Runnable::run);
    assertThat(cluster.metadata().getMigrationsList()).isEmpty();
    assertThat(cluster.execute(owner, "INCR", "k")).isEqualTo(Reply.integer(acknowledged + 1));
    assertThat(cluster.execute(1 - owner, "INCR", "k")).isEqualTo(new Reply.Elsewhere(SLOT));
    assertThat(cluster.machines.get(1 - owner).moves().bytesOf(SLOTS)).isZero();
    cluster.steps.forEach(this::assertDependency);
  }

  /** A committed FINISH comes after the FREEZE, or after the destination's FINISH. */
  private void assertDependency(long index, MoveStep step) {
    List<Dependency> after = step.getFinish().getAfterList();
    assertThat(after).hasSize(step.getFinish().getEpoch() == 0 ? 0 : 1);
    for (Dependency each : after) {
      boolean onSource = each.getShard().equals(cluster.metadata().getShards(0).getId());
      assertThat(each.getIndex()).isLessThan(index);
      assertThat(cluster.steps.headMap(each.getIndex() + 1).values())
          .filteredOn(earlier -> earlier.getNumber() == step.getNumber())
          .anyMatch(earlier -> onSource ? earlier.hasFreeze() : earlier.hasFinish());
    }
  }

  @Test
  void aRefusedOpenIsRepeatedInTheSameBatch() {
    cluster.refusedOpens = 10;
    beginWith(-1, () -> {});
    assertEndsAt(1);
    assertThat(passed).isEqualTo(POINTS);
  }

  @Test
  void nothingRecordsDependenciesBelowTheirLevel() {
    MovingCluster older = new MovingCluster(FeatureLevel.ARCHIVE - 1);
    older.between =
        () ->
            assertThat(older.metadata().getMigrationsList())
                .allMatch(batch -> batch.getFreezeIndex() == 0);
    new SlotOperations(older, () -> 0).begin(SLOTS, older.metadata().getShards(1), false);
    older.drive(0);
    assertThat(older.machines.get(1).owns(SLOT)).isTrue();
    assertThat(older.steps.values()).allMatch(step -> step.getFinish().getAfterCount() == 0);
  }

  @Test
  void undisturbedMovePassesExpectedPoints() {
    beginWith(-1, () -> {});
    assertEndsAt(1);
    assertThat(passed).isEqualTo(POINTS);
    assertThat(operation().getState()).isEqualTo(Operation.State.STATE_DONE);
  }

  @ParameterizedTest
  @MethodSource("points")
  void moveCompletesAfterLeaderDies(int point) {
    beginWith(
        point,
        () -> {
          throw new CancellationException();
        });
    assertThatThrownBy(() -> cluster.drive(0)).isInstanceOf(CancellationException.class);
    assertEndsAt(1);
  }

  @ParameterizedTest
  @MethodSource("points")
  void moveCompletesAfterLostRequestOrResponse(int point) {
    beginWith(
        point,
        () -> {
          throw new MoveException("no-answer", "lost");
        });
    assertEndsAt(1);
  }

  @ParameterizedTest
  @MethodSource("points")
  void deposedLeaderResumesHarmlessly(int point) {
    beginWith(point, () -> cluster.drive(0));
    assertEndsAt(1);
  }

  @ParameterizedTest
  @MethodSource("points")
  void cancelledMoveLeavesOneOwner(int point) {
    beginWith(point, () -> operations.cancel(1));
    cluster.drive(0);
    assertEndsAt(operation().getMoveSlots().getSlotsMoved());
  }

  /** A flush that finds its shard in a cut-over waits for the cut-over to end. */
  @ParameterizedTest
  @MethodSource("points")
  void noKeySurvivesFlushOfBothShards(int point) {
    flushAt(point, false);
  }

  @ParameterizedTest
  @MethodSource("points")
  void noKeySurvivesFlushWithFreezeFirst(int point) {
    flushAt(Math.min(point, POINTS - 3), true);
  }

  private void flushAt(int point, boolean freezeFirst) {
    cluster.execute(0, "SET", "k", "v");
    operations.begin(SLOTS, cluster.metadata().getShards(1), freezeFirst);
    List<Integer> unflushed = new ArrayList<>(List.of(0, 1));
    cluster.between =
        () -> {
          if (passed++ >= point) {
            unflushed.removeIf(shard -> cluster.execute(shard, "FLUSHALL").equals(Reply.OK));
          }
        };
    cluster.drive(0);
    assertThat(unflushed).isEmpty();
    assertThat(cluster.execute(1, "EXISTS", "k")).isEqualTo(Reply.ZERO);
  }

  @Test
  void unforwardableWritesEventuallyTriggerFreeze() {
    begin(SLOTS);
    cluster.between =
        () -> {
          if (cluster.execute(
                  0,
                  "EVAL",
                  "redis.call('COPY', 'other', KEYS[1], 'REPLACE') redis.call('INCR', KEYS[1]) return redis.call('INCR', 'other')",
                  "1",
                  "k")
              instanceof Reply.Int) {
            acknowledged++;
          }
        };
    assertEndsAt(1);
  }

  @Test
  void scriptsMigrateButSourceClockDoesNot() {
    cluster.execute(0, "EVAL", "return 5", "0");
    cluster.execute(0, "SET", "k", "v", "PX", "1000");
    begin(SLOTS);
    cluster.between = () -> cluster.clocks[0] += passed++ == 6 ? 3_600_000 : 0;
    cluster.drive(0);
    assertThat(cluster.execute(1, "EVALSHA", Sha1.hex(Ascii.bytes("return 5")), "1", "k"))
        .isEqualTo(Reply.integer(5));
    assertThat(cluster.execute(1, "EXISTS", "k"))
        .as("a key that already expired on the source")
        .isEqualTo(Reply.ZERO);
    assertThat(cluster.machines.get(1).replicatedTimeMillis()).isEqualTo(cluster.clocks[1]);
  }

  @Test
  void keyEvictedDuringMoveIsAbsentAtDestination() {
    cluster.apply(
        0,
        timestamp ->
            new LogEntry.Settle(
                timestamp, 1, Map.of("maxmemory", "1", "maxmemory-policy", "allkeys-lru")));
    cluster.execute(0, "SET", "k", "v");
    begin(SLOTS);
    cluster.between =
        () -> {
          if (passed++ == 6) {
            cluster.apply(
                0,
                timestamp ->
                    new LogEntry.Evict(
                        timestamp, cluster.machines.getFirst().evictionCandidates(1, timestamp)));
          }
        };
    cluster.drive(0);
    assertThat(passed).as("at the first attempt").isEqualTo(POINTS);
    assertThat(cluster.execute(1, "EXISTS", "k")).isEqualTo(Reply.ZERO);
  }

  @Test
  void alreadyMovingSlotIsRejected() {
    begin(SLOTS);
    assertThatThrownBy(() -> begin(SlotSet.of(IntStream.range(0, HashSlot.COUNT))))
        .hasMessage("slot " + SLOT + " is moving already, in operation 1");
  }

  @Test
  void destinationNeedsSpaceForCopiesOfAString() {
    cluster.execute(0, "SETRANGE", "k", "3000000", "v");
    cluster.spareBytes = 8 << 20;
    assertThatThrownBy(() -> begin(SLOTS)).hasMessageContaining("has 2 MiB free");
    cluster.spareBytes = 10 << 20;
    begin(SLOTS);
  }

  @Test
  void destinationNeedsHeapForThePaddingOfLongElements() {
    for (int field = 0; field < 6; field++) {
      cluster.execute(0, "HSET", "k", "f" + field, "v".repeat(520 << 10));
    }
    cluster.freeBytes = 4 << 20;
    cluster.freeHeapBytes = 4 << 20;
    assertThatThrownBy(() -> begin(SLOTS))
        .hasMessage("node n1 of shard 1 has 4 MiB free, but the slots need 7 MiB there");

    cluster.freeHeapBytes = 7 << 20; // maxmemory leaves less, but counts no padding
    begin(SLOTS);
    cluster.freeHeapBytes = 4 << 20;
    cluster.drive(0);

    assertThat(operation().getState()).isEqualTo(Operation.State.STATE_FAILED);
    assertThat(cluster.execute(0, "HLEN", "k")).isEqualTo(Reply.integer(6));
  }

  @Test
  void batchThatDoesNotFitIsDivided() {
    List<String> keys = List.of("a", "b", "c");
    keys.forEach(key -> cluster.execute(0, "RPUSH", key, "v".repeat(1100 << 10)));
    begin(SlotSet.of(keys.stream().mapToInt(key -> HashSlot.of(Ascii.bytes(key)))));
    cluster.freeHeapBytes = 3 << 20;

    cluster.drive(0);

    assertThat(keys).allMatch(key -> cluster.execute(1, "LLEN", key).equals(Reply.ONE));
  }

  @Test
  void destinationWithoutMemoryRejectsOrFailsMove() {
    cluster.execute(0, "SETRANGE", "k", "3000000", "v");
    cluster.freeBytes = 1 << 20;
    assertThatThrownBy(() -> begin(SLOTS))
        .hasMessage("node n1 of shard 1 has 1 MiB free, but the slots need 3 MiB there");
    assertThat(cluster.metadata().getOperationsList()).isEmpty();
    cluster.freeBytes = 4 << 20;
    begin(SLOTS);
    cluster.freeBytes = 0;
    cluster.drive(0);
    assertThat(operation().getState()).isEqualTo(Operation.State.STATE_FAILED);
    assertThat(cluster.execute(0, "EXISTS", "k")).isEqualTo(Reply.integer(1));
  }

  @ParameterizedTest
  @MethodSource("points")
  void logsEndingAtSamePointAreRecoverable(int point) {
    beginWith(
        point,
        () -> {
          throw new CancellationException();
        });
    assertThatThrownBy(() -> cluster.drive(0)).isInstanceOf(CancellationException.class);
    assertThat(cluster.metadata().getShardsList())
        .allMatch(shard ->
            UnsafeRecoverySlotCheck.disputed(
                    cluster.metadata(), shard, cluster.machines.get(shard.getNumber()))
                .isEmpty());
  }

  @Test
  void logsOnOppositeSidesOfCommitAreDisputed() {
    MetadataState before = cluster.metadata();
    begin(SLOTS);
    cluster.drive(0);
    assertThat(
            UnsafeRecoverySlotCheck.disputed(
                before, before.getShards(0), cluster.machines.getFirst()))
        .isEqualTo(SLOTS);
  }
}
