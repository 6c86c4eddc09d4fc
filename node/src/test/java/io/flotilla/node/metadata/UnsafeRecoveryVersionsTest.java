package io.flotilla.node.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A recovered metadata log must not reuse an index that a shard has seen. */
final class UnsafeRecoveryVersionsTest {
  private static final long LAST_INDEX = 20;
  private static final MetadataState STATE =
      MetadataState.newBuilder().setVersion(15).setSettingsVersion(10).build();

  @Test
  void metadataAheadOfShardsIsUnchanged() {
    assertThat(new UnsafeRecoveryVersions(9, 0, LAST_INDEX, 0).renumber(STATE, LAST_INDEX))
        .isEmpty();
  }

  /**
   * The metadata missed a move to this shard and back, so the owners agree but the epochs do not.
   */
  @Test
  void shardAcceptsSlotReleasedAtLostEpoch() {
    ShardStateMachine shard =
        new ShardStateMachine(new CommandTable(CommandGroups.ALL), 0, check -> {});
    List<LogEntry.SlotRange> slot = List.of(new LogEntry.SlotRange(7, 7, 9));
    MoveStep.Freeze.Builder freeze =
        MoveStep.Freeze.newBuilder().addAllSlots(EntryCodec.ranges(SlotSet.of(IntStream.of(7))));
    MoveStep.Finish.Builder finish = MoveStep.Finish.newBuilder().setEpoch(10);
    apply(shard, new LogEntry.Genesis(0, new SipHash(1, 2)));
    apply(shard, new LogEntry.Own(0, slot));
    apply(
        shard, new LogEntry.Move(0, MoveStep.newBuilder().setNumber(30).setFreeze(freeze).build()));
    apply(
        shard, new LogEntry.Move(0, MoveStep.newBuilder().setNumber(30).setFinish(finish).build()));
    assertThat(shard.owns(7)).isFalse();
    MetadataState lagging = STATE.toBuilder().setEpoch(3).build();

    MetadataState recovered =
        UnsafeRecoveryVersions.NONE.including(shard).renumber(lagging, LAST_INDEX).orElseThrow();

    apply(
        shard,
        new LogEntry.Own(0, List.of(new LogEntry.SlotRange(7, 7, recovered.getEpoch() + 1))));
    assertThat(shard.owns(7)).isTrue();
  }

  private static void apply(ShardStateMachine shard, LogEntry entry) {
    shard.apply(1, shard.appliedIndex() + 1, entry);
  }

  @ParameterizedTest
  @CsvSource({
    // The shards' settings, libraries and migration; the new state's three versions.
    "30,  0,  0,   31, 31,  0",
    "10,  0,  0,   21, 21,  0",
    " 9, 40,  0,   41, 10, 41",
    " 9,  0, 50,   51, 10,  0"
  })
  void logContinuesAboveShardVersions(
      long settings,
      long libraries,
      long migration,
      long version,
      long newSettings,
      long newLibraries) {
    assertThat(
            new UnsafeRecoveryVersions(settings, libraries, migration, 0)
                .renumber(STATE, LAST_INDEX))
        .contains(
            MetadataState.newBuilder()
                .setVersion(version)
                .setSettingsVersion(newSettings)
                .setLibrariesVersion(newLibraries)
                .build());
  }
}
