package io.flotilla.node.metadata;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.metadata.ClusterJoin.InitialMember;
import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.proto.nodes.AdoptRequest;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.MissingMember;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.statemachine.metadata.MetadataStateMachine;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * A cluster must be bootstrapped exactly once, and a voter that lost its disk must never be
 * mistaken for a new one.
 */
final class ClusterJoinTest {
  private static final int ADMIN = 7300;

  @TempDir Path root;

  private final FakeNodes nodes = new FakeNodes();
  private final List<DataDirectory> opened = new ArrayList<>();
  private long nowNanos;
  private int featureLevel = FeatureLevel.FIRST;

  @AfterEach
  void close() throws IOException {
    for (DataDirectory directory : opened) {
      directory.close();
    }
  }

  /** A node process: its directory and its cluster join. */
  private record Started(DataDirectory directory, ClusterJoin clusterJoin) {
    @Nullable Membership membership() {
      return directory.membership();
    }

    FormationPlan plan() {
      return Objects.requireNonNull(membership()).getPlan();
    }
  }

  private static Endpoint admin(int n) {
    return new Endpoint("127.0.0.1", ADMIN + n);
  }

  private static List<InitialMember> members(int count) {
    return IntStream.rangeClosed(1, count)
        .mapToObj(n -> new InitialMember("n" + n, admin(n)))
        .toList();
  }

  private Node extraPorts = Node.getDefaultInstance();

  private Started start(int n, String directoryName, ClusterJoin.BootstrapConfig config)
      throws IOException {
    DataDirectory directory = DataDirectory.open(root.resolve(directoryName), "n" + n);
    opened.add(directory);
    ClusterJoin clusterJoin =
        new ClusterJoin(
            directory,
            FakeNodes.node(directory.nodeId().hex(), "n" + n, ADMIN + n).toBuilder()
                .setFeatureLevel(featureLevel)
                .mergeFrom(extraPorts)
                .build(),
            config,
            nodes,
            id -> false,
            () -> nowNanos);
    nodes.byEndpoint.put(admin(n), clusterJoin);
    return new Started(directory, clusterJoin);
  }

  private Started start(int n, int of) throws IOException {
    return start(n, "n" + n, new ClusterJoin.BootstrapConfig(members(of), 0, 0));
  }

  private void crash(Started node, int n) throws IOException {
    nodes.byEndpoint.remove(admin(n));
    opened.remove(node.directory());
    node.directory().close();
  }

  @Test
  void firstMemberPlansOnceAllAreEmpty() throws Exception {
    Started n1 = start(1, 3);
    Started n2 = start(2, 3);
    n1.clusterJoin().pollMembers();
    n2.clusterJoin().pollMembers();
    assertThat(n1.membership()).as("n3 does not respond").isNull();
    assertThat(n2.membership()).isNull();
    assertThat(n1.clusterJoin().state()).contains("n3");

    Started n3 = start(3, 3);
    n3.clusterJoin().pollMembers();
    n2.clusterJoin().pollMembers();
    assertThat(n3.membership()).as("only the first plans").isNull();
    n1.clusterJoin().pollMembers();
    n2.clusterJoin().pollMembers();
    n3.clusterJoin().pollMembers();
    assertThat(n2.plan()).isEqualTo(n1.plan());
    assertThat(n3.plan()).isEqualTo(n1.plan());
    assertThat(n1.clusterJoin().run()).isEqualTo(n1.membership());
  }

  @Test
  void metadataStateMachineAcceptsPlan() throws Exception {
    for (int size = 1; size <= 7; size++) {
      List<io.flotilla.proto.metadata.Node> all = new ArrayList<>();
      for (int n = 0; n < size; n++) {
        all.add(
            FakeNodes.node(
                Integer.toHexString(n + 10).repeat(40).substring(0, 40), "n" + n, ADMIN + n));
      }
      FormationPlan plan = BootstrapPlan.plan(all, 2 * size, 0, new java.security.SecureRandom());
      MetadataEntry entry = MetadataEntry.newBuilder().setFormCluster(plan.getCluster()).build();
      assertThat(new MetadataStateMachine().apply(1, entry))
          .isInstanceOf(ApplyResult.Applied.class);
      long voters =
          plan.getCluster().getNodesList().stream().filter(x -> x.getMetadataVoter()).count();
      assertThat(voters).isEqualTo(size >= 5 ? 5 : Math.min(3, size));
    }
  }

  @Test
  void crashedMemberAdoptsPlanAfterRestart() throws Exception {
    Started n1 = start(1, 2);
    Started n2 = start(2, 2);
    n1.clusterJoin().pollMembers();
    crash(n2, 2);

    Started back = start(2, 2);
    back.clusterJoin().pollMembers();
    assertThat(back.plan()).isEqualTo(n1.plan());
  }

