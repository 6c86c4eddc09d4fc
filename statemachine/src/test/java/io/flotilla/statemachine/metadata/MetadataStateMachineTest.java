package io.flotilla.statemachine.metadata;

import static io.flotilla.statemachine.metadata.Clusters.begin;
import static io.flotilla.statemachine.metadata.Clusters.decide;
import static io.flotilla.statemachine.metadata.Clusters.end;
import static io.flotilla.statemachine.metadata.Clusters.form;
import static io.flotilla.statemachine.metadata.Clusters.nodeId;
import static io.flotilla.statemachine.metadata.Clusters.range;
import static io.flotilla.statemachine.metadata.Clusters.recordLeader;
import static io.flotilla.statemachine.metadata.Clusters.register;
import static io.flotilla.statemachine.metadata.Clusters.replaceReplica;
import static io.flotilla.statemachine.metadata.Clusters.retire;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.proto.metadata.Barrier;
import io.flotilla.proto.metadata.ChangeMetadataVoter;
import io.flotilla.proto.metadata.FormCluster;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.proto.metadata.RaiseFeatureLevel;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.UpdateNode;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/**
 * The metadata determines slot ownership, so a change that is applied partially or twice would lose
 * data.
 */
final class MetadataStateMachineTest {
  private final MetadataStateMachine machine = new MetadataStateMachine();
  private long index;

  private ApplyResult apply(MetadataEntry entry) {
    MetadataState before = machine.state();
    ApplyResult result = machine.apply(++index, entry.toByteString().asReadOnlyByteBuffer());
    MetadataInvariants.checkStep(before, machine.state());
    assertThat(result.version()).isEqualTo(machine.version());
    if (!(result instanceof ApplyResult.Applied)) {
      assertThat(machine.state()).isEqualTo(before);
    }
    return result;
  }

  private Shard shard(int number) {
    return Objects.requireNonNull(machine.shards().get(number));
  }

  private Node firstNode() {
    return Objects.requireNonNull(machine.nodes().get(nodeId(1)));
  }

  @Test
  void checkReportsDigestAndChangesNothing() {
    List<String> found = new ArrayList<>();
    MetadataStateMachine checked =
        new MetadataStateMachine((id, at, digest) -> found.add(id + "@" + at + " " + digest));
    MetadataEntry check =
        MetadataEntry.newBuilder()
            .setCheck(io.flotilla.proto.metadata.Check.newBuilder().setId(42))
            .build();
    checked.apply(1, Clusters.form());
    MetadataState before = checked.state();
    assertThat(checked.apply(2, check)).isEqualTo(new ApplyResult.Already(1));
    assertThat(checked.state()).isEqualTo(before);
    MetadataStateMachine restored =
        MetadataStateMachine.of(
            before, (id, at, digest) -> found.add(id + "@" + at + " " + digest));
    restored.apply(2, check);
    assertThat(found)
        .containsExactly(
            "42@2 " + MetadataSnapshot.digest(before), "42@2 " + MetadataSnapshot.digest(before));
    restored.apply(3, Clusters.recordLeader(0, 7, 2));
    restored.apply(4, check);
    assertThat(found.getLast()).isNotEqualTo(found.getFirst());
  }

  @Test
  void formationHappensOnce() {
    assertThat(apply(form())).isInstanceOf(ApplyResult.Applied.class);
    assertThat(machine.slots().assigned()).isEqualTo(16384);
    assertThat(apply(form())).isInstanceOf(ApplyResult.Already.class);

    FormCluster other = form().getFormCluster().toBuilder().setClusterId("d".repeat(40)).build();
    assertThat(apply(MetadataEntry.newBuilder().setFormCluster(other).build()))
        .isInstanceOf(ApplyResult.Conflict.class);
  }

  @Test
  void formationRejectsSlotMapWithGapsOrOverlaps() {
    FormCluster good = form().getFormCluster();
    FormCluster hole = good.toBuilder().removeSlots(1).build();
    FormCluster overlap =
        good.toBuilder().addSlots(good.getSlots(0).toBuilder().setRange(range(0, 0))).build();

    assertThat(apply(MetadataEntry.newBuilder().setFormCluster(hole).build()))
        .isInstanceOf(ApplyResult.Invalid.class);
    assertThat(apply(MetadataEntry.newBuilder().setFormCluster(overlap).build()))
        .isInstanceOf(ApplyResult.Invalid.class);
    assertThat(machine.formed()).isFalse();
  }

