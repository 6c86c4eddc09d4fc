package io.flotilla.statemachine.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.proto.metadata.AddShard;
import io.flotilla.proto.metadata.Barrier;
import io.flotilla.proto.metadata.BeginOperation;
import io.flotilla.proto.metadata.ChangeMetadataVoter;
import io.flotilla.proto.metadata.Check;
import io.flotilla.proto.metadata.EndStep;
import io.flotilla.proto.metadata.Library;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataEntry.ChangeCase;
import io.flotilla.proto.metadata.MoveSlots;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.PreferLeaders;
import io.flotilla.proto.metadata.PutLibrary;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.proto.metadata.PutUser;
import io.flotilla.proto.metadata.RaiseFeatureLevel;
import io.flotilla.proto.metadata.ReplaceLibraries;
import io.flotilla.proto.metadata.Reshaping;
import io.flotilla.proto.metadata.SlotRange;
import io.flotilla.proto.metadata.Step;
import io.flotilla.proto.metadata.StopOperation;
import io.flotilla.proto.metadata.UpdateNode;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Log entries and snapshots must stay readable by every later release, byte for byte.
 *
 * <p>The golden file holds one line per entry of a history that uses every kind, followed by the
 * final snapshot. To add a kind, append to {@link #history}, and write a new file under the next
 * level's name with {@code -Dgolden.write=true}. Never change an existing line.
 */
final class MetadataGoldenTest {
  private static String file(int level) {
    return "/golden/metadata/level-" + level + ".hex";
  }

  private static List<MetadataEntry> history(int level) {
    List<MetadataEntry> h = new ArrayList<>();
    h.add(MetadataEntry.newBuilder().setBarrier(Barrier.getDefaultInstance()).build());
    h.add(Clusters.form());
    h.add(Clusters.register(4).toBuilder().setIfVersion(2).build());
    h.add(
        MetadataEntry.newBuilder()
            .setUpdateNode(
                UpdateNode.newBuilder()
                    .setNode(
                        Clusters.node(4, false).toBuilder().setClient(Clusters.endpoint(6379))))
            .build());
    h.add(Clusters.replaceReplica(2, 3, 4));
    h.add(
        MetadataEntry.newBuilder()
            .setChangeMetadataVoter(
                ChangeMetadataVoter.newBuilder().setNode(Clusters.nodeId(4)).setVoter(true))
            .build());
    h.add(Clusters.register(5));
    h.add(Clusters.retire(5));
    h.add(
        MetadataEntry.newBuilder()
            .setAddShard(AddShard.newBuilder().setShard(Clusters.shard(3, 1)))
            .build());
    h.add(Clusters.recordLeader(0, 7, 2));
    h.add(
        MetadataEntry.newBuilder()
            .setPreferLeaders(
                PreferLeaders.newBuilder()
                    .addPreferences(
                        PreferLeaders.Preference.newBuilder()
                            .setShard(Clusters.shardId(0))
                            .setNode(Clusters.nodeId(2))))
            .build());
    h.add(
        MetadataEntry.newBuilder()
            .setPutSetting(
                PutSetting.newBuilder()
                    .setName("maxmemory")
                    .setValue("1073741824")
                    .setIfSettingsVersion(0))
            .build());
    h.add(
        MetadataEntry.newBuilder()
            .setRaiseFeatureLevel(RaiseFeatureLevel.newBuilder().setLevel(1))
            .build());
    h.add(Clusters.begin("m1", 0, 9, 0, 3));
    h.add(Clusters.decide("m1", true));
    h.add(Clusters.begin("m2", 20, 29, 0, 3));
    h.add(Clusters.end("m1"));
    h.add(
        MetadataEntry.newBuilder()
            .setPutUser(
                PutUser.newBuilder()
                    .setName("ann")
                    .setRules(ByteString.copyFromUtf8("on ~* +@all"))
                    .setIfUserVersion(0))
            .build());
    h.add(
        MetadataEntry.newBuilder()
            .setPutLibrary(
                PutLibrary.newBuilder()
                    .setName("lib")
                    .setCode(ByteString.copyFromUtf8("#!lua name=lib")))
            .build());
    h.add(MetadataEntry.newBuilder().setCheck(Check.newBuilder().setId(42)).build());
    if (level >= 2) {
      h.add(
          MetadataEntry.newBuilder()
              .setReplaceLibraries(
                  ReplaceLibraries.newBuilder()
                      .addLibraries(
                          Library.newBuilder()
                              .setName("other")
                              .setCode(ByteString.copyFromUtf8("#!lua name=other"))))
              .build());
      h.add(
          MetadataEntry.newBuilder()
              .setBeginOperation(
                  BeginOperation.newBuilder()
                      .setRequest("r")
                      .setNowMillis(5)
                      .setMoveSlots(
                          MoveSlots.newBuilder()
                              .addSlots(SlotRange.newBuilder().setFirst(40).setLast(49))
                              .setToShard(Clusters.shardId(1))))
              .build());
      h.add(
          MetadataEntry.newBuilder()
              .setStopOperation(StopOperation.newBuilder().setNumber(1).setNowMillis(6))
              .build());
      Reshaping.Builder plan =
          Reshaping.newBuilder()
              .setWhat("grow")
              .addSteps(Step.newBuilder().setAddShard(Clusters.shard(4, 1)))
              .addSteps(
                  Step.newBuilder()
                      .setMoveReplica(
                          Step.ReplicaMove.newBuilder()
                              .setShard(Clusters.shardId(0))
                              .setTo(Clusters.nodeId(4))))
              .addSteps(Step.newBuilder().setRemoveShard(Clusters.shardId(4)));
      h.add(
          MetadataEntry.newBuilder()
              .setBeginOperation(BeginOperation.newBuilder().setRequest("s").setReshaping(plan))
              .build());
      for (int step = 0; step < plan.getStepsCount(); step++) {
        h.add(
            MetadataEntry.newBuilder()
                .setEndStep(
                    EndStep.newBuilder()
                        .setOperation(2)
                        .setStep(step)
                        .setNowMillis(7)
                        .addVoters(Clusters.nodeId(4))
                        .setTerm(8)
                        .setIndex(9))
                .build());
      }
    }
    if (level >= 3) {
      for (int n = 1; n <= 4; n++) {
        Node.Builder node =
            Clusters.node(n, false).toBuilder()
                .setFeatureLevel(3)
                .setPlain(Clusters.endpoint(7500 + n))
                .setSentinel(Clusters.endpoint(7600 + n));
        h.add(
            MetadataEntry.newBuilder()
                .setUpdateNode(UpdateNode.newBuilder().setNode(node))
                .build());
      }
      h.add(
          MetadataEntry.newBuilder()
              .setRaiseFeatureLevel(RaiseFeatureLevel.newBuilder().setLevel(3))
              .build());
      h.add(Clusters.nameMaster(1, 0));
      h.add(Clusters.nameMaster(2, 1));
    }
    if (level >= 4) {
      for (int n = 1; n <= 4; n++) {
        Node.Builder node = Clusters.node(n, false).toBuilder().setFeatureLevel(4);
        h.add(
            MetadataEntry.newBuilder()
                .setUpdateNode(UpdateNode.newBuilder().setNode(node))
                .build());
      }
      h.add(
          MetadataEntry.newBuilder()
              .setRaiseFeatureLevel(RaiseFeatureLevel.newBuilder().setLevel(4))
              .build());
      h.add(
          MetadataEntry.newBuilder()
              .setPutLiveMigration(LiveMigrationRegistryTest.copying(1))
              .build());
      h.add(MetadataEntry.newBuilder().setPutArchive(ArchiveRegistryTest.config(1, 7)).build());
    }
    if (level >= 5) {
      for (int n = 1; n <= 4; n++) {
        Node.Builder node = Clusters.node(n, false).toBuilder().setFeatureLevel(5);
        h.add(
            MetadataEntry.newBuilder()
                .setUpdateNode(UpdateNode.newBuilder().setNode(node))
                .build());
      }
      h.add(
          MetadataEntry.newBuilder()
              .setRaiseFeatureLevel(RaiseFeatureLevel.newBuilder().setLevel(5))
              .build());
      MetadataEntry.Builder create =
          SearchIndexRegistryTest.replace(0, 9, SearchIndexRegistryTest.index(0, "idx", "alias"))
              .toBuilder();
      create
          .getReplaceSearchIndexesBuilder()
          .setMigrationRun(LiveMigrationRegistryTest.copying(1).getRun());
      h.add(create.build());
    }
    return h;
  }

  @Test
  void historyUsesEveryKind() {
    Set<ChangeCase> used = EnumSet.noneOf(ChangeCase.class);
    history(MetadataStateMachine.FEATURE_LEVEL).forEach(e -> used.add(e.getChangeCase()));
    assertThat(used)
        .containsExactlyInAnyOrderElementsOf(
            EnumSet.complementOf(EnumSet.of(ChangeCase.CHANGE_NOT_SET)));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5})
  void entriesAndSnapshotMatchGoldenBytes(int level) throws IOException {
    MetadataStateMachine machine = new MetadataStateMachine();
    List<String> lines = new ArrayList<>();
    long index = 0;
    for (MetadataEntry entry : history(level)) {
      index++;
      ApplyResult result = machine.apply(index, entry);
      assertThat(result.done()).as("%s: %s", entry.getChangeCase(), result).isTrue();
      lines.add(entry.getChangeCase() + " " + HexFormat.of().formatHex(entry.toByteArray()));
    }
    lines.add("SNAPSHOT " + HexFormat.of().formatHex(MetadataSnapshot.encode(machine.state())));
    if (Boolean.getBoolean("golden.write")) {
      Files.write(Path.of("src/test/resources" + file(level)), lines);
    }
    assertThat(lines).containsExactlyElementsOf(golden(level));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5})
  void goldenBytesAreStillReadable(int level) throws Exception {
    List<String> lines = golden(level);
    MetadataStateMachine machine = new MetadataStateMachine();
    for (int i = 0; i < lines.size() - 1; i++) {
      byte[] entry = HexFormat.of().parseHex(lines.get(i).split(" ", 2)[1]);
      machine.apply(i + 1, java.nio.ByteBuffer.wrap(entry));
    }
    byte[] snapshot = HexFormat.of().parseHex(lines.getLast().split(" ", 2)[1]);
    assertThat(MetadataSnapshot.decode(snapshot)).isEqualTo(machine.state());
    assertThat(MetadataStateMachine.of(machine.state()).state()).isEqualTo(machine.state());
  }

  private static List<String> golden(int level) throws IOException {
    try (InputStream in = MetadataGoldenTest.class.getResourceAsStream(file(level))) {
      assertThat(in).as("golden file %s", file(level)).isNotNull();
      return new String(in.readAllBytes(), StandardCharsets.US_ASCII).lines().toList();
    }
  }
}