  @Test
  void memberThatLostItsDiskCannotRejoinByName() throws Exception {
    Started n1 = start(1, 2);
    Started n2 = start(2, 2);
    n1.clusterJoin().pollMembers();
    n2.clusterJoin().pollMembers();
    assertThat(n2.membership()).isNotNull();
    crash(n2, 2);

    Started empty =
        start(2, "n2-after-the-fire", new ClusterJoin.BootstrapConfig(members(2), 0, 0));
    empty.clusterJoin().pollMembers();
    assertThat(empty.membership()).isNull();
    assertThat(empty.clusterJoin().state())
        .contains("flotilla node replace n2 -e " + admin(1))
        .contains(n1.plan().getCluster().getClusterId());
  }

  @Test
  void plannerThatLostItsDiskPlansNoSecondCluster() throws Exception {
    Started n1 = start(1, 3);
    Started n2 = start(2, 3);
    Started n3 = start(3, 3);
    n1.clusterJoin().pollMembers();
    n2.clusterJoin().pollMembers();
    FormationPlan plan = n2.plan();
    crash(n1, 1);

    Started empty =
        start(1, "n1-after-the-fire", new ClusterJoin.BootstrapConfig(members(3), 0, 0));
    empty.clusterJoin().pollMembers();
    assertThat(empty.membership()).isNull();
    n3.clusterJoin().pollMembers();
    assertThat(n3.plan()).as("learned from the member that has it").isEqualTo(plan);
  }

  private static GreetRequest missing(String name, boolean hasLeader) {
    return GreetRequest.newBuilder()
        .setNodeId("b".repeat(40))
        .setName("n2")
        .setMissing(
            MissingMember.newBuilder()
                .setClusterId("c".repeat(40))
                .setNodeId("a".repeat(40))
                .setName(name)
                .setAdmin(admin(1).toString())
                .setCallerAdmin(admin(2).toString())
                .setHasLeader(hasLeader))
        .build();
  }

  @Test
  void soleInitialMemberFormsNothingWhileAClusterMissesIt() throws Exception {
    Started n1 = start(1, 1);
    new MembershipProbe(FakeNodes.node("b".repeat(40), "n2", ADMIN + 2), nodes, response -> {})
        .probeMissing(
            Membership.newBuilder().setClusterId("c".repeat(40)).build(),
            false,
            List.of(FakeNodes.node("a".repeat(40), "n1", ADMIN + 1)));
    n1.clusterJoin().pollMembers();
    String advice = "flotilla node replace n1 -e " + admin(2);
    assertThat(n1.clusterJoin().state()).contains(advice);
    assertThatThrownBy(() -> n1.clusterJoin().init(List.of(admin(1)), 0, 0))
        .hasMessageContaining(advice);
    assertThat(n1.membership()).isNull();
  }

  @Test
  void nodesEmptiedOneAfterAnotherFormANewCluster() throws Exception {
    Started n1 = start(1, 2);
    n1.clusterJoin().greeting(missing("n1", false));
    start(2, 2);
    n1.clusterJoin().pollMembers();
    assertThat(n1.membership()).isNotNull();
  }

  @Test
  void onlyAClusterWithAQuorumStopsASuccessorOfSeveralNodes() throws Exception {
    Started n1 = start(1, 2);
    Started n2 = start(2, 2);
    n1.clusterJoin().pollMembers();
    FormationGuard guard = n1.clusterJoin().guard();
    assertThat(guard.revealsSecondCluster(missing("n1", true))).isTrue();
    assertThat(guard.revealsSecondCluster(missing("n1", false))).isFalse();
    assertThat(guard.revealsSecondCluster(missing("other", true))).as("a reused address").isFalse();
    GreetRequest recovered =
        missing("n1", true).toBuilder().setNodeId(n2.directory().nodeId().hex()).build();
    assertThat(guard.revealsSecondCluster(recovered)).isFalse();
  }

  /** As when a host name still resolves to an IP address that another cluster's pod has taken. */
  @Test
  void nodeOfTheSameNameThatFormedElsewhereIsNoSecondCluster() throws Exception {
    Started n1 = start(1, 1);
    n1.clusterJoin().pollMembers();
    GreetRequest.Builder request = missing("n1", true).toBuilder();
    request.getMissingBuilder().setAdmin("n1.staging.example:" + admin(1).port());
    assertThat(n1.clusterJoin().guard().revealsSecondCluster(request.build())).isFalse();
  }

