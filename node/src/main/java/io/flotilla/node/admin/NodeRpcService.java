package io.flotilla.node.admin;

import io.flotilla.node.backup.KeySelection;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consistency.ReplicaDigests;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.ChangeRpcClient;
import io.flotilla.node.rpc.ConsistencyCheckHandler;
import io.flotilla.node.rpc.LocalNode;
import io.flotilla.node.rpc.RpcHandlers;
import io.flotilla.node.rpc.StreamingResponse;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.console.HistoryRequest;
import io.flotilla.proto.console.NodeHistory;
import io.flotilla.proto.metadata.MetadataVerdict;
import io.flotilla.proto.nodes.AddCutEffectsRequest;
import io.flotilla.proto.nodes.AddCutEffectsResponse;
import io.flotilla.proto.nodes.AdoptRequest;
import io.flotilla.proto.nodes.AdoptResponse;
import io.flotilla.proto.nodes.AppointCutResponse;
import io.flotilla.proto.nodes.ChangeBatchPiece;
import io.flotilla.proto.nodes.ChangeMembersRequest;
import io.flotilla.proto.nodes.ChangeMembersResponse;
import io.flotilla.proto.nodes.CheckRequest;
import io.flotilla.proto.nodes.CheckResponse;
import io.flotilla.proto.nodes.CloseReplicaRequest;
import io.flotilla.proto.nodes.CloseReplicaResponse;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.proto.nodes.CutEffects;
import io.flotilla.proto.nodes.CutPiece;
import io.flotilla.proto.nodes.CutRequest;
import io.flotilla.proto.nodes.DoubtRequest;
import io.flotilla.proto.nodes.DoubtResponse;
import io.flotilla.proto.nodes.DropCutResponse;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import io.flotilla.proto.nodes.HandOverRequest;
import io.flotilla.proto.nodes.HandOverResponse;
import io.flotilla.proto.nodes.HoldWritesRequest;
import io.flotilla.proto.nodes.HoldWritesResponse;
import io.flotilla.proto.nodes.KeepCutResponse;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.proto.nodes.LocalStatusRequest;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.proto.nodes.MakeCutResponse;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.proto.nodes.NodeLinkGrpc;
import io.flotilla.proto.nodes.OpenReplicaRequest;
import io.flotilla.proto.nodes.OpenReplicaResponse;
import io.flotilla.proto.nodes.ProposeRequest;
import io.flotilla.proto.nodes.RebuildReplicaRequest;
import io.flotilla.proto.nodes.RebuildReplicaResponse;
import io.flotilla.proto.nodes.RecordChangesRequest;
import io.flotilla.proto.nodes.RecordChangesResponse;
import io.flotilla.proto.nodes.ReplicaDigestRequest;
import io.flotilla.proto.nodes.ReplicaDigestResponse;
import io.flotilla.proto.nodes.ShardPosition;
import io.flotilla.proto.nodes.SnapshotRequest;
import io.flotilla.proto.nodes.SnapshotResponse;
import io.flotilla.proto.nodes.SurveyRequest;
import io.flotilla.proto.nodes.SurveyResponse;
import io.flotilla.proto.nodes.TakeStepRequest;
import io.flotilla.proto.nodes.WeighRequest;
import io.flotilla.proto.nodes.WeighResponse;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.metadata.SlotRanges;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;

/** gRPC service for requests from other nodes. */
final class NodeRpcService extends NodeLinkGrpc.NodeLinkImplBase {
  /** Maximum duration of a call, regardless of its deadline. */
  private static final Duration MAX_TIMEOUT = Duration.ofSeconds(30);

  /**
   * A snapshot of a large shard takes minutes; the caller's deadline determines the actual wait.
   */
  static final Duration SNAPSHOT_MAX_TIMEOUT = Duration.ofHours(1);

  /** Upper limit on a write pause, regardless of the requested duration. */
  private static final long HOLD_MAX_MILLIS = 1_000;

  private final LocalNode node;
  private final ExecutorService executor;

  /**
   * Creates the service.
   *
   * @param executor virtual threads for long-running responses
   */
  NodeRpcService(LocalNode node, ExecutorService executor) {
    this.node = node;
    this.executor = executor;
  }

  private String self() {
    return node.status().identity().getNodeId();
  }

  private <R> void respond(StreamObserver<R> out, Callable<R> body) {
    RpcHandlers.respond(self(), out, body);
  }

  static GroupId group(String text) {
    try {
      return new GroupId(UUID.fromString(text));
    } catch (IllegalArgumentException e) {
      throw new AdminException(
          AdminException.Kind.INVALID, "bad-group", "\"" + text + "\" is not a valid group id");
    }
  }

  @Override
  public void greet(GreetRequest request, StreamObserver<Greeting> out) {
    respond(out, () -> node.membership().greet(request));
  }