  @Test
  void unformedClusterAcceptsOnlyFormationAndBarriers() {
    assertThat(apply(register(4))).isInstanceOf(ApplyResult.Conflict.class);
    assertThat(apply(MetadataEntry.newBuilder().setBarrier(Barrier.getDefaultInstance()).build()))
        .isInstanceOf(ApplyResult.Already.class);
  }

  @Test
  void recordedLeaderTermNeverDecreases() {
    apply(form());
    assertThat(apply(recordLeader(0, 5, 2))).isInstanceOf(ApplyResult.Applied.class);
    assertThat(machine.epoch()).isEqualTo(2);
    assertThat(apply(recordLeader(0, 5, 2))).isInstanceOf(ApplyResult.Already.class);
    assertThat(apply(recordLeader(0, 5, 3))).isInstanceOf(ApplyResult.Conflict.class);
    assertThat(apply(recordLeader(0, 4, 1))).isInstanceOf(ApplyResult.Conflict.class);
    assertThat(shard(0).getLeader()).isEqualTo(nodeId(2));
  }

  @Test
  void sameLeaderInNewTermKeepsEpoch() {
    apply(form());
    apply(recordLeader(0, 5, 2));
    apply(recordLeader(0, 6, 2));
    assertThat(shard(0).getLeaderTerm()).isEqualTo(6);
    assertThat(machine.epoch()).isEqualTo(2);
  }

  @Test
  void replacedNodeRetiresOnlyWhenUnreferencedAndCannotRejoin() {
    apply(form());
    assertThat(apply(register(4))).isInstanceOf(ApplyResult.Applied.class);
    assertThat(apply(retire(3))).isInstanceOf(ApplyResult.Conflict.class);
    for (int shard = 0; shard < 3; shard++) {
      assertThat(apply(replaceReplica(shard, 3, 4))).isInstanceOf(ApplyResult.Applied.class);
      assertThat(apply(replaceReplica(shard, 3, 4))).isInstanceOf(ApplyResult.Already.class);
    }
    assertThat(shard(2).getPreferredLeader())
        .as("the replacement inherits the leader preference")
        .isEqualTo(nodeId(4));
    assertThat(apply(retire(3)))
        .as("still a metadata voter")
        .isInstanceOf(ApplyResult.Conflict.class);
    apply(changeVoter(4, true));
    apply(changeVoter(3, false));
    assertThat(apply(retire(3))).isInstanceOf(ApplyResult.Applied.class);
    assertThat(apply(retire(3))).isInstanceOf(ApplyResult.Already.class);
    assertThat(apply(register(3))).isInstanceOf(ApplyResult.Conflict.class);
  }

  @Test
  void retiredNodeNameCanBeReused() {
    apply(form());
    apply(register(4));
    apply(retire(4));
    MetadataEntry.Builder again = register(5).toBuilder();
    again.getRegisterNodeBuilder().getNodeBuilder().setName("n4");
    assertThat(apply(again.build())).isInstanceOf(ApplyResult.Applied.class);
  }

  @Test
  void replacementMayTakeReplacedNodeName() {
    apply(form());
    assertThat(apply(replacing(4, 3, "n3"))).isInstanceOf(ApplyResult.Applied.class);
    assertThat(apply(replacing(4, 3, "n3"))).isInstanceOf(ApplyResult.Already.class);
    assertThat(Objects.requireNonNull(machine.nodes().get(nodeId(4))).getName()).isEqualTo("n3");
    assertThat(Objects.requireNonNull(machine.nodes().get(nodeId(3))).getName())
        .isEqualTo("n3~a0000000");
    assertThat(apply(replacing(5, 3, "n5")))
        .as("one replacement at a time")
        .isInstanceOf(ApplyResult.Conflict.class);
    assertThat(apply(replacing(5, 2, "n1")))
        .as("may only take the replaced node's name")
        .isInstanceOf(ApplyResult.Conflict.class);
    assertThat(apply(replacing(5, 9, "n5"))).isInstanceOf(ApplyResult.Conflict.class);
  }

