package io.flotilla.node.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Migration;
import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.SlotRange;
import io.flotilla.statemachine.log.LogEntry;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * A slot missing from its shard's log is served by no shard, and an extra slot is served by two.
 */
final class ShardMetadataSyncTest {
  private static final Shard SHARD = Shard.newBuilder().setId("s").setNumber(1).build();

  private static OwnedSlots owned(int first, int last, int shard, long epoch) {
    return OwnedSlots.newBuilder()
        .setRange(range(first, last))
        .setShardNumber(shard)
        .setEpoch(epoch)
        .build();
  }

  private static SlotRange range(int first, int last) {
    return SlotRange.newBuilder().setFirst(first).setLast(last).build();
  }

  @Test
  void syncsOnlySlotsMissingAtTheirEpoch() {
    MetadataState state =
        MetadataState.newBuilder()
            .addSlots(owned(0, 9, 0, 1))
            .addSlots(owned(10, 19, 1, 1))
            .addSlots(owned(20, 29, 1, 4))
            .build();
    assertThat(ShardMetadataSync.missing(state, SHARD, List.of()))
        .containsExactly(new LogEntry.SlotRange(10, 19, 1), new LogEntry.SlotRange(20, 29, 4));
    assertThat(ShardMetadataSync.missing(state, SHARD, List.of(new LogEntry.SlotRange(5, 24, 1))))
        .containsExactly(new LogEntry.SlotRange(20, 29, 4));
    assertThat(
            ShardMetadataSync.missing(
                state,
                SHARD,
                List.of(new LogEntry.SlotRange(10, 19, 1), new LogEntry.SlotRange(20, 29, 4))))
        .isEmpty();
  }

  @Test
  void skipsMigratingSlots() {
    MetadataState state =
        MetadataState.newBuilder()
            .addSlots(owned(10, 19, 1, 7))
            .addMigrations(Migration.newBuilder().setId("m").addSlots(range(12, 14)))
            .build();
    assertThat(ShardMetadataSync.missing(state, SHARD, List.of()))
        .containsExactly(new LogEntry.SlotRange(10, 11, 7), new LogEntry.SlotRange(15, 19, 7));
  }
}
