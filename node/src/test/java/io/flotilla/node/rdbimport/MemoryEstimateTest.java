package io.flotilla.node.rdbimport;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.SlotRange;
import io.flotilla.proto.nodes.SurveyResponse;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the warnings before an import, and which shards take a snapshot after it. */
final class MemoryEstimateTest {
  private static final byte[] KEY = Ascii.bytes("key");

  @ParameterizedTest
  @CsvSource({"7, 7, false", "8, 8, true", "100, 800, true", "100, 801, false"})
  void snapshotNeedsALargeImportThatIsAGoodPartOfTheShard(
      long importedMebibytes, long shardMebibytes, boolean expected) {
    int slot = HashSlot.of(KEY);
    Shard filled = Shard.newBuilder().setNumber(1).build();
    MetadataState state =
        MetadataState.newBuilder()
            .addShards(filled)
            .addShards(Shard.newBuilder().setNumber(2))
            .addSlots(owned(1, slot))
            .addSlots(owned(2, slot + 1))
            .build();
    SurveyResponse survey =
        SurveyResponse.newBuilder()
            .addAllBytes(Collections.nCopies(HashSlot.COUNT, shardMebibytes << 20))
            .build();
    MemoryEstimate estimate = new MemoryEstimate();
    estimate.add(0, KEY, importedMebibytes << 20);

    assertThat(estimate.shardsToSnapshot(state, () -> List.of(survey)))
        .isEqualTo(expected ? List.of(filled) : List.of());
  }

  @ParameterizedTest
  @CsvSource({"0, 0, 0", "200, 0, 0", "50, 0, 1", "50, 1, 0"})
  void backupsOwnMaxmemoryCountsInAnEmptyCluster(long maxMebibytes, long usedBytes, int warnings) {
    MetadataState state =
        MetadataState.newBuilder()
            .addNodes(Node.newBuilder().setId("a").setName("n1"))
            .addShards(Shard.newBuilder().setNumber(1).addReplicas("a"))
            .addSlots(owned(1, HashSlot.of(KEY)))
            .build();
    SurveyResponse survey =
        SurveyResponse.newBuilder()
            .setNodeId("a")
            .setRoomBytes(1 << 30)
            .addBytes(usedBytes)
            .build();
    MemoryEstimate estimate = new MemoryEstimate();
    estimate.onAuxField("flotilla-setting:maxmemory", Ascii.bytes("" + (maxMebibytes << 20)));
    estimate.add(0, KEY, 100 << 20);

    assertThat(estimate.warnings(state, List.of(survey)))
        .hasSize(warnings)
        .allMatch(warning -> warning.contains("maxmemory of 50 MiB"));
  }

  private static OwnedSlots.Builder owned(int shard, int slot) {
    return OwnedSlots.newBuilder()
        .setShardNumber(shard)
        .setRange(SlotRange.newBuilder().setFirst(slot).setLast(slot));
  }
}