  private static MetadataEntry replacing(int node, int old, String name) {
    MetadataEntry.Builder b = register(node).toBuilder();
    b.getRegisterNodeBuilder().getNodeBuilder().setName(name).setReplaces(nodeId(old));
    return b.build();
  }

  @Test
  void updatedNodeRemainsVoter() {
    apply(form());
    MetadataEntry moved =
        MetadataEntry.newBuilder()
            .setUpdateNode(
                UpdateNode.newBuilder()
                    .setNode(
                        Clusters.node(1, false).toBuilder().setClient(Clusters.endpoint(9999))))
            .build();
    assertThat(apply(moved)).isInstanceOf(ApplyResult.Applied.class);
    assertThat(firstNode().getMetadataVoter()).isTrue();
    assertThat(firstNode().getClient().getPort()).isEqualTo(9999);
    assertThat(apply(moved)).isInstanceOf(ApplyResult.Already.class);
  }

  @Test
  void changeForStaleVersionIsRejected() {
    apply(form());
    long seen = machine.version();
    apply(recordLeader(0, 1, 1));
    MetadataEntry late = recordLeader(1, 1, 2).toBuilder().setIfVersion(seen).build();
    assertThat(apply(late)).isInstanceOf(ApplyResult.Conflict.class);
    MetadataEntry current =
        recordLeader(1, 1, 2).toBuilder().setIfVersion(machine.version()).build();
    assertThat(apply(current)).isInstanceOf(ApplyResult.Applied.class);
  }

  @Test
  void migrationMovesSlotsOnlyOnCommit() {
    apply(form());
    assertThat(apply(begin("m1", 100, 200, 0, 1))).isInstanceOf(ApplyResult.Applied.class);
    assertThat(apply(begin("m1", 100, 200, 0, 1))).isInstanceOf(ApplyResult.Already.class);
    assertThat(apply(begin("m2", 200, 300, 0, 2)))
        .as("one migration per slot at a time")
        .isInstanceOf(ApplyResult.Conflict.class);
    assertThat(apply(end("m1"))).as("undecided").isInstanceOf(ApplyResult.Conflict.class);
    assertThat(machine.slots().owner(150)).isEqualTo(0);

    assertThat(apply(decide("m1", true))).isInstanceOf(ApplyResult.Applied.class);
    assertThat(machine.slots().owner(150)).isEqualTo(1);
    assertThat(machine.slots().epoch(150)).isEqualTo(machine.epoch());
    assertThat(apply(decide("m1", true))).isInstanceOf(ApplyResult.Already.class);
    assertThat(apply(decide("m1", false)))
        .as("a committed migration cannot be aborted")
        .isInstanceOf(ApplyResult.Conflict.class);
    assertThat(apply(end("m1"))).isInstanceOf(ApplyResult.Applied.class);
    assertThat(apply(end("m1"))).isInstanceOf(ApplyResult.Already.class);
    assertThat(apply(begin("m1", 100, 200, 1, 0)))
        .as("ids are not reused")
        .isInstanceOf(ApplyResult.Conflict.class);
  }

  @Test
  void abortedMigrationMovesNothing() {
    apply(form());
    apply(begin("m1", 100, 200, 0, 1));
    long epoch = machine.epoch();
    assertThat(apply(decide("m1", false))).isInstanceOf(ApplyResult.Applied.class);
    assertThat(apply(decide("m1", true))).isInstanceOf(ApplyResult.Conflict.class);
    assertThat(machine.slots().owner(150)).isEqualTo(0);
    assertThat(machine.epoch()).isEqualTo(epoch);
  }

  @Test
  void settingsSupportCompareAndSetAndRemoval() {
    apply(form());
    assertThat(apply(setting("maxmemory", "1gb", 0))).isInstanceOf(ApplyResult.Applied.class);
    long seen = machine.settingsVersion();
    assertThat(apply(setting("maxmemory", "2gb", seen))).isInstanceOf(ApplyResult.Applied.class);
    assertThat(apply(setting("maxmemory", "3gb", seen))).isInstanceOf(ApplyResult.Conflict.class);
    assertThat(machine.settings()).containsEntry("maxmemory", "2gb");
    MetadataEntry back =
        MetadataEntry.newBuilder()
            .setPutSetting(PutSetting.newBuilder().setName("maxmemory"))
            .build();
    assertThat(apply(back)).isInstanceOf(ApplyResult.Applied.class);
    assertThat(machine.settings()).isEmpty();
  }

