package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.local.LocalCluster;
import io.flotilla.cli.local.LocalClusterPlan;
import io.flotilla.cli.output.MessageJson;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.DrainResponse;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportCounts;
import io.flotilla.proto.admin.ImportExisting;
import io.flotilla.proto.admin.ImportLeftOut;
import io.flotilla.proto.admin.ImportLeftOutReason;
import io.flotilla.proto.admin.ImportPlace;
import io.flotilla.proto.admin.ImportProgress;
import io.flotilla.proto.admin.ImportTypeCount;
import io.flotilla.proto.admin.InitRequest;
import io.flotilla.proto.admin.ListShardsRequest;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.NodeProgram;
import io.flotilla.proto.admin.ReplaceNodeProgress;
import io.flotilla.proto.admin.ReplaceNodeRequest;
import io.flotilla.proto.admin.ReplaceNodeState;
import io.flotilla.proto.admin.ResetConfigRequest;
import io.flotilla.proto.admin.SetConfigRequest;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.admin.StopRequest;
import io.flotilla.proto.admin.TakeSnapshotRequest;
import io.flotilla.proto.admin.TransferLeaderRequest;
import io.flotilla.proto.admin.UpgradeStatus;
import io.flotilla.proto.admin.VerifyResponse;
import io.flotilla.proto.admin.VerifyVerdict;
import io.flotilla.testing.TestTimeouts;
import io.grpc.BindableService;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * Runs full command lines against an in-process admin service and checks requests, output and exit
 * codes.
 */
final class CommandsTest {
  private static final ObjectMapper JSON = new ObjectMapper();

  @TempDir private Path directory = Path.of("");

  @AutoClose private final InProcessNetwork network = new InProcessNetwork();
  private final Map<String, String> environment = new HashMap<>();
  private final StringWriter out = new StringWriter();
  private final StringWriter err = new StringWriter();
  private final List<String> tokens = new CopyOnWriteArrayList<>();
  private final FakeAdmin admin = new FakeAdmin();

