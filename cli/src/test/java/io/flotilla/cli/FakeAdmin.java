package io.flotilla.cli;

import com.google.protobuf.Message;
import io.flotilla.proto.admin.AdminError;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.DrainRequest;
import io.flotilla.proto.admin.DrainResponse;
import io.flotilla.proto.admin.FinalizeUpgradeRequest;
import io.flotilla.proto.admin.FinalizeUpgradeResponse;
import io.flotilla.proto.admin.GetConfigRequest;
import io.flotilla.proto.admin.GetConfigResponse;
import io.flotilla.proto.admin.GetUpgradeRequest;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.ImportProgress;
import io.flotilla.proto.admin.ImportRequest;
import io.flotilla.proto.admin.InitRequest;
import io.flotilla.proto.admin.InitResponse;
import io.flotilla.proto.admin.ListNodesRequest;
import io.flotilla.proto.admin.ListNodesResponse;
import io.flotilla.proto.admin.ListShardsRequest;
import io.flotilla.proto.admin.ListShardsResponse;
import io.flotilla.proto.admin.ListSlotsRequest;
import io.flotilla.proto.admin.ListSlotsResponse;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.ReplaceNodeProgress;
import io.flotilla.proto.admin.ReplaceNodeRequest;
import io.flotilla.proto.admin.ResetConfigRequest;
import io.flotilla.proto.admin.ResetConfigResponse;
import io.flotilla.proto.admin.SetConfigRequest;
import io.flotilla.proto.admin.SetConfigResponse;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.admin.StopRequest;
import io.flotilla.proto.admin.StopResponse;
import io.flotilla.proto.admin.TakeSnapshotRequest;
import io.flotilla.proto.admin.TakeSnapshotResponse;
import io.flotilla.proto.admin.TransferLeaderRequest;
import io.flotilla.proto.admin.TransferLeaderResponse;
import io.flotilla.proto.admin.UpgradeStatus;
import io.flotilla.proto.admin.VerifyRequest;
import io.flotilla.proto.admin.VerifyResponse;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** Fake admin service that returns canned responses and records requests. */
final class FakeAdmin extends AdminGrpc.AdminImplBase {
  private static final Metadata.Key<AdminError> ERROR =
      Metadata.Key.of(
          "flotilla-error-bin", ProtoUtils.metadataMarshaller(AdminError.getDefaultInstance()));

  /** Requests received, in order, excluding Identify. */
  final List<Message> requests = new CopyOnWriteArrayList<>();

  volatile Identity identity =
      Identity.newBuilder()
          .setNodeId(Examples.N1)
          .setName("n1")
          .setClusterId(Examples.CLUSTER)
          .setPhase(NodePhase.NODE_PHASE_SERVING)
          .setVersion("0.1.0")
          .setPid(4711)
          .build();
  volatile Executor identifyExecutor = Runnable::run;
  volatile ClusterStatus status = Examples.status();
  volatile UpgradeStatus upgrade = UpgradeStatus.getDefaultInstance();
  volatile VerifyResponse verification = VerifyResponse.getDefaultInstance();
  volatile TakeSnapshotResponse snapshots = TakeSnapshotResponse.getDefaultInstance();
  volatile DrainResponse drained = DrainResponse.getDefaultInstance();
  volatile List<ReplaceNodeProgress> progress = new ArrayList<>();
  volatile @Nullable RuntimeException failure;

  /**
   * Makes every later call except Identify fail with this status. An empty reason omits the
   * AdminError.
   */
  void fail(Status status, String reason, boolean outcomeUnknown) {
    failure = rejection(status, reason, outcomeUnknown);
  }

  private static RuntimeException rejection(Status status, String reason, boolean outcomeUnknown) {
    Metadata trailers = new Metadata();
    if (!reason.isEmpty()) {
      trailers.put(
          ERROR,
          AdminError.newBuilder().setReason(reason).setOutcomeUnknown(outcomeUnknown).build());
    }
    return status.asRuntimeException(trailers);
  }

  private <M> void respond(Message request, StreamObserver<M> to, M response) {
    requests.add(request);
    RuntimeException thrown = failure;
    if (thrown != null) {
      to.onError(thrown);
      return;
    }
    to.onNext(response);
    to.onCompleted();
  }

  @Override
  public void identify(IdentifyRequest request, StreamObserver<Identity> to) {
    identifyExecutor.execute(() -> {
      to.onNext(identity);
      to.onCompleted();
    });
  }

  @Override
  public void status(StatusRequest request, StreamObserver<ClusterStatus> to) {
    respond(request, to, status);
  }

  @Override
  public void listNodes(ListNodesRequest request, StreamObserver<ListNodesResponse> to) {
    respond(request, to, ListNodesResponse.newBuilder().addAllNodes(status.getNodesList()).build());
  }

  @Override
  public void listShards(ListShardsRequest request, StreamObserver<ListShardsResponse> to) {
    respond(
        request, to, ListShardsResponse.newBuilder().addAllShards(status.getShardsList()).build());
  }