  /** The founder gets its original volume back, after it has formed and grown a second cluster. */
  @Test
  void laterClusterDoesNotStopTheOriginal() throws Exception {
    Started n1 = start(1, 1);
    n1.clusterJoin().pollMembers();
    long formed = Objects.requireNonNull(n1.membership()).getJoinedMillis();
    GreetRequest.Builder request = missing("n1", true).toBuilder();
    request.getMissingBuilder().setCallerJoinedMillis(formed + 1);
    assertThat(n1.clusterJoin().guard().revealsSecondCluster(request.build())).isFalse();
    request.getMissingBuilder().setCallerJoinedMillis(formed - 1);
    assertThat(n1.clusterJoin().guard().revealsSecondCluster(request.build())).isTrue();
  }

  @Test
  void greetingForAnotherAddressDoesNotPreventFormation() throws Exception {
    Started n1 = start(1, 1);
    GreetRequest.Builder request = missing("n1", true).toBuilder();
    request.getMissingBuilder().setAdmin("n1.staging.example:" + admin(1).port());
    n1.clusterJoin().greeting(request.build());
    n1.clusterJoin().pollMembers();
    assertThat(n1.membership()).isNotNull();
  }

  @Test
  void onlyInitFormsAClusterAfterTheGreetingsHaveEnded() throws Exception {
    Started n1 = start(1, 1);
    nowNanos += Duration.ofHours(1).toNanos();
    n1.clusterJoin().greeting(missing("n1", true));
    assertThatThrownBy(() -> n1.clusterJoin().init(List.of(admin(1)), 0, 0))
        .hasMessageContaining("node replace");
    nowNanos += Duration.ofMinutes(1).toNanos();
    n1.clusterJoin().pollMembers();
    assertThat(n1.membership()).as("the caller may be partitioned").isNull();
    assertThat(n1.clusterJoin().init(List.of(admin(1)), 0, 0)).isEqualTo(n1.plan());
  }

  @ParameterizedTest
  @CsvSource({"1, 1", "2, 2", "0, 3"})
  void addingNodesRespectsTheReplicaCountOfInit(int requested, int expected) throws Exception {
    featureLevel = FeatureLevel.NEWEST;
    FormationPlan plan = start(1, 0).clusterJoin().init(List.of(admin(1)), 1, requested);
    MetadataState state = MetadataState.newBuilder().addAllSettings(plan.getSettingsList()).build();
    assertThat(BootstrapPlan.targetReplicas(state, 0)).isEqualTo(expected);
    MetadataState reset =
        MetadataState.newBuilder().addAllSettings(BootstrapPlan.INITIAL_SETTINGS).build();
    assertThat(MetadataLeaderTasks.initialSettings(plan, reset))
        .as("a reset is not undone")
        .isNull();
  }

  @Test
  void initialSettingsDoNotOverwriteAnOperatorsChange() throws Exception {
    featureLevel = FeatureLevel.NEWEST;
    FormationPlan plan = start(1, 0).clusterJoin().init(List.of(admin(1)), 1, 0);
    MetadataStateMachine machine = new MetadataStateMachine();
    var formed =
        machine.apply(1, MetadataEntry.newBuilder().setFormCluster(plan.getCluster()).build());
    MetadataEntry initial =
        requireNonNull(MetadataLeaderTasks.initialSettings(plan, machine.state()));
    PutSetting change =
        PutSetting.newBuilder().setName("flotilla-rebuild-after").setValue("7").build();

    assertThat(
            List.of(
                formed, machine.apply(2, MetadataEntry.newBuilder().setPutSetting(change).build())))
        .hasOnlyElementsOfType(ApplyResult.Applied.class);
    assertThat(machine.apply(3, initial)).isInstanceOf(ApplyResult.Conflict.class);
    assertThat(machine.settings()).containsEntry(change.getName(), "7");
  }

  @Test
  void nodeListedAfterTheFormationIsAdvisedToBeAdded() throws Exception {
    start(1, 1).clusterJoin().pollMembers();
    Started n2 = start(2, 2);
    n2.clusterJoin().pollMembers();
    assertThat(n2.clusterJoin().state())
        .contains("flotilla node add " + admin(2) + " -e " + admin(1));
  }

  @Test
  void initDefaultsToTheConfiguredCounts() throws Exception {
    ClusterJoin.BootstrapConfig config = new ClusterJoin.BootstrapConfig(List.of(), 5, 1);
    start(2, "n2", config);
    FormationPlan plan =
        start(1, "n1", config).clusterJoin().init(List.of(admin(1), admin(2)), 0, 0);
    assertThat(plan.getCluster().getShardsList())
        .hasSize(5)
        .allMatch(shard -> shard.getReplicasCount() == 1);
  }