  @Override
  public void adopt(AdoptRequest request, StreamObserver<AdoptResponse> out) {
    respond(
        out, () -> AdoptResponse.newBuilder().setNode(node.membership().adopt(request)).build());
  }

  @Override
  public void propose(ProposeRequest request, StreamObserver<MetadataVerdict> out) {
    respond(
        out, () -> node.replicas().propose(request.getEntry(), RpcHandlers.timeout(MAX_TIMEOUT)));
  }

  @Override
  public void localStatus(LocalStatusRequest request, StreamObserver<LocalStatusResponse> out) {
    respond(out, node.status()::status);
  }

  @Override
  public void history(HistoryRequest request, StreamObserver<NodeHistory> out) {
    respond(out, () -> node.status().history(request));
  }

  @Override
  public void check(CheckRequest request, StreamObserver<CheckResponse> out) {
    respond(
        out,
        () -> {
          LogPosition at =
              node.checks()
                  .check(
                      group(request.getGroupId()),
                      request.getCheckId(),
                      RpcHandlers.timeout(MAX_TIMEOUT));
          return CheckResponse.newBuilder().setTerm(at.term()).setIndex(at.index()).build();
        });
  }

  @Override
  public void replicaDigest(
      ReplicaDigestRequest request, StreamObserver<ReplicaDigestResponse> out) {
    respond(
        out,
        () -> {
          ConsistencyCheckHandler.Digest digest =
              node.checks()
                  .digest(
                      group(request.getGroupId()),
                      request.getCheckId(),
                      request.getIndex(),
                      RpcHandlers.timeout(ReplicaDigests.MAX_TIMEOUT));
          Identity identity = node.status().identity();
          return ReplicaDigestResponse.newBuilder()
              .setIndex(digest.index())
              .setDigest(digest.hex())
              .setMembers(digest.members())
              .setNodeId(identity.getNodeId())
              .setVersion(identity.getVersion())
              .build();
        });
  }

  @Override
  public void doubt(DoubtRequest request, StreamObserver<DoubtResponse> out) {
    respond(
        out,
        () -> {
          node.verification()
              .verifySuspectedReplica(
                  group(request.getGroupId()), request.getCheckId(), request.getIndex());
          return DoubtResponse.getDefaultInstance();
        });
  }

  @Override
  public void handOver(HandOverRequest request, StreamObserver<HandOverResponse> out) {
    respond(
        out,
        () -> {
          node.replicas()
              .transferLeadership(
                  group(request.getGroupId()),
                  new NodeId(request.getToNodeId()),
                  RpcHandlers.timeout(MAX_TIMEOUT));
          return HandOverResponse.getDefaultInstance();
        });
  }

  @Override
  public void snapshot(SnapshotRequest request, StreamObserver<SnapshotResponse> out) {
    respond(
        out,
        () ->
            SnapshotResponse.newBuilder()
                .setIndex(
                    node.replicas()
                        .snapshot(
                            group(request.getGroupId()), RpcHandlers.timeout(SNAPSHOT_MAX_TIMEOUT)))
                .build());
  }

  @Override
  public void openReplica(OpenReplicaRequest request, StreamObserver<OpenReplicaResponse> out) {
    respond(
        out,
        () -> {
          node.replicas().openReplica(group(request.getGroupId()));
          return OpenReplicaResponse.getDefaultInstance();
        });
  }

  @Override
  public void closeReplica(CloseReplicaRequest request, StreamObserver<CloseReplicaResponse> out) {
    respond(
        out,
        () -> {
          node.replicas().closeReplica(group(request.getGroupId()));
          return CloseReplicaResponse.getDefaultInstance();
        });
  }

  @Override
  public void rebuildReplica(
      RebuildReplicaRequest request, StreamObserver<RebuildReplicaResponse> out) {
    respond(
        out,
        () -> {
          LogPosition at =
              node.replicas()
                  .rebuild(group(request.getGroupId()), request.getNodeId(), request.getAdd());
          return RebuildReplicaResponse.newBuilder()
              .setTerm(at.term())
              .setIndex(at.index())
              .build();
        });
  }

  @Override
  public void changeMembers(
      ChangeMembersRequest request, StreamObserver<ChangeMembersResponse> out) {
    respond(
        out,
        () -> {
          node.replicas()
              .changeMembers(request, RpcHandlers.timeout(NodeReplacement.MEMBER_TIMEOUT));
          return ChangeMembersResponse.getDefaultInstance();
        });
  }

  @Override
  public void load(LoadRequest request, StreamObserver<LoadResponse> out) {
    respond(out, () -> node.imports().load(request, RpcHandlers.timeout(MAX_TIMEOUT)));
  }

  @Override
  public void appointCut(CutRequest request, StreamObserver<AppointCutResponse> out) {
    respond(
        out,
        () -> {
          node.backup().scheduleBackupSnapshot(group(request.getGroupId()), request.getCutId());
          return AppointCutResponse.getDefaultInstance();
        });
  }

