package io.flotilla.node.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.flotilla.node.commands.IgnoredParameters;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.FakeLog;
import io.flotilla.node.metadata.MetadataClient;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.AdminGrpc.AdminBlockingStub;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.DrainRequest;
import io.flotilla.proto.admin.GetConfigRequest;
import io.flotilla.proto.admin.GetUpgradeRequest;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.ListOperationsRequest;
import io.flotilla.proto.admin.NodeProgram;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ReplaceNodeRequest;
import io.flotilla.proto.admin.ReplicaDigest;
import io.flotilla.proto.admin.ResetConfigRequest;
import io.flotilla.proto.admin.ResetConfigResponse;
import io.flotilla.proto.admin.SetConfigRequest;
import io.flotilla.proto.admin.ShardVerification;
import io.flotilla.proto.admin.SnapshotResult;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.admin.TakeSnapshotRequest;
import io.flotilla.proto.admin.TransferLeaderRequest;
import io.flotilla.proto.admin.TransferLeaderResponse;
import io.flotilla.proto.admin.VerifyRequest;
import io.flotilla.proto.admin.VerifyResponse;
import io.flotilla.proto.admin.VerifyVerdict;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.UpdateNode;
import io.flotilla.statemachine.ids.NodeId;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

/** Tests the cluster-wide results of admin calls under various behaviors of individual nodes. */
@Tag("slow")
class AdminServiceTest {
  private static final String N1 = ModelCluster.id(1);
  private static final String N2 = ModelCluster.id(2);
  private static final String N3 = ModelCluster.id(3);

  private final ScheduledExecutorService executor = Executors.newSingleThreadScheduledExecutor();
  private ModelCluster cluster;
  private AdminBlockingStub admin;

  @BeforeEach
  void setUp() throws IOException {
    cluster = new ModelCluster();
    ModelCluster.Process entryNode = cluster.process(N1);
    FakeLog elsewhere = new FakeLog(new NodeId(N2));
    elsewhere.leading = false;
    cluster.hints.offer(FakeLog.GROUP, new LeaderHint(1, new NodeId(N1)));
    MetadataClient client =
        new MetadataClient(
            elsewhere.group(new ClusterViews(), cluster.hints),
            cluster.hints,
            node -> new Endpoint("127.0.0.1", entryNode.port),
            cluster.nodeClient,
            executor);
    entryNode.clients.joined(
        new ClusterContext(ModelCluster.METADATA, cluster::state, cluster.hints, client));
    admin =
        cluster.nodeClient.probe(
            new Endpoint("127.0.0.1", entryNode.port),
            Duration.ofSeconds(30),
            AdminGrpc::newBlockingStub);
  }

  @AfterEach
  void tearDown() {
    cluster.close();
    executor.shutdownNow();
  }

  @Test
  void listingOperationsWithoutQuorumReportsNoChange() {
    cluster.hints.offer(FakeLog.GROUP, new LeaderHint(2, new NodeId(N2))); // it does not lead
    executor.shutdownNow(); // no retries

    assertThatThrownBy(() -> admin.listOperations(ListOperationsRequest.getDefaultInstance()))
        .hasMessageStartingWith("UNAVAILABLE: cannot read the operations")
        .hasMessageNotContaining("change");
  }

  @Test
  void verifyAlsoComparesMetadataReplicas() {
    VerifyResponse all = admin.verify(VerifyRequest.getDefaultInstance());
    assertThat(cluster.process(N1).verified.agreed()).as("counted for the metrics").isPositive();
    assertThat(all.getShardsList())
        .hasSize(2)
        .allMatch(s -> s.getVerdict() == VerifyVerdict.VERIFY_VERDICT_AGREE);
    assertThat(all.getMetadata().getVerdict()).isEqualTo(VerifyVerdict.VERIFY_VERDICT_AGREE);
    assertThat(all.getMetadata().getReplicasList())
        .extracting(ReplicaDigest::getNodeName)
        .containsExactly("n1", "n2", "n3");
    assertThat(all.getMetadata().getIndex()).isEqualTo(99);

    VerifyResponse metadata =
        admin.verify(VerifyRequest.newBuilder().addShards("metadata").build());
    assertThat(metadata.getShardsList()).isEmpty();
    assertThat(metadata.hasMetadata()).isTrue();
    VerifyResponse shard = admin.verify(VerifyRequest.newBuilder().addShards("1").build());
    assertThat(shard.getShardsList()).hasSize(1);
    assertThat(shard.hasMetadata()).isFalse();
  }