  @Test
  void mismatchedSettingsPreventBootstrap() throws Exception {
    Started n1 = start(1, "n1", new ClusterJoin.BootstrapConfig(members(2), 4, 0));
    start(2, "n2", new ClusterJoin.BootstrapConfig(members(2), 5, 0));
    n1.clusterJoin().pollMembers();
    assertThat(n1.membership()).isNull();
    assertThat(n1.clusterJoin().state()).contains("cluster.shards");
  }

  @Test
  void wrongNodeAtMemberAddressPreventsBootstrap() throws Exception {
    Started n1 = start(1, 2);
    Started n9 = start(9, "n9", new ClusterJoin.BootstrapConfig(members(2), 0, 0));
    nodes.byEndpoint.put(admin(2), n9.clusterJoin());
    n1.clusterJoin().pollMembers();
    assertThat(n1.membership()).isNull();
    assertThat(n1.clusterJoin().state()).contains("n9, not n2");
  }

  @Test
  void copiedDirectoryPreventsBootstrap() throws Exception {
    Started n1 = start(1, 2);
    String id = n1.directory().nodeId().hex();
    ClusterJoin copy =
        new ClusterJoin(
            n1.directory(),
            FakeNodes.node(id, "n2", ADMIN + 2),
            new ClusterJoin.BootstrapConfig(members(2), 0, 0),
            nodes,
            x -> false);
    nodes.byEndpoint.put(admin(2), copy);
    n1.clusterJoin().pollMembers();
    assertThat(n1.membership()).isNull();
    assertThat(n1.clusterJoin().state()).contains("copied");
  }

  @ParameterizedTest
  @CsvSource({"false, 0, 0, 2", "true, 0, 0, 1", "true, 3, 0, 3", "true, 0, 4, 4"})
  void initCreatesOneShardForPlainPortsUnlessACountIsGiven(
      boolean plain, int requested, int configured, int shards) throws Exception {
    if (plain) {
      extraPorts = Node.newBuilder().setPlain(FakeNodes.node("", "", 6380).getAdmin()).build();
    }
    ClusterJoin.BootstrapConfig config = new ClusterJoin.BootstrapConfig(List.of(), configured, 0);
    start(2, "n2", config);
    FormationPlan plan =
        start(1, "n1", config).clusterJoin().init(List.of(admin(1), admin(2)), requested, 0);
    assertThat(plan.getCluster().getShardsCount()).isEqualTo(shards);
  }

  @Test
  void initBootstrapsNodesWithoutConfiguredMembers() throws Exception {
    ClusterJoin.BootstrapConfig none = new ClusterJoin.BootstrapConfig(List.of(), 0, 0);
    Started n1 = start(1, "n1", none);
    Started n2 = start(2, "n2", none);
    n1.clusterJoin().pollMembers();
    assertThat(n1.clusterJoin().state()).contains("flotilla init");

    FormationPlan plan = n1.clusterJoin().init(List.of(admin(1), admin(2)), 3, 2);
    assertThat(n2.plan()).isEqualTo(plan);
    assertThat(plan.getCluster().getShardsCount()).isEqualTo(3);
    assertThat(n1.clusterJoin().init(List.of(admin(1), admin(2)), 9, 9)).as("once").isEqualTo(plan);
    assertThatThrownBy(
            () -> start(3, "n3", none).clusterJoin().init(List.of(admin(3), admin(1)), 0, 0))
        .isInstanceOf(MetadataRpc.RejectedException.class)
        .hasMessageContaining("belongs to cluster");
  }

  @Test
  void adoptionChecksNodeIdAndIsIdempotent() throws Exception {
    Started n4 = start(4, "n4", new ClusterJoin.BootstrapConfig(List.of(), 0, 0));
    String cluster = "c".repeat(40);
    String group = "00000000-0000-4000-8000-000000000001";
    AdoptRequest right =
        AdoptRequest.newBuilder()
            .setClusterId(cluster)
            .setMetadataGroupId(group)
            .setNodeId(n4.directory().nodeId().hex())
            .build();
    assertThatThrownBy(
            () -> n4.clusterJoin().adopt(right.toBuilder().setNodeId("d".repeat(40)).build()))
        .isInstanceOf(MetadataRpc.RejectedException.class);
    n4.clusterJoin().adopt(right);
    n4.clusterJoin().adopt(right);
    assertThat(Objects.requireNonNull(n4.membership()).getClusterId()).isEqualTo(cluster);
    assertThatThrownBy(
            () -> n4.clusterJoin().adopt(right.toBuilder().setClusterId("e".repeat(40)).build()))
        .isInstanceOf(MetadataRpc.RejectedException.class)
        .hasMessageContaining("already");
  }
}
