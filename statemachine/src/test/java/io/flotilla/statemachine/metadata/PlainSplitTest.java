package io.flotilla.statemachine.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.metadata.BeginOperation;
import io.flotilla.proto.metadata.EndStep;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MoveSlots;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.proto.metadata.Reshaping;
import io.flotilla.proto.metadata.Step;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Slots leave the only shard of a cluster with plain ports only after the operator has agreed. */
final class PlainSplitTest {
  private static final MoveSlots MOVE =
      MoveSlots.newBuilder().addSlots(Clusters.range(0, 9)).setToShard(Clusters.shardId(1)).build();
  private static final Step MOVE_STEP = Step.newBuilder().setMoveSlots(MOVE).build();

  private final MetadataStateMachine machine = new MetadataStateMachine();
  private long index;

  private ApplyResult apply(MetadataEntry.Builder entry) {
    return machine.apply(++index, entry.build());
  }

  private void applyOrFail(MetadataEntry.Builder entry) {
    assertThat(apply(entry)).isInstanceOf(ApplyResult.Applied.class);
  }

  private MetadataEntry.Builder move(MoveSlots move) {
    return MetadataEntry.newBuilder()
        .setBeginOperation(BeginOperation.newBuilder().setRequest("r" + index).setMoveSlots(move));
  }

  private MetadataEntry.Builder plan(Step... steps) {
    return MetadataEntry.newBuilder()
        .setBeginOperation(
            BeginOperation.newBuilder()
                .setRequest("r" + index)
                .setReshaping(Reshaping.newBuilder().addAllSteps(List.of(steps))));
  }

  private void setSplit(String value) {
    applyOrFail(
        MetadataEntry.newBuilder()
            .setPutSetting(
                PutSetting.newBuilder()
                    .setName(ClusterSettings.PLAIN_SPLIT.name())
                    .setValue(value)));
  }

  @Test
  void theRejectionNamesOnlyTheRestrictionsOfItsLevel() {
    applyOrFail(Clusters.formPlain(5).toBuilder());

    assertThat(apply(move(MOVE)))
        .isEqualTo(new ApplyResult.Conflict(1, PlainSplit.REHEARSAL_OF_COSTS_REQUIRED));
  }

  @Test
  void movesAndPlansAreRejectedUntilTheSettingIsOn() {
    applyOrFail(Clusters.formPlain(3).toBuilder());

    assertThat(apply(move(MOVE))).isEqualTo(new ApplyResult.Conflict(1, PlainSplit.REJECTION));
    assertThat(apply(plan(MOVE_STEP))).isEqualTo(new ApplyResult.Conflict(1, PlainSplit.REJECTION));
    setSplit("yes");
    assertThat(apply(move(MOVE)).done()).isTrue();
  }

  @Test
  void moveToTheOwnerIsAllowed() {
    applyOrFail(Clusters.formPlain(3).toBuilder());

    assertThat(apply(move(MOVE.toBuilder().setToShard(Clusters.shardId(0)).build())).done())
        .isTrue();
  }

  @Test
  void slotsOfSeveralShardsMoveFreely() {
    applyOrFail(Clusters.formPlain(3).toBuilder());
    applyOrFail(Clusters.begin("m", 100, 100, 0, 1).toBuilder());
    applyOrFail(Clusters.decide("m", true).toBuilder());

    assertThat(apply(move(MOVE)).done()).isTrue();
  }

  @Test
  void ruleStartsAtLevel3() {
    applyOrFail(Clusters.formPlain(2).toBuilder());

    assertThat(apply(move(MOVE)).done()).isTrue();
  }

  @Test
  void ruleNeedsAPlainPortOnAMemberOrAJoiningNode() {
    MetadataEntry.Builder form = Clusters.formPlain(3).toBuilder();
    form.getFormClusterBuilder().getNodesBuilderList().forEach(Node.Builder::clearPlain);
    applyOrFail(form);
    Step join =
        Step.newBuilder()
            .setJoin(
                Clusters.node(4, false).toBuilder()
                    .setFeatureLevel(3)
                    .setPlain(Clusters.endpoint(7504)))
            .build();

    assertThat(apply(plan(join, MOVE_STEP)).done()).isFalse();
    assertThat(apply(plan(MOVE_STEP)).done()).isTrue();
  }

  @Test
  void planFailsIfTheSettingIsRevertedBeforeItsFirstMove() {
    applyOrFail(Clusters.formPlain(3).toBuilder());
    setSplit("yes");
    applyOrFail(plan(Step.newBuilder().setAddShard(Clusters.shard(2, 1)).build(), MOVE_STEP));
    setSplit("no");

    applyOrFail(MetadataEntry.newBuilder().setEndStep(EndStep.newBuilder().setOperation(1)));

    Operation operation = machine.state().getOperations(0);
    assertThat(operation.getState()).isEqualTo(Operation.State.STATE_FAILED);
    assertThat(operation.getNote()).contains("flotilla-plain-split");
  }
}