  @Test
  void multipleSettingsAreSetAtomically() {
    apply(form());
    PutSetting.Builder good = PutSetting.newBuilder().setName("maxmemory").setValue("1gb");
    PutSetting.Builder other = PutSetting.newBuilder().setName("save").setValue("no");
    PutSetting.Builder bad = PutSetting.newBuilder().setName("").setValue("x");
    assertThat(apply(settings(good.clone().addMore(other).addMore(bad))))
        .isInstanceOf(ApplyResult.Invalid.class);
    assertThat(machine.settings()).isEmpty();
    assertThat(apply(settings(good.clone().addMore(other))))
        .isInstanceOf(ApplyResult.Applied.class);
    assertThat(machine.settings()).containsEntry("maxmemory", "1gb").containsEntry("save", "no");
    assertThat(apply(settings(good.clone().addMore(other))))
        .isInstanceOf(ApplyResult.Already.class);
    assertThat(apply(settings(good.clone().addMore(other).setIfSettingsVersion(1).setValue("2gb"))))
        .isInstanceOf(ApplyResult.Conflict.class);
    assertThat(machine.settings()).containsEntry("maxmemory", "1gb");
  }

  private static MetadataEntry settings(PutSetting.Builder put) {
    return MetadataEntry.newBuilder().setPutSetting(put).build();
  }

  @Test
  void featureLevelRequiresSupportFromAllNodes() {
    apply(form());
    assertThat(apply(level(2))).isInstanceOf(ApplyResult.Conflict.class);
    allNodesSupport(2);
    assertThat(apply(level(2))).isInstanceOf(ApplyResult.Applied.class);
    assertThat(apply(level(1))).isInstanceOf(ApplyResult.Already.class);
    assertThat(apply(register(4)))
        .as("only supports level 1")
        .isInstanceOf(ApplyResult.Conflict.class);
  }

  private void allNodesSupport(int level) {
    for (int n = 1; n <= 3; n++) {
      apply(
          MetadataEntry.newBuilder()
              .setUpdateNode(
                  UpdateNode.newBuilder()
                      .setNode(Clusters.node(n, false).toBuilder().setFeatureLevel(level)))
              .build());
    }
  }

  /** Simulates a downgrade after the cluster's feature level was raised. */
  @Test
  void unsupportedFeatureLevelStopsReplica() {
    int tooNew = MetadataStateMachine.FEATURE_LEVEL + 1;
    apply(form());
    allNodesSupport(tooNew);
    assertThatThrownBy(() -> apply(level(tooNew)))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("feature level " + tooNew);
    byte[] snapshot =
        MetadataSnapshot.encode(machine.state().toBuilder().setFeatureLevel(tooNew).build());
    assertThatThrownBy(() -> MetadataSnapshot.decode(snapshot))
        .isInstanceOf(MetadataSnapshot.Corrupt.class)
        .hasMessageContaining("feature level " + tooNew);
  }

  @Test
  void unknownEntryKindStopsReplica() {
    assertThatThrownBy(() -> machine.apply(1, ByteBuffer.allocate(0)))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("feature level");
    assertThatThrownBy(() -> machine.apply(1, ByteBuffer.wrap(new byte[] {(byte) 0xff, 1, 2})))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("is corrupt");
  }

  @Test
  void lastMetadataVoterCannotBeRemoved() {
    apply(form());
    apply(changeVoter(1, false));
    apply(changeVoter(2, false));
    assertThat(apply(changeVoter(3, false))).isInstanceOf(ApplyResult.Conflict.class);
  }

  private static MetadataEntry changeVoter(int node, boolean voter) {
    return MetadataEntry.newBuilder()
        .setChangeMetadataVoter(
            ChangeMetadataVoter.newBuilder().setNode(nodeId(node)).setVoter(voter))
        .build();
  }

  private static MetadataEntry setting(String name, String value, long ifVersion) {
    return MetadataEntry.newBuilder()
        .setPutSetting(
            PutSetting.newBuilder().setName(name).setValue(value).setIfSettingsVersion(ifVersion))
        .build();
  }

  private static MetadataEntry level(int level) {
    return MetadataEntry.newBuilder()
        .setRaiseFeatureLevel(RaiseFeatureLevel.newBuilder().setLevel(level))
        .build();
  }
}