  @Override
  public void listSlots(ListSlotsRequest request, StreamObserver<ListSlotsResponse> to) {
    respond(request, to, Examples.slots());
  }

  @Override
  public void init(InitRequest request, StreamObserver<InitResponse> to) {
    respond(
        request,
        to,
        InitResponse.newBuilder().setClusterId(Examples.CLUSTER).addNodeIds(Examples.N1).build());
  }

  @Override
  public void transferLeader(
      TransferLeaderRequest request, StreamObserver<TransferLeaderResponse> to) {
    respond(
        request,
        to,
        TransferLeaderResponse.newBuilder()
            .setFromNodeId(Examples.N1)
            .setFromNodeName("n1")
            .setToNodeId(Examples.N2)
            .setToNodeName("n2")
            .setTerm(8)
            .setTookMillis(137)
            .build());
  }

  @Override
  public void takeSnapshot(TakeSnapshotRequest request, StreamObserver<TakeSnapshotResponse> to) {
    respond(request, to, snapshots);
  }

  @Override
  public void verify(VerifyRequest request, StreamObserver<VerifyResponse> to) {
    respond(request, to, verification);
  }

  @Override
  public void getConfig(GetConfigRequest request, StreamObserver<GetConfigResponse> to) {
    respond(request, to, Examples.config());
  }

  @Override
  public void setConfig(SetConfigRequest request, StreamObserver<SetConfigResponse> to) {
    respond(
        request, to, SetConfigResponse.newBuilder().setVersion(13).setPreviousValue("500").build());
  }

  @Override
  public void resetConfig(ResetConfigRequest request, StreamObserver<ResetConfigResponse> to) {
    respond(
        request,
        to,
        ResetConfigResponse.newBuilder()
            .setVersion(14)
            .setPreviousValue("500")
            .setDefaultValue("128")
            .build());
  }

  @Override
  public void replaceNode(ReplaceNodeRequest request, StreamObserver<ReplaceNodeProgress> to) {
    requests.add(request);
    progress.forEach(to::onNext);
    RuntimeException thrown = failure;
    if (thrown != null) {
      to.onError(thrown);
    } else {
      to.onCompleted();
    }
  }

  /** The bytes received by each import stream, prefixed with the starting offset. */
  final List<String> files = new CopyOnWriteArrayList<>();

  /** Progress messages for an import. The last is sent at the end of the file. */
  volatile List<ImportProgress> imported = new ArrayList<>();

  /** Number of loads that fail with UNAVAILABLE after the first progress message. */
  final AtomicInteger transientFailures = new AtomicInteger();

  /** Whether loads fail permanently after the first progress message. */
  volatile boolean failsLoads;

  @Override
  public StreamObserver<ImportRequest> importFile(StreamObserver<ImportProgress> to) {
    return new StreamObserver<>() {
      private final StringBuilder file = new StringBuilder();
      private boolean checkOnly;

      @Override
      public void onNext(ImportRequest request) {
        if (request.hasBegin()) {
          requests.add(request.getBegin());
          checkOnly = request.getBegin().getCheckOnly();
          file.append(request.getBegin().getFrom().getOffset()).append(':');
        } else {
          file.append(request.getData().toStringUtf8());
        }
      }

      @Override
      public void onError(Throwable error) {}

      @Override
      public void onCompleted() {
        files.add(file.toString());
        RuntimeException thrown = failure;
        if (!checkOnly && failsLoads) {
          to.onNext(imported.get(0));
          to.onError(
              rejection(
                  Status.FAILED_PRECONDITION.withDescription("a key exists"), "key-exists", false));
        } else if (!checkOnly && transientFailures.getAndUpdate(n -> Math.max(0, n - 1)) > 0) {
          to.onNext(imported.get(0));
          to.onError(Status.UNAVAILABLE.withDescription("the node is gone").asRuntimeException());
        } else if (thrown != null) {
          to.onError(thrown);
        } else {
          to.onNext(imported.get(imported.size() - 1));
          to.onCompleted();
        }
      }
    };
  }

  @Override
  public void getUpgrade(GetUpgradeRequest request, StreamObserver<UpgradeStatus> to) {
    respond(request, to, upgrade);
  }

  @Override
  public void finalizeUpgrade(
      FinalizeUpgradeRequest request, StreamObserver<FinalizeUpgradeResponse> to) {
    respond(
        request,
        to,
        FinalizeUpgradeResponse.newBuilder()
            .setPreviousLevel(1)
            .setFeatureLevel(2)
            .addShardsBehind(1)
            .build());
  }

  @Override
  public void drain(DrainRequest request, StreamObserver<DrainResponse> to) {
    respond(request, to, drained);
  }

  @Override
  public void stop(StopRequest request, StreamObserver<StopResponse> to) {
    respond(request, to, StopResponse.newBuilder().setPid(4711).build());
  }
}