  @Test
  void upgradeStatusShowsRolledBackNodeBeforeItRegistersAgain() {
    cluster.apply(
        MetadataEntry.newBuilder()
            .setUpdateNode(
                UpdateNode.newBuilder()
                    .setNode(cluster.process(N2).node.toBuilder().setFeatureLevel(2)))
            .build());

    assertThat(admin.getUpgrade(GetUpgradeRequest.getDefaultInstance()).getNodesList())
        .extracting(NodeProgram::getFeatureLevel)
        .containsExactly(1, 1, 1);
  }

  @Test
  void verifyNamesReplicaWithDifferentMembership() {
    cluster.process(N1).members = "voters " + List.of(N1, N2, N3);
    cluster.process(N3).members = cluster.process(N1).members;
    assertThat(admin.verify(VerifyRequest.getDefaultInstance()).getShards(0).getVerdict())
        .isEqualTo(VerifyVerdict.VERIFY_VERDICT_AGREE);

    cluster.process(N2).members = "voters " + List.of(N1, N2, "unknown");
    ShardVerification shard = admin.verify(VerifyRequest.getDefaultInstance()).getShards(0);

    assertThat(shard.getVerdict()).isEqualTo(VerifyVerdict.VERIFY_VERDICT_DIFFER);
    assertThat(shard.getReplicasList())
        .filteredOn(replica -> !replica.getError().isEmpty())
        .map(replica -> replica.getNodeName() + ": " + replica.getError())
        .containsExactly("n2: different membership: voters [n1, n2, unknown]");
  }

  @Test
  void verifyDistinguishesMissingDigestFromMismatch() {
    cluster.process(N2).digest = null;
    assertThat(admin.verify(VerifyRequest.getDefaultInstance()).getMetadata().getVerdict())
        .isEqualTo(VerifyVerdict.VERIFY_VERDICT_INCOMPLETE);
    cluster.process(N3).digest = "d2";
    VerifyResponse differ = admin.verify(VerifyRequest.getDefaultInstance());
    assertThat(differ.getMetadata().getVerdict()).isEqualTo(VerifyVerdict.VERIFY_VERDICT_DIFFER);
    assertThat(differ.getShards(0).getVerdict()).isEqualTo(VerifyVerdict.VERIFY_VERDICT_DIFFER);
  }

  @Test
  void newNodeAtLostNodeAddressDoesNotCountAsLostNode() throws Exception {
    assertThat(status().getHealth()).isEqualTo(Health.HEALTH_OK);
    int port = cluster.process(N2).port;
    cluster.kill(N2);
    cluster.start(ModelCluster.id(9), "n2", port);
    ClusterStatus status = status();
    assertThat(status.getHealth()).isEqualTo(Health.HEALTH_DEGRADED);
    assertThat(status.getProblemsList()).contains("node n2 is unreachable");
  }

  /**
   * Regression test from a chaos run: a cluster was reported as "ok" although one shard had stopped
   * committing.
   */
  @Test
  void stalledLeaderIsReportedAsDown() {
    ModelCluster.Group shard =
        Objects.requireNonNull(
            cluster.groups.get(ClusterViewBuilder.group(cluster.state().getShards(1))));
    shard.waitsMillis = 5_000;
    assertThat(status().getHealth()).as("may be an election").isEqualTo(Health.HEALTH_OK);
    shard.waitsMillis = 7_300;
    ClusterStatus status = status();
    assertThat(status.getHealth()).isEqualTo(Health.HEALTH_DOWN);
    assertThat(status.getProblemsList())
        .containsExactly(
            "shard 1 has committed nothing for 7 s despite pending entries: 8192 slots"
                + " accept no writes");
    assertThat(status.getSlotsServed()).isEqualTo(8192);
    assertThat(status.getShards(1).getHealth()).isEqualTo(Health.HEALTH_DOWN);
    shard.waitsMillis = 0;
    assertThat(status().getHealth()).isEqualTo(Health.HEALTH_OK);
  }