  @Override
  public void holdWrites(HoldWritesRequest request, StreamObserver<HoldWritesResponse> out) {
    respond(
        out,
        () -> {
          Duration maxDuration =
              Duration.ofMillis(Math.min(request.getMostMillis(), HOLD_MAX_MILLIS));
          return HoldWritesResponse.newBuilder()
              .setTerm(
                  node.backup()
                      .holdWrites(group(request.getGroupId()), request.getCutId(), maxDuration))
              .build();
        });
  }

  @Override
  public void makeCut(CutRequest request, StreamObserver<MakeCutResponse> out) {
    respond(
        out,
        () -> {
          LogPosition at =
              node.backup()
                  .commitBackupSnapshot(
                      group(request.getGroupId()),
                      request.getCutId(),
                      RpcHandlers.timeout(MAX_TIMEOUT));
          return MakeCutResponse.newBuilder().setTerm(at.term()).setIndex(at.index()).build();
        });
  }

  @Override
  public void readCutEffects(CutRequest request, StreamObserver<CutEffects> out) {
    StreamingResponse.run(
        self(),
        out,
        executor,
        messages ->
            node.backup()
                .backupSnapshots()
                .readEffects(group(request.getGroupId()), request.getCutId(), messages));
  }

  @Override
  public void addCutEffects(
      AddCutEffectsRequest request, StreamObserver<AddCutEffectsResponse> out) {
    respond(
        out,
        () -> {
          CutRequest cut = request.getCut();
          node.backup()
              .backupSnapshots()
              .addEffects(group(cut.getGroupId()), cut.getCutId(), request.getEffects());
          return AddCutEffectsResponse.getDefaultInstance();
        });
  }

  @Override
  public void countCut(CutRequest request, StreamObserver<CutCount> out) {
    StreamingResponse.run(
        self(),
        out,
        executor,
        messages ->
            node.backup()
                .backupSnapshots()
                .count(
                    group(request.getGroupId()),
                    request.getCutId(),
                    KeySelection.of(request),
                    messages));
  }

  @Override
  public void exportCut(CutRequest request, StreamObserver<CutPiece> out) {
    StreamingResponse.run(
        self(),
        out,
        executor,
        messages ->
            node.backup()
                .backupSnapshots()
                .export(
                    group(request.getGroupId()),
                    request.getCutId(),
                    KeySelection.of(request),
                    request.getUnpaddedStreams(),
                    messages));
  }

  @Override
  public void keepCut(CutRequest request, StreamObserver<KeepCutResponse> out) {
    respond(
        out,
        () -> {
          node.backup()
              .backupSnapshots()
              .keepAlive(group(request.getGroupId()), request.getCutId());
          return KeepCutResponse.getDefaultInstance();
        });
  }

  @Override
  public void dropCut(CutRequest request, StreamObserver<DropCutResponse> out) {
    respond(
        out,
        () -> {
          node.backup().backupSnapshots().release(group(request.getGroupId()), request.getCutId());
          return DropCutResponse.getDefaultInstance();
        });
  }

  @Override
  public void recordChanges(
      RecordChangesRequest request, StreamObserver<RecordChangesResponse> out) {
    respond(out, () -> node.changes().recordChanges(request));
  }

  @Override
  public void readChanges(ShardPosition request, StreamObserver<ChangeBatchPiece> out) {
    StreamingResponse.run(
        self(),
        out,
        executor,
        pieces ->
            node.changes().readChanges(request, batch -> ChangeRpcClient.send(batch, pieces)));
  }

  @Override
  public void commitBarrier(ShardPosition request, StreamObserver<ShardPosition> out) {
    respond(
        out,
        () -> {
          long index =
              node.changes().commitBarrier(request.getGroupId(), RpcHandlers.timeout(MAX_TIMEOUT));
          return request.toBuilder().setIndex(index).build();
        });
  }

  @Override
  public void takeStep(TakeStepRequest request, StreamObserver<MoveStanding> out) {
    respond(
        out,
        () ->
            node.migration()
                .commitMoveStep(
                    group(request.getGroupId()),
                    request.getStep(),
                    RpcHandlers.timeout(MAX_TIMEOUT)));
  }

  @Override
  public void weigh(WeighRequest request, StreamObserver<WeighResponse> out) {
    respond(
        out,
        () ->
            node.migration()
                .weigh(SlotRanges.slots(request.getSlotsList()), RpcHandlers.timeout(MAX_TIMEOUT)));
  }

  @Override
  public void survey(SurveyRequest request, StreamObserver<SurveyResponse> out) {
    respond(
        out, () -> node.migration().survey(request.getLoad(), RpcHandlers.timeout(MAX_TIMEOUT)));
  }
}
