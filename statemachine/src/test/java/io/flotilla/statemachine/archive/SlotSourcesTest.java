package io.flotilla.statemachine.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.proto.snapshot.MoveState;
import io.flotilla.proto.snapshot.MoveState.Phase;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.archive.SlotSources.InconsistentCutException;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.EntryCodec;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class SlotSourcesTest {
  private static final ShardId A = new ShardId("a".repeat(40));
  private static final ShardId B = new ShardId("b".repeat(40));
  private static final SlotSet SLOT = SlotSet.of(IntStream.of(7));
  private static final ShardHead SERVES =
      ShardHead.newBuilder().addAllOwned(EntryCodec.ranges(SLOT)).build();

  @Test
  void prefersTheServingShardAndThenTheLatestFreeze() throws InconsistentCutException {
    assertPreferred(SERVES, moving(Phase.PHASE_FROZEN, 9));
    assertPreferred(moving(Phase.PHASE_FROZEN, 9), moving(Phase.PHASE_FROZEN, 8));
    assertPreferred(moving(Phase.PHASE_FROZEN, 8), moving(Phase.PHASE_SEALED, 9));
  }

  @Test
  void rejectsDuplicateAndMissingSlots() {
    assertThatThrownBy(() -> SlotSources.choose(Map.of(A, SERVES, B, SERVES), SLOT))
        .hasMessage("slot 7 is served by shards " + A + " and " + B);
    assertThatThrownBy(() -> SlotSources.choose(Map.of(A, moving(Phase.PHASE_SEALED, 1)), SLOT))
        .hasMessage("no shard has slots 7");
  }

  private static void assertPreferred(ShardHead chosen, ShardHead other)
      throws InconsistentCutException {
    assertThat(SlotSources.choose(Map.of(A, chosen, B, other), SLOT))
        .isEqualTo(Map.of(A, SLOT, B, SlotSet.NONE));
    assertThat(SlotSources.choose(Map.of(A, other, B, chosen), SLOT))
        .isEqualTo(Map.of(A, SlotSet.NONE, B, SLOT));
  }

  private static ShardHead moving(Phase phase, long number) {
    MoveState.Builder move =
        MoveState.newBuilder()
            .setPhase(phase)
            .setNumber(number)
            .addAllSlots(EntryCodec.ranges(SLOT));
    return ShardHead.newBuilder().setMove(move).build();
  }
}