  @Test
  void eachProblemHasItsRemedy() {
    cluster.kill(N2);
    ClusterStatus status = status();
    assertThat(status.getRemediesList()).hasSameSizeAs(status.getProblemsList());
    int index = status.getProblemsList().indexOf("node n2 is unreachable");
    assertThat(status.getRemedies(index).getCommand()).isEqualTo("flotilla node replace n2");
  }

  @Test
  void remedyUsesTheIdOfANodeWhoseNameAShellWouldInterpret() {
    NodeStatus node = NodeStatus.newBuilder().setName("a; b").setNodeId("0f").build();
    assertThat(Remedies.unreachable(node).getCommand()).isEqualTo("flotilla node replace 0f");
  }

  @Test
  void loadingNodeIsNotReportedAsUnreachable() {
    cluster.process(N2).loading = true;
    assertThat(status().getProblemsList())
        .contains("node n2 is not ready: is loading its data", "shard 0 has 2 of 3 replicas")
        .doesNotContain("node n2 is unreachable");
  }

  @Test
  void entriesSkippedByOnlySomeReplicasAreReported() {
    String entry = "00000000-0000-0002-0000-000000000000/3/17";
    cluster.process(N1).skippedEntries.add(entry);
    cluster.process(N3).skippedEntries.add(entry);
    assertThat(status().getProblemsList())
        .singleElement()
        .asString()
        .contains(entry)
        .contains("not by n2");
    cluster.process(N2).skippedEntries.add(entry);
    assertThat(status().getProblemsList()).isEmpty();
  }

  private ClusterStatus status() {
    return admin.status(StatusRequest.getDefaultInstance());
  }

  @Test
  void leadershipTransfersToNamedOrAnyOtherNode() {
    TransferLeaderResponse named =
        admin.transferLeader(
            TransferLeaderRequest.newBuilder().setShard("0").setToNode("n3").build());
    assertThat(named.getFromNodeId()).isEqualTo(N1);
    assertThat(named.getToNodeId()).isEqualTo(N3);
    assertThat(cluster.state().getShards(0).getPreferredLeader())
        .as("the balancer will not undo it")
        .isEqualTo(N3);
    TransferLeaderResponse any =
        admin.transferLeader(TransferLeaderRequest.newBuilder().setShard("metadata").build());
    assertThat(any.getFromNodeId()).isEqualTo(N1);
    assertThat(any.getToNodeId()).isNotEqualTo(N1);
    assertRejected(
        Status.Code.NOT_FOUND,
        () ->
            admin.transferLeader(
                TransferLeaderRequest.newBuilder().setShard("0").setToNode("n9").build()));
    assertRejected(
        Status.Code.NOT_FOUND,
        () -> admin.transferLeader(TransferLeaderRequest.newBuilder().setShard("7").build()));
  }

  @Test
  void rejectedTransferRestoresThePreferredLeader() {
    TransferLeaderRequest.Builder request = TransferLeaderRequest.newBuilder().setShard("0");
    assertThat(admin.transferLeader(request.setToNode("n2").build()).getToNodeId()).isEqualTo(N2);
    cluster.rejectsTransfers = true;
    assertRejected(
        Status.Code.FAILED_PRECONDITION,
        () -> admin.transferLeader(request.setToNode("n3").build()));
    assertThat(cluster.state().getShards(0).getPreferredLeader()).isEqualTo(N2);
  }

  private String length() {
    return admin
        .getConfig(GetConfigRequest.newBuilder().setPattern("set-max-listpack-entries").build())
        .getSettings(0)
        .getValue();
  }

  private long setLength(String value, long expectedVersion) {
    return admin
        .setConfig(
            SetConfigRequest.newBuilder()
                .setName("set-max-listpack-entries")
                .setValue(value)
                .setExpectedVersion(expectedVersion)
                .build())
        .getVersion();
  }

  private static ResetConfigRequest reset(String name, long expectedVersion) {
    return ResetConfigRequest.newBuilder()
        .setName(name)
        .setExpectedVersion(expectedVersion)
        .build();
  }