  /** Serves the service in process, under the name 127.0.0.1 and this port. */
  private void serve(int port, BindableService service) throws IOException {
    network.serve(
        "127.0.0.1:" + port,
        service,
        new ServerInterceptor() {
          @Override
          public <Q, A> ServerCall.Listener<Q> interceptCall(
              ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
            String token =
                headers.get(Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER));
            tokens.add(token == null ? "none" : token);
            return next.startCall(call, headers);
          }
        });
  }

  private int execute(String... args) {
    return network.execute(out, err, environment, directory, args);
  }

  private int executeAt7300(String... args) throws IOException {
    serve(7300, admin);
    environment.put("FLOTILLA_ENDPOINTS", "127.0.0.1:7300");
    return execute(args);
  }

  @ParameterizedTest
  @CsvSource({"100, 1", "101, 3"})
  void checkRepeatsStatusThatMeasuredClocksPoorly(int errorMillis, int calls) throws IOException {
    ClusterStatus.Builder status = admin.status.toBuilder();
    status.getNodesBuilder(0).getClockBuilder().setErrorMillis(errorMillis);
    admin.status = status.build();

    executeAt7300("check");

    assertThat(admin.requests).filteredOn(StatusRequest.class::isInstance).hasSize(calls);
    assertThat(out.toString()).containsPattern("backup +unknown");
  }

  @Test
  void statusExitCodeReflectsHealth() throws IOException {
    assertThat(executeAt7300("status")).isEqualTo(ExitCode.DEGRADED.number());
    assertThat(out.toString())
        .contains("degraded")
        .contains("Node n3 does not answer")
        .doesNotContain("\u001b");
    admin.status = Examples.healthy();
    assertThat(execute("status")).isEqualTo(0);
    admin.status = Examples.status().toBuilder().setHealth(Health.HEALTH_DOWN).build();
    assertThat(execute("status")).isEqualTo(ExitCode.DOWN.number());
  }

  @Test
  void jsonOutputUsesApiFieldNames() throws IOException {
    assertThat(executeAt7300("status", "-o", "json")).isEqualTo(ExitCode.DEGRADED.number());
    JsonNode json = JSON.readTree(out.toString());
    assertThat(json.toString()).isEqualTo(MessageJson.of(Examples.status()).toString());
    assertThat(json.at("/nodes/2/reachable").asBoolean(true)).isFalse();
    assertThat(json.at("/health").asString()).isEqualTo("degraded");
  }

  @Test
  void viewCommandsSendRequests() throws IOException {
    assertThat(executeAt7300("nodes")).isEqualTo(0);
    assertThat(execute("shards", "1", "--replicas", "--local")).isEqualTo(0);
    assertThat(execute("slots")).isEqualTo(0);
    assertThat(execute("config", "get", "write.*")).isEqualTo(0);
    assertThat(execute("node", "show")).isEqualTo(0);
    assertThat(admin.requests.get(1))
        .isEqualTo(ListShardsRequest.newBuilder().addShards("1").setLocalOnly(true).build());
    assertThat(out.toString()).contains("8191 slots have no owner").contains("write.linger-micros");
  }

  @Test
  void listsAndValuesAreAcceptedAsPrinted() throws IOException {
    assertThat(executeAt7300("shards", "0,1", "--color", "OFF", "--timeout", "1m 5s")).isZero();
    assertThat(execute("config", "set", "a", "512", "MB", "--wide")).isZero();
    assertThat(execute("-e", "127.0.0.1:7300, 127.0.0.1:7301", "config", "set", "a", "-2"))
        .isZero();
    assertThat(execute("status", "-e", ",")).isEqualTo(2);
    assertThat(admin.requests)
        .containsExactly(
            ListShardsRequest.newBuilder().addShards("0").addShards("1").build(),
            SetConfigRequest.newBuilder().setName("a").setValue("512 MB").build(),
            SetConfigRequest.newBuilder().setName("a").setValue("-2").build());
  }

  @Test
  void changeCommandsSendRequestsAndPrintResults() throws IOException {
    assertThat(executeAt7300("transfer-leader", "2", "--to", "n2", "--timeout", "3s")).isEqualTo(0);
    assertThat(out.toString())
        .isEqualTo("Shard 2: n2 is the leader in term 8 (was n1), took 137 ms.\n");
    assertThat(execute("config", "set", "a.b", "c", "--expect-version", "12")).isEqualTo(0);
    assertThat(execute("config", "reset", "a.b", "--expect-version", "13")).isEqualTo(0);
    assertThat(out.toString()).endsWith("a.b reset to 128 on all nodes (was 500).\n");
    assertThat(execute("snapshot", "metadata", "--node", "n1", "--node", "n2")).isEqualTo(0);
    assertThat(execute("init", "127.0.0.1:7300", "127.0.0.1:7301", "--shards", "2")).isEqualTo(0);
    assertThat(admin.requests)
        .containsExactly(
            TransferLeaderRequest.newBuilder()
                .setShard("2")
                .setToNode("n2")
                .setTimeoutMillis(3000)
                .build(),
            SetConfigRequest.newBuilder()
                .setName("a.b")
                .setValue("c")
                .setExpectedVersion(12)
                .build(),
            ResetConfigRequest.newBuilder().setName("a.b").setExpectedVersion(13).build(),
            StatusRequest.getDefaultInstance(), // for the default timeout
            TakeSnapshotRequest.newBuilder()
                .addShards("metadata")
                .addNodes("n1")
                .addNodes("n2")
                .build(),
            InitRequest.newBuilder()
                .addAdmins(new HostPort("127.0.0.1", 7300).toEndpoint())
                .addAdmins(new HostPort("127.0.0.1", 7301).toEndpoint())
                .setShards(2)
                .build());
    assertThat(out.toString()).contains("is the leader in term 8").contains("took 137 ms");
  }

  @Test
  void upgradeShowsStatusAndFinalizes() throws IOException {
    admin.upgrade =
        UpgradeStatus.newBuilder()
            .setFeatureLevel(1)
            .setNewestLevel(2)
            .addNodes(NodeProgram.newBuilder().setName("n1").setVersion("0.2.0").setFeatureLevel(2))
            .build();
    assertThat(executeAt7300("upgrade", "status")).isEqualTo(0);
    assertThat(out.toString()).contains("0.2.0").contains("`flotilla upgrade finalize`");
    assertThat(execute("upgrade", "hold")).isZero();
    assertThat(admin.requests)
        .contains(
            SetConfigRequest.newBuilder().setName("flotilla-upgrade-hold").setValue("1").build());
    admin.upgrade = admin.upgrade.toBuilder().setFeatureLevel(2).build();
    assertThat(execute("upgrade", "hold")).isEqualTo(ExitCode.REFUSED.number());
    assertThat(execute("upgrade", "finalize")).isEqualTo(0);
    assertThat(out.toString())
        .endsWith(
            "The cluster is at feature level 2 (was 1).\nShard 1 will be upgraded as soon"
                + " as it has a leader.\n");
    admin.fail(Status.FAILED_PRECONDITION.withDescription("n2 is old"), "old-program", false);
    assertThat(execute("upgrade", "finalize")).isEqualTo(ExitCode.REFUSED.number());
  }

  @ParameterizedTest
  @EnumSource(
      names = {"VERIFY_VERDICT_AGREE", "VERIFY_VERDICT_DIFFER", "VERIFY_VERDICT_INCOMPLETE"})
  void verifyExitCodeReflectsVerdict(VerifyVerdict verdict) throws IOException {
    admin.verification = Examples.verification(verdict);
    ExitCode expected =
        switch (verdict) {
          case VERIFY_VERDICT_AGREE -> ExitCode.OK;
          case VERIFY_VERDICT_DIFFER -> ExitCode.DIVERGED;
          default -> ExitCode.INCOMPLETE;
        };
    assertThat(executeAt7300("verify")).isEqualTo(expected.number());
  }

  @Test
  void verifyIncludesMetadataGroup() throws IOException {
    VerifyResponse agree = Examples.verification(VerifyVerdict.VERIFY_VERDICT_AGREE);
    admin.verification = withMetadata(agree, VerifyVerdict.VERIFY_VERDICT_DIFFER);
    assertThat(executeAt7300("verify")).isEqualTo(ExitCode.DIVERGED.number());
    admin.verification = withMetadata(agree, VerifyVerdict.VERIFY_VERDICT_INCOMPLETE);
    assertThat(execute("verify")).isEqualTo(ExitCode.INCOMPLETE.number());
  }

  private static VerifyResponse withMetadata(VerifyResponse response, VerifyVerdict verdict) {
    return response.toBuilder()
        .setMetadata(response.getMetadata().toBuilder().setVerdict(verdict))
        .build();
  }

  @Test
  void verifyWithoutResultsIsIncomplete() throws IOException {
    assertThat(executeAt7300("verify")).isEqualTo(ExitCode.INCOMPLETE.number());
  }

  @Test
  void snapshotIsIncompleteIfOneReplicaFails() throws IOException {
    admin.snapshots = Examples.snapshots();
    assertThat(executeAt7300("snapshot")).isEqualTo(ExitCode.INCOMPLETE.number());
  }

  @ParameterizedTest
  @CsvSource({
    // status code, trailer reason, trailer outcome_unknown, exit codes of a read and of a change
    "INVALID_ARGUMENT,     bad,       false, 2, 2",
    "NOT_FOUND,            no-shard,  false, 1, 1",
    "FAILED_PRECONDITION,  unformed,  false, 1, 1",
    "ABORTED,              changed,   false, 1, 1",
    "UNAUTHENTICATED,      '',        false, 1, 1",
    "UNAVAILABLE,          no-leader, false, 3, 3",
    "UNAVAILABLE,          '',        false, 3, 4",
    "DEADLINE_EXCEEDED,    '',        false, 3, 4",
    "DEADLINE_EXCEEDED,    slow,      true,  4, 4",
    "INTERNAL,             fault,     true,  4, 4",
    "INTERNAL,             '',        false, 1, 4",
    "UNKNOWN,              '',        false, 1, 4",
  })
  void rpcFailuresMapToExitCodes(
      Status.Code code, String reason, boolean unknown, int readExitCode, int changeExitCode)
      throws IOException {
    admin.fail(
        Status.fromCode(code).withDescription("Something about the cluster"), reason, unknown);
    assertThat(executeAt7300("slots")).isEqualTo(readExitCode);
    assertThat(execute("transfer-leader", "1")).isEqualTo(changeExitCode);
    assertThat(err.toString()).contains("flotilla: Something about the cluster.");
    if (changeExitCode == ExitCode.UNKNOWN_OUTCOME.number()) {
      assertThat(err.toString()).contains("Check the cluster's state before retrying");
    }
  }

  @Test
  void resetRejectsUnknownSetting() throws IOException {
    admin.fail(
        Status.NOT_FOUND.withDescription("no setting of the cluster is called \"a.b\""),
        "unknown-setting",
        false);
    assertThat(executeAt7300("config", "reset", "a.b")).isEqualTo(1);
    assertThat(err.toString()).contains("setting of the cluster is called \"a.b\"");
    assertThat(out.toString()).isEmpty();
    assertThat(execute("config", "reset")).as("without a name").isEqualTo(2);
  }

  @Test
  void failuresPrintAsJson() throws IOException {
    admin.fail(Status.NOT_FOUND.withDescription("There is no shard 9"), "unknown-shard", false);
    assertThat(executeAt7300("shards", "9", "--output", "json")).isEqualTo(1);
    JsonNode error = JSON.readTree(err.toString());
    assertThat(error.path("error").asString()).isEqualTo("unknown-shard");
    assertThat(error.path("message").asString()).isEqualTo("There is no shard 9.");
    assertThat(error.path("exit_code").asInt()).isEqualTo(1);
    assertThat(out.toString()).isEmpty();
  }

  @Test
  void prefersServingNode() throws IOException {
    FakeAdmin unformed = new FakeAdmin();
    unformed.identity =
        unformed.identity.toBuilder().setPhase(NodePhase.NODE_PHASE_UNFORMED).build();
    serve(7301, unformed);
    serve(7302, admin);
    assertThat(
            execute("slots", "-e", "127.0.0.1:7301", "-e", "127.0.0.1:7302", "-e", "127.0.0.1:1"))
        .isEqualTo(0);
    assertThat(admin.requests).hasSize(1);
    assertThat(unformed.requests).isEmpty();
  }

  @Test
  void prefersSlowMemberToNodeOutsideTheCluster() throws IOException {
    FakeAdmin unformed = new FakeAdmin();
    unformed.identity =
        unformed.identity.toBuilder().setPhase(NodePhase.NODE_PHASE_UNFORMED).build();
    admin.identity = admin.identity.toBuilder().setPhase(NodePhase.NODE_PHASE_DRAINED).build();
    admin.identifyExecutor = CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS);
    serve(7301, unformed);
    serve(7302, admin);
    assertThat(execute("slots", "-e", "127.0.0.1:7301", "-e", "127.0.0.1:7302")).isZero();
    assertThat(admin.requests).hasSize(1);
    assertThat(unformed.requests).isEmpty();
  }

  @Test
  void sendsTokenWithEveryCall() throws IOException {
    assertThat(executeAt7300("slots", "--token", "s3cret")).isEqualTo(0);
    environment.put("FLOTILLA_TOKEN", "other");
    assertThat(execute("slots")).isEqualTo(0);
    assertThat(tokens)
        .containsExactly("Bearer s3cret", "Bearer s3cret", "Bearer other", "Bearer other");
  }

  /** {@code FLOTILLA_TOKEN=$(cat token)} ends in CR if the file was saved on Windows. */
  @Test
  void normalizesTokenFromFile() throws IOException {
    environment.put("FLOTILLA_TOKEN", "\ufeffs3cret\r");
    assertThat(executeAt7300("slots")).isEqualTo(0);
    assertThat(tokens).containsOnly("Bearer s3cret");
    environment.remove("FLOTILLA_TOKEN");
    Files.writeString(directory.resolve("token"), "of the node\n");
    environment.put("FLOTILLA_SET_ADMIN_TOKEN_FILE", "token");
    tokens.clear();
    assertThat(execute("slots")).isEqualTo(0);
    assertThat(tokens).as("as in a node's container").containsOnly("Bearer of the node");
    assertThat(execute("slots", "--token", "s3crät")).isEqualTo(ExitCode.USAGE.number());
    assertThat(err.toString()).contains("ASCII").doesNotContain("s3cr");
  }

  @Test
  void findsInstalledNodeAndSendsItsTokenNowhereElse() throws IOException {
    assertThat(executeAt7300("slots")).isZero();
    environment.clear();
    Path token = directory.resolve("token");
    Files.writeString(
        Files.createDirectory(directory.resolve("etc")).resolve("node.yaml"),
        "listen:\n  # admin: 127.0.0.1:1\n  admin: 0.0.0.0:7300\nadmin:\n  token-file: " + token);
    assertThat(execute("slots")).isEqualTo(ExitCode.USAGE.number());
    assertThat(err.toString()).contains(token.toString(), "sudo").doesNotContain("flotilla up");

    Files.writeString(token, "installed\n");
    tokens.clear();
    assertThat(execute("slots")).isZero();
    assertThat(tokens).containsOnly("Bearer installed");

    tokens.clear();
    assertThat(execute("slots", "-e", "127.0.0.1:7300")).isZero();
    assertThat(execute("init", "127.0.0.1:7300")).isZero();
    assertThat(tokens).containsOnly("Bearer installed");

    tokens.clear();
    serve(7301, admin);
    assertThat(execute("slots", "-e", "127.0.0.1:7301")).isZero();
    assertThat(execute("slots", "-e", "127.0.0.1:7300,127.0.0.1:7301")).isZero();
    assertThat(execute("init", "127.0.0.1:7301")).isZero();
    assertThat(tokens).doesNotContain("Bearer installed");
    assertThat(execute("slots", "--dir", "misspelled")).isEqualTo(ExitCode.UNREACHABLE.number());
  }

  @Test
  void localClusterOfAnotherAccountGetsNoToken() throws IOException {
    assumeTrue(System.getProperty("user.name").equals("root"), "only root can give a file away");
    assertThat(executeAt7300("slots")).isZero();
    environment.clear();
    Path local = directory.resolve(".flotilla");
    LocalCluster.at(local).create(LocalClusterPlan.of(1, 0, 0, 7000), List.of());
    Files.writeString(local.resolve("n1/admin.token"), "own");
    environment.put("FLOTILLA_TOKEN", "exported");
    tokens.clear();
    assertThat(execute("slots")).isZero();
    assertThat(tokens).containsOnly("Bearer own");

    Files.setAttribute(local, "unix:uid", 65_534);
    tokens.clear();
    assertThat(execute("slots")).isZero();
    assertThat(tokens).containsOnly("Bearer exported");
  }

  /** gRPC accepts only valid DNS names, but Docker Compose generates names with underscores. */
  @Test
  void resolvesNonDnsHostNames() {
    assertThat(CliContext.target(HostPort.parse(" db-1.example.com:7300")))
        .isEqualTo("db-1.example.com:7300");
    assertThat(CliContext.target(new HostPort("::1", 7300))).isEqualTo("[::1]:7300");
    assertThatThrownBy(() -> CliContext.target(HostPort.parse("no_such_host.invalid:7300")))
        .isInstanceOf(CliException.class)
        .hasMessage("Cannot resolve host no_such_host.invalid.");
  }

  @Test
  void unreachableErrorListsAllEndpoints() {
    assertThat(execute("status", "-e", "127.0.0.1:7300", "--endpoint", "127.0.0.1:7301"))
        .isEqualTo(ExitCode.UNREACHABLE.number());
    assertThat(err.toString())
        .contains("Cannot connect to any node")
        .contains("127.0.0.1:7300")
        .contains("127.0.0.1:7301")
        .contains("Is the cluster running?");
  }

  @Test
  void defaultsToLocalCluster() throws IOException {
    assertThat(execute("status")).isEqualTo(ExitCode.UNREACHABLE.number());
    assertThat(err.toString()).contains("no local cluster found in");
    LocalCluster.at(directory.resolve(".flotilla"))
        .create(LocalClusterPlan.of(3, 0, 0, 7000), List.of());
    serve(7301, admin);
    assertThat(execute("slots")).isEqualTo(0);
  }

  @Test
  void drainAndStopConnectToTargetNode() throws IOException {
    FakeAdmin second = new FakeAdmin();
    second.drained = DrainResponse.newBuilder().setTransferred(1).addStillLed(4).build();
    serve(7301, second);
    assertThat(executeAt7300("node", "drain", "n2")).isEqualTo(ExitCode.INCOMPLETE.number());
    assertThat(execute("node", "stop", Examples.N2)).isEqualTo(0);
    assertThat(second.requests).hasSize(2);
    assertThat(execute("node", "undrain", "n9")).isEqualTo(ExitCode.REFUSED.number());
    assertThat(err.toString()).contains("Node n9 not found. Nodes in this cluster: n1, n2, n3.");
  }

  /** All nodes run, and every replica is a healthy voter that has applied everything. */
  private static ClusterStatus.Builder allVoting() {
    ClusterStatus.Builder status = Examples.healthy().toBuilder();
    Stream.concat(
            Stream.of(status.getMetadataBuilder()),
            status.getShardsBuilderList().stream().map(ShardStatus.Builder::getGroupBuilder))
        .flatMap(group -> group.getReplicasBuilderList().stream())
        .forEach(replica ->
            replica.setReachable(true).setVoter(true).setCommittedIndex(9).setAppliedIndex(9));
    return status;
  }

  @Test
  void stopIsRefusedWhileTheQuorumWouldNeedAnUnhealthyReplica() throws IOException {
    FakeAdmin second = new FakeAdmin();
    serve(7301, second);
    serve(7302, new FakeAdmin());
    ClusterStatus.Builder status = allVoting().addProblems("node n3 is not ready");
    status
        .getShardsBuilder(1)
        .getGroupBuilder()
        .getReplicasBuilder(2)
        .setProblem("has not caught up");
    admin.status = status.build();
    assertThat(executeAt7300("node", "stop", "n2")).isEqualTo(ExitCode.REFUSED.number());
    assertThat(err.toString())
        .contains(
            "Without n2, shard 1 would have no quorum of healthy replicas: node n3 is not ready");
    assertThat(second.requests).isEmpty();
    assertThat(execute("node", "stop", "n3")).as("the unhealthy node itself").isZero();
    assertThat(execute("node", "stop", "n2", "--force")).isZero();
    assertThat(second.requests).hasSize(1);
  }

  @Test
  void stopIsRefusedIfTheOtherNodesCannotReachEachOther() throws IOException {
    serve(7301, new FakeAdmin());
    serve(7302, new FakeAdmin());
    ClusterStatus.Builder status = allVoting();
    status.getNodesBuilder(0).addUnreachablePeersBuilder().setNodeId(Examples.N3);
    admin.status = status.build();
    assertThat(executeAt7300("node", "stop", "n2")).isEqualTo(ExitCode.REFUSED.number());
    assertThat(err.toString()).contains("shard 0, shard 1, the metadata group");
    assertThat(execute("node", "stop", "n3")).isZero();
  }

  @Test
  void stopIsRefusedWhileAnotherNodeLoadsItsData() throws IOException {
    serve(7301, new FakeAdmin());
    admin.status =
        Examples.status().toBuilder()
            .setNodes(
                2,
                Examples.node(Examples.N3, "n3", 2).toBuilder()
                    .setPhase(NodePhase.NODE_PHASE_LOADING))
            .build();
    assertThat(executeAt7300("node", "stop", "n2")).isEqualTo(ExitCode.REFUSED.number());
  }

  @Test
  void stoppingOneNodeAfterAnotherOnlyWarns() throws IOException {
    serve(7301, new FakeAdmin());
    assertThat(executeAt7300("node", "stop", "n2")).isZero();
    assertThat(err.toString())
        .contains("Warning: shard 0, shard 1, the metadata group will have no quorum");
  }

  @Test
  void rollingRestartDoesNotBeginWhileAReplicaLags() throws IOException {
    ClusterStatus.Builder status = allVoting(); // older versions report this as healthy
    status.getShardsBuilder(1).getGroupBuilder().getReplicasBuilder(2).setAppliedIndex(4);
    admin.status = status.build();
    assertThat(executeAt7300("restart", "--rolling", "--node-timeout", "1ms"))
        .isEqualTo(ExitCode.REFUSED.number());
    assertThat(err.toString()).contains("n3 is replaying shard 1 (entry 4 of 9)");

    admin.status =
        allVoting().setHealth(Health.HEALTH_DEGRADED).addProblems("node n3 is not ready").build();
    assertThat(execute("restart", "--rolling", "--node-timeout", "1ms"))
        .isEqualTo(ExitCode.REFUSED.number());
    assertThat(admin.requests).noneMatch(StopRequest.class::isInstance);
  }

  @Test
  void rollingRestartIsAllowedWhileMemoryIsShort() throws IOException {
    List<FakeAdmin> others = List.of(new FakeAdmin(), new FakeAdmin());
    serve(7301, others.get(0));
    serve(7302, others.get(1));
    String problem = "node n1 rejects writes: it is low on memory";
    admin.status =
        allVoting()
            .setHealth(Health.HEALTH_DEGRADED)
            .addProblems(problem)
            .addMemoryProblems(problem)
            .build();
    assertThat(executeAt7300("restart", "--rolling")).isZero();
    StopRequest withTimeForSnapshots = StopRequest.newBuilder().setSnapshotMillis(200_000).build();
    assertThat(others).allMatch(node -> node.requests.contains(withTimeForSnapshots));
  }

  @Test
  void replacePrintsEachState() throws IOException {
    admin.progress =
        List.of(
            progress(ReplaceNodeState.REPLACE_NODE_STATE_REGISTERED, 0),
            ReplaceNodeProgress.newBuilder().setWaiting("shard 2: it has no leader").build(),
            progress(ReplaceNodeState.REPLACE_NODE_STATE_SHARD_MOVED, 2),
            progress(ReplaceNodeState.REPLACE_NODE_STATE_DONE, 0));
    assertThat(executeAt7300("node", "replace", "n3", "--with", "127.0.0.1:7303")).isEqualTo(0);
    assertThat(out.toString()).isEqualToNormalizingNewlines("registered\nshard-moved 2\ndone\n");
    assertThat(err.toString()).contains("  waiting: shard 2: it has no leader.");
    assertThat(admin.requests)
        .containsExactly(
            ReplaceNodeRequest.newBuilder()
                .setOldNode("n3")
                .setReportWaits(true)
                .setNewAdmin(new HostPort("127.0.0.1", 7303).toEndpoint())
                .build());
  }

  @Test
  void replaceDefaultsToOldAddress() throws IOException {
    admin.progress = List.of(progress(ReplaceNodeState.REPLACE_NODE_STATE_DONE, 0));
    assertThat(executeAt7300("node", "replace", "n3")).isEqualTo(0);
    assertThat(admin.requests)
        .containsExactly(
            ReplaceNodeRequest.newBuilder().setOldNode("n3").setReportWaits(true).build());
  }

  @Test
  void interruptedReplaceHasUnknownOutcome() throws IOException {
    admin.progress = List.of(progress(ReplaceNodeState.REPLACE_NODE_STATE_ADOPTED, 0));
    assertThat(executeAt7300("node", "replace", "n3", "--with", "127.0.0.1:7303"))
        .isEqualTo(ExitCode.UNKNOWN_OUTCOME.number());
    assertThat(err.toString()).contains("stopped at adopted");
  }

  private static ReplaceNodeProgress progress(ReplaceNodeState state, int shard) {
    return ReplaceNodeProgress.newBuilder().setState(state).setShardNumber(shard).build();
  }

  private static ImportProgress imported(long offset, long strings, boolean done) {
    return ImportProgress.newBuilder()
        .setPlace(ImportPlace.newBuilder().setOffset(offset).setRdbVersion(10))
        .setCounts(
            ImportCounts.newBuilder()
                .addTypes(
                    ImportTypeCount.newBuilder()
                        .setType("string")
                        .setKeys(strings)
                        .setElements(strings)))
        .setDone(done)
        .setRedisVersion("7.0.15")
        .build();
  }

  private Path dump() throws IOException {
    Path dump = directory.resolve("dump.rdb");
    Files.writeString(dump, "a whole dump");
    return dump;
  }

  @Test
  void importValidatesLoadsAndReports() throws IOException {
    dump();
    admin.imported = List.of(imported(12, 3, true));
    assertThat(executeAt7300("import", "dump.rdb", "--existing", "skip", "-o", "json")).isZero();
    assertThat(admin.files).containsExactly("0:a whole dump", "0:a whole dump");
    ImportBegin begin =
        ImportBegin.newBuilder()
            .setRereadable(true)
            .setExisting(ImportExisting.IMPORT_EXISTING_SKIP)
            .build();
    assertThat(admin.requests).containsExactly(begin.toBuilder().setCheckOnly(true).build(), begin);
    JsonNode report = JSON.readTree(out.toString());
    assertThat(report.at("/counts/types/0/keys").asInt()).isEqualTo(3);
    assertThat(report.at("/redis_version").asString()).isEqualTo("7.0.15");
    assertThat(directory.resolve("dump.rdb.flotilla-import")).doesNotExist();
  }

  @Test
  void importRetriesAfterNodeFailure() throws IOException {
    dump();
    admin.imported = List.of(imported(7, 2, false), imported(12, 1, true));
    admin.transientFailures.set(1);
    assertThat(executeAt7300("import", "dump.rdb", "-o", "json")).isZero();
    assertThat(admin.files).containsExactly("0:a whole dump", "0:a whole dump", "7: dump");
    assertThat(JSON.readTree(out.toString()).at("/counts/types/0/keys").asInt()).isEqualTo(3);
  }

  @Test
  void stoppedImportContinuesWithResumeOption() throws IOException {
    Path dump = dump();
    admin.imported = List.of(imported(7, 2, false), imported(12, 1, true));
    admin.fail(Status.FAILED_PRECONDITION.withDescription("a key exists"), "key-exists", false);
    assertThat(executeAt7300("import", "dump.rdb")).isEqualTo(ExitCode.REFUSED.number());
    assertThat(admin.files).as("rejected during validation").hasSize(1);
    admin.failure = null;
    admin.files.clear();
    admin.failsLoads = true;
    assertThat(execute("import", "dump.rdb")).isEqualTo(ExitCode.PARTIALLY_APPLIED.number());
    assertThat(err.toString()).contains("before byte 7 ").contains("--resume");
    admin.failsLoads = false;
    assertThat(execute("import", "dump.rdb")).isEqualTo(ExitCode.REFUSED.number());
    assertThat(err.toString()).contains("interrupted at byte 7");
    assertThat(execute("import", "dump.rdb", "--resume", "--all-databases"))
        .isEqualTo(ExitCode.USAGE.number());
    assertThat(execute("import", "dump.rdb", "--resume")).isZero();
    assertThat(admin.files.get(admin.files.size() - 1)).isEqualTo("7: dump");
    assertThat(out.toString()).contains("string     3").contains("Loaded and acknowledged");
    Files.writeString(dump, "another dump");
    assertThat(execute("import", "dump.rdb", "--resume")).isZero();
  }

  /**
   * Otherwise a key present in two databases would stop the import at the same offset every time.
   */
  @Test
  void resumeCanChangeExistingKeyPolicy() throws IOException {
    dump();
    admin.imported = List.of(imported(7, 2, false), imported(12, 1, true));
    admin.failsLoads = true;
    assertThat(executeAt7300("import", "dump.rdb")).isEqualTo(ExitCode.PARTIALLY_APPLIED.number());
    assertThat(err.toString()).contains("--existing replace or --existing skip");
    admin.failsLoads = false;
    assertThat(execute("import", "dump.rdb", "--resume", "--existing", "skip")).isZero();
    ImportBegin last = (ImportBegin) admin.requests.get(admin.requests.size() - 1);
    assertThat(last.getExisting()).isEqualTo(ImportExisting.IMPORT_EXISTING_SKIP);
    assertThat(last.getFrom().getOffset()).isEqualTo(7);
  }

  @Test
  void importIdentifiesNonRdbFiles() throws IOException {
    Map<String, String> files =
        Map.of(
            "\u001f\u008b\b",
                "a compressed file or archive (gzip). Extract it first: gunzip -k 'a dump'",
            "*2\r\n$6\r\nSELECT\r\n", "contains append-only file commands",
            "file appendonly.aof.1.base.rdb seq 1 type b\n", "is an append-only file manifest",
            "", "is empty");
    for (Map.Entry<String, String> each : files.entrySet()) {
      Files.writeString(directory.resolve("a dump"), each.getKey(), StandardCharsets.ISO_8859_1);
      assertThat(execute("import", "a dump")).isEqualTo(ExitCode.BAD_FILE.number());
      assertThat(err.toString().replace(directory + "/", "")).contains(each.getValue());
    }
    assertThat(admin.files).isEmpty();
    assertThat(execute("import", ".")).isEqualTo(ExitCode.USAGE.number());
    assertThat(err.toString()).contains("is a directory");
    assertThat(execute("import", "-")).isEqualTo(ExitCode.USAGE.number());
    assertThat(err.toString()).contains("Save the dump to a file first");
  }

  /** A user who runs Redis with only AOF has no other dump, and would lose the later writes. */
  @Test
  void importDetectsIncompleteAofBase() throws IOException {
    String base = "REDIS0011\u00fa\baof-base\u00c0\u0001\u00ff" + "\0".repeat(8);
    Path file = directory.resolve("appendonly.aof.2.base.rdb");
    Files.writeString(file, base, StandardCharsets.ISO_8859_1);
    admin.imported = List.of(imported(base.length() - 9, 3, true));
    String name = String.valueOf(file.getFileName());
    assertThat(executeAt7300("import", name)).isZero();
    assertThat(err.toString()).contains("is the base of an append-only file");
    Files.writeString(directory.resolve("appendonly.aof.2.incr.aof"), "*1\r\n");
    admin.files.clear();
    assertThat(execute("import", name)).isEqualTo(ExitCode.BAD_FILE.number());
    assertThat(admin.files).as("only checked").hasSize(1);
    assertThat(err.toString())
        .contains("Later writes are in appendonly.aof.2.incr.aof and cannot be imported");
    assertThat(execute("import", name, "--skip-invalid"))
        .isEqualTo(ExitCode.ITEMS_SKIPPED.number());
    assertThat(out.toString()).contains("appendonly.aof.2.incr.aof");
    Path old = directory.resolve("appendonly.aof");
    String preamble = base.replace("\baof-base", "\faof-preamble");
    Files.writeString(old, preamble + "*1\r\n", StandardCharsets.ISO_8859_1);
    admin.imported = List.of(imported(preamble.length() - 9, 3, true));
    assertThat(execute("import", "appendonly.aof")).isEqualTo(ExitCode.BAD_FILE.number());
    assertThat(err.toString()).contains("Later writes are in the AOF tail of the same file");
  }

  @Test
  void corruptKeysRequireSkipInvalid() throws IOException {
    dump();
    ImportProgress complete = imported(12, 3, true);
    admin.imported =
        List.of(
            complete.toBuilder()
                .setCounts(
                    complete.getCounts().toBuilder()
                        .addLeftOut(
                            ImportLeftOut.newBuilder()
                                .setReason(ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_DAMAGED)
                                .setWhat("keys whose value cannot be loaded: a member comes twice")
                                .setCount(3)
                                .addKeys("\"a\"")
                                .setMissed(true)))
                .build());
    assertThat(executeAt7300("import", "dump.rdb")).isEqualTo(ExitCode.BAD_FILE.number());
    assertThat(err.toString())
        .contains("3 keys whose value cannot be loaded: a member comes twice (\"a\", …)")
        .contains("Use --skip-invalid to load the rest");
    assertThat(admin.files).hasSize(1);
    assertThat(execute("import", "dump.rdb", "--skip-invalid"))
        .isEqualTo(ExitCode.ITEMS_SKIPPED.number());
  }

  @Test
  void importReportsFileErrorsBeforeLoading() throws IOException {
    dump();
    admin.fail(
        Status.INVALID_ARGUMENT.withDescription("it ends too early (at byte 9)"),
        "damaged-file",
        false);
    assertThat(executeAt7300("import", "dump.rdb")).isEqualTo(ExitCode.BAD_FILE.number());
    assertThat(err.toString()).contains("it ends too early (at byte 9). Nothing was loaded.");
    admin.failure = null;
    ImportProgress complete = imported(12, 3, true);
    admin.imported =
        List.of(
            complete.toBuilder()
                .setCounts(
                    complete.getCounts().toBuilder()
                        .setOtherDatabases(5)
                        .addLeftOut(
                            ImportLeftOut.newBuilder().setWhat("keys of database 3").setCount(5)))
                .build());
    assertThat(execute("import", "dump.rdb")).isEqualTo(ExitCode.BAD_FILE.number());
    assertThat(err.toString()).contains("The file contains 5 keys of database 3, but");
    assertThat(execute("import", "dump.rdb", "--database", "0")).isZero();
    assertThat(execute("import", "dump.rdb", "--keep-databases"))
        .isEqualTo(ExitCode.BAD_FILE.number());
    assertThat(err.toString()).contains("a cluster has only databases 0 to 15");
    assertThat(execute("import", "dump.rdb", "--keep-databases", "--all-databases"))
        .isEqualTo(ExitCode.USAGE.number());
    admin.imported =
        List.of(
            complete.toBuilder()
                .setCounts(
                    complete.getCounts().toBuilder()
                        .addLeftOut(
                            ImportLeftOut.newBuilder()
                                .setWhat("libraries of functions")
                                .setCount(1)
                                .setMissed(true)))
                .build());
    assertThat(execute("import", "dump.rdb")).isEqualTo(ExitCode.ITEMS_SKIPPED.number());
    assertThat(execute("import", "dump.rdb", "--check")).isEqualTo(ExitCode.ITEMS_SKIPPED.number());
    assertThat(out.toString()).contains("Checked, nothing loaded");
    assertThat(execute("import", "nothing.rdb")).isEqualTo(ExitCode.USAGE.number());
  }

  @Test
  void invalidCommandLineIsUsageError() {
    assertThat(execute()).isEqualTo(2);
    assertThat(execute("stauts")).isEqualTo(2);
    assertThat(execute("status", "--endpoint", "nowhere")).isEqualTo(2);
    assertThat(execute("status", "--timeout", "soon")).isEqualTo(2);
    assertThat(execute("transfer-leader")).isEqualTo(2);
    assertThat(execute("up", "--nodes", "many")).isEqualTo(2);
    environment.put("FLOTILLA_ENDPOINTS", "nonsense");
    assertThat(execute("status")).isEqualTo(2);
    assertThat(err.toString())
        .contains("Missing command. Available commands: up, down, restart, status")
        .contains("Did you mean status or ")
        .contains("\"nowhere\" is not a valid host:port")
        .contains("\"soon\" is not a duration")
        .contains("FLOTILLA_ENDPOINTS: \"nonsense\" is not a valid host:port");
  }

  @Test
  void databaseInUrlMustAgreeWithOptions() {
    assertThat(execute("follow", "127.0.0.1:1/3", "--database", "2")).isEqualTo(2);
    assertThat(execute("follow", "127.0.0.1:1/3", "--keep-databases")).isEqualTo(2);
    assertThat(err.toString().lines()).allMatch(line -> line.contains("URL selects database 3"));
  }

  @Test
  void usageErrorsOfFollowHidePasswords() {
    assertThat(execute("folow", "redis://:secret@127.0.0.1")).isEqualTo(2);
    assertThat(execute("follow", "url", "--password", "secret")).isEqualTo(2);
    assertThat(execute("follow", "url", "--source-password=secret")).isEqualTo(2);
    assertThat(execute("follow", "url", "--check", "--cut-over")).isEqualTo(2);
    assertThat(err.toString())
        .contains("redis://***@", "--password", "cannot be used together")
        .doesNotContain("secret");
  }

  @Test
  void followRejectsUnclearConsent() {
    assertThat(execute("follow", "", "--confirm")).isEqualTo(2);
    assertThat(execute("follow", "", "--cut-over", "--confirm-command", " ")).isEqualTo(2);
    assertThat(execute("follow", "", "--cut-over", "--confirm", "--confirm-command=true"))
        .isEqualTo(2);
    assertThat(execute("follow", "", "--cut-over", "--accept=all")).isEqualTo(2);
    assertThat(err.toString())
        .contains(
            "need --cut-over", "--confirm-command is empty", "used together", "no-plain-port");
  }

  @Test
  void usageErrorsPrintAsJson() {
    assertThat(execute("status", "--nonsense", "-o", "json")).isEqualTo(2);
    JsonNode error = JSON.readTree(err.toString());
    assertThat(error.path("error").asString()).isEqualTo("usage");
    assertThat(error.path("message").asString()).contains("--nonsense");
    assertThat(error.path("exit_code").asInt()).isEqualTo(2);
  }

  @Test
  void printsHelpAndVersion() {
    assertThat(execute("--help")).isEqualTo(0);
    for (ExitCode code : ExitCode.values()) {
      assertThat(out.toString()).contains(code.number() + "   ");
    }
    assertThat(execute("help", "up")).isEqualTo(0);
    assertThat(out.toString()).contains("Usage: flotilla up");
    assertThat(execute("--version")).isEqualTo(0);
    assertThat(out.toString()).contains("flotilla ");
    assertThat(err.toString()).isEmpty();
  }

  @Test
  void restoreHelpListsItsOptions() {
    assertThat(execute("restore", "--help")).isZero();
    assertThat(out.toString()).contains("--skip-invalid", "--ttl");
  }

  @Test
  void completionScriptListsCommands() {
    assertThat(execute("completion", "zsh")).isEqualTo(0);
    assertThat(out.toString())
        .contains("bashcompinit")
        .contains("transfer-leader")
        .contains("--endpoint");
    assertThat(execute("completion", "tcsh")).isEqualTo(2);
  }

  /**
   * Checking the text is not enough: a script that fails to parse or completes nothing also
   * contains every command name.
   */
  @Test
  void completionScriptWorksInBash() throws Exception {
    assumeTrue(bash("exit 0").isPresent(), "bash is not installed");
    assertThat(execute("completion", "bash")).isEqualTo(0);
    Files.writeString(directory.resolve("completion"), out.toString());

    assertThat(completions("flotilla", "trans")).containsExactly("transactions", "transfer-leader");
    assertThat(completions("flotilla", "node", "dr")).containsExactly("drain");
    assertThat(completions("flotilla", "node", "")).contains("show", "replace", "drain", "stop");
    assertThat(completions("flotilla", "up", "--no")).containsExactly("--nodes");
    assertThat(completions("flotilla", "nosuch")).isEmpty();
  }

  /**
   * Returns the completions that bash offers for TAB after the last argument, with the script
   * sourced.
   */
  private List<String> completions(String... args) throws Exception {
    String typed = Arrays.stream(args).map(arg -> "'" + arg + "'").collect(Collectors.joining(" "));
    String offered =
        bash("compopt() { :; }\n" // compopt fails outside an interactive completion
                + "source ./completion\n"
                + "spec=$(complete -p flotilla) && function=${spec##*-F } && function=${function%% *}\n"
                + ("COMP_WORDS=(" + typed + ") COMP_CWORD=" + (args.length - 1) + "\n")
                + ("COMP_LINE='" + String.join(" ", args) + "' COMP_POINT=${#COMP_LINE}\n")
                + ("$function flotilla '" + args[args.length - 1] + "' ''\n")
                + "printf '%s\\n' \"${COMPREPLY[@]}\"\n")
            .orElseThrow();
    return offered.lines().map(String::strip).filter(line -> !line.isEmpty()).toList();
  }

  /**
   * Runs a script in bash without startup files and returns its output, or empty if bash is not
   * installed.
   */
  private Optional<String> bash(String script) throws Exception {
    Path outputFile = directory.resolve("bash.out");
    Process bash;
    try {
      bash =
          new ProcessBuilder("bash", "--noprofile", "--norc", "-c", script)
              .directory(directory.toFile())
              .redirectErrorStream(true)
              .redirectOutput(outputFile.toFile())
              .start();
    } catch (IOException none) {
      return Optional.empty();
    }
    assertThat(bash.waitFor(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS))
        .as("bash exits")
        .isTrue();
    return Optional.of(Files.readString(outputFile));
  }
}