  @Test
  void settingWithoutEffectIsLoggedOnceWhenItChanges() {
    Logger logger = (Logger) LoggerFactory.getLogger(IgnoredParameters.class);
    ListAppender<ILoggingEvent> logged = new ListAppender<>();
    logged.start();
    logger.addAppender(logged);
    SetConfigRequest.Builder depth = SetConfigRequest.newBuilder().setName("list-compress-depth");
    try {
      setLength("7", 0);
      admin.setConfig(depth.setValue("0").build());
      assertThat(logged.list).isEmpty();
      admin.setConfig(depth.setValue("1").build());
      admin.setConfig(depth.setValue("2").build());
    } finally {
      logger.detachAppender(logged);
    }
    assertThat(logged.list)
        .extracting(ILoggingEvent::getFormattedMessage)
        .singleElement()
        .asString()
        .contains("has no effect: name=list-compress-depth.");
  }

  @Test
  void resetRestoresDefaultAndRemovesStoredSetting() {
    assertThat(length()).isEqualTo("128");
    long first = setLength("7", 0);
    assertThat(length()).isEqualTo("7");

    assertRejected(
        Status.Code.ABORTED, () -> admin.resetConfig(reset("set-max-listpack-entries", first + 1)));
    assertThat(length()).isEqualTo("7");
    ResetConfigResponse back = admin.resetConfig(reset("set-max-listpack-entries", first));
    assertThat(back.getPreviousValue()).isEqualTo("7");
    assertThat(back.getDefaultValue()).isEqualTo("128");
    assertThat(back.getVersion()).isGreaterThan(first);
    assertThat(length()).isEqualTo("128");
    assertThat(cluster.state().getSettingsList()).isEmpty();

    ResetConfigResponse again = admin.resetConfig(reset("set-max-listpack-entries", 0));
    assertThat(again.getPreviousValue()).as("nothing was set").isEqualTo("128");
  }

  @Test
  void invalidUnknownAndNodeSettingsAreRejected() {
    assertRejected(Status.Code.INVALID_ARGUMENT, () -> setLength("long", 0));
    assertThatThrownBy(() -> admin.resetConfig(reset("lenght", 0)))
        .isInstanceOfSatisfying(
            StatusRuntimeException.class,
            e -> {
              assertThat(e.getStatus().getCode()).isEqualTo(Status.Code.NOT_FOUND);
              assertThat(e.getStatus().getDescription())
                  .contains("cluster setting \"lenght\" not found");
            });
    assertThatThrownBy(() -> admin.resetConfig(reset("node.name", 0)))
        .isInstanceOfSatisfying(
            StatusRuntimeException.class,
            e -> {
              assertThat(e.getStatus().getCode()).isEqualTo(Status.Code.FAILED_PRECONDITION);
              assertThat(e.getStatus().getDescription()).contains("each node's config file");
            });
    assertThat(cluster.state().getSettingsList()).isEmpty();
  }

  /** The other nodes were not queried, so they must not be reported as failed. */
  @Test
  void localOnlyStatusReportsNoProblems() {
    ClusterStatus local = admin.status(StatusRequest.newBuilder().setLocalOnly(true).build());
    assertThat(local.getProblemsList()).isEmpty();
    assertThat(local.getHealth()).isEqualTo(Health.HEALTH_OK);
  }

  /** Regression test: the transfer was reported as done and then undone within a second. */
  @Test
  void transferToDrainedNodeIsRejected() {
    cluster.process(N2).drain(false);
    TransferLeaderRequest request =
        TransferLeaderRequest.newBuilder().setShard("0").setToNode("n2").build();
    assertThatThrownBy(() -> admin.transferLeader(request)).hasMessageContaining("n2 is drained");
  }

  /**
   * Regression test: with all nodes drained, leaderships kept moving and no node was ready for a
   * load balancer.
   */
  @Test
  void lastEligibleLeaderCannotBeDrained() {
    cluster.process(N2).drain(false);
    assertThat(admin.drain(DrainRequest.getDefaultInstance()).getTransferred()).isZero();
    DrainRequest undrain = DrainRequest.newBuilder().setUndrain(true).build();
    assertThat(admin.drain(undrain).getTransferred()).isZero();
    cluster.kill(N3);
    assertThatThrownBy(() -> admin.drain(DrainRequest.getDefaultInstance()))
        .isInstanceOfSatisfying(
            StatusRuntimeException.class,
            e -> {
              assertThat(e.getStatus().getCode()).isEqualTo(Status.Code.FAILED_PRECONDITION);
              assertThat(e.getStatus().getDescription())
                  .contains("shard 0: n2 is drained, n3 is unreachable");
            });
  }

  @Test
  void nodeForwardsItsOwnReplacement() throws Exception {
    ModelCluster.Process fresh = cluster.start(ModelCluster.id(9), "n4", 0);
    ReplaceNodeRequest request =
        ReplaceNodeRequest.newBuilder()
            .setOldNode("n1")
            .setNewAdmin(
                io.flotilla.proto.admin.Endpoint.newBuilder()
                    .setHost("127.0.0.1")
                    .setPort(fresh.port))
            .build();
    assertThatThrownBy(() -> admin.replaceNode(request).next())
        .as("neither of the other nodes has joined")
        .hasMessageContaining("no other node is responding");

    // The request passes n2, which still has not joined. Only a coordinator calls the new node.
    cluster
        .process(N3)
        .clients
        .joined(Objects.requireNonNull(cluster.process(N1).clients.context()));
    cluster.kill(ModelCluster.id(9));
    assertThatThrownBy(
            () -> admin.withDeadlineAfter(8, TimeUnit.SECONDS).replaceNode(request).next())
        .hasMessageContaining("First start the replacement for n1");
  }

  @Test
  void snapshotRunsOnSelectedReplicasAndReportsFailures() {
    assertThat(admin.takeSnapshot(TakeSnapshotRequest.getDefaultInstance()).getResultsList())
        .hasSize(9)
        .allMatch(r -> r.getIndex() == 77 && r.getError().isEmpty());
    cluster.kill(N2);
    assertThat(
            admin
                .takeSnapshot(TakeSnapshotRequest.newBuilder().addShards("metadata").build())
                .getResultsList())
        .hasSize(3)
        .filteredOn(r -> !r.getError().isEmpty())
        .extracting(SnapshotResult::getNodeName)
        .containsExactly("n2");
    assertThat(
            admin
                .takeSnapshot(
                    TakeSnapshotRequest.newBuilder().addShards("metadata").addNodes("n2").build())
                .getResults(0)
                .getError())
        .as("not gRPC's default message")
        .isEqualTo("it is not responding");
  }

  /**
   * Regression test: ten million keys under load took longer than the fixed 30 s node-to-node
   * timeout, regardless of the operator's deadline. The margin leaves time for the response.
   */
  @Test
  void snapshotTimeoutIsSlightlyBelowCallerDeadline() {
    AdminBlockingStub longTimeout =
        cluster.nodeClient.probe(
            new Endpoint("127.0.0.1", cluster.process(N1).port),
            Duration.ofMinutes(10),
            AdminGrpc::newBlockingStub);
    assertThat(longTimeout.takeSnapshot(TakeSnapshotRequest.getDefaultInstance()).getResultsList())
        .allMatch(r -> r.getError().isEmpty());
    assertThat(cluster.process(N2).snapshotTimeout)
        .isBetween(Duration.ofMinutes(9), Duration.ofMinutes(10).minusSeconds(1));
  }

  @Test
  void nodeWithoutClusterServesOnlyIdentify() {
    AdminBlockingStub unformed =
        cluster.nodeClient.probe(
            new Endpoint("127.0.0.1", cluster.process(N2).port),
            Duration.ofSeconds(30),
            AdminGrpc::newBlockingStub);
    assertThat(unformed.identify(IdentifyRequest.getDefaultInstance()).getName()).isEqualTo("n2");
    assertRejected(
        Status.Code.FAILED_PRECONDITION, () -> unformed.status(StatusRequest.getDefaultInstance()));
  }

  private static void assertRejected(
      Status.Code code, org.assertj.core.api.ThrowableAssert.ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            StatusRuntimeException.class, e -> assertThat(e.getStatus().getCode()).isEqualTo(code));
  }
}
