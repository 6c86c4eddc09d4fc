package io.flotilla.cli.follow;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.HostPort;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.TakeSnapshotRequest;
import io.flotilla.proto.admin.TakeSnapshotResponse;
import io.flotilla.proto.follow.DescribeTargetRequest;
import io.flotilla.proto.follow.FenceToken;
import io.flotilla.proto.follow.FollowGrpc;
import io.flotilla.proto.follow.KeyPage;
import io.flotilla.proto.follow.ScanKeysRequest;
import io.flotilla.proto.follow.SetFenceRequest;
import io.flotilla.proto.follow.SyncKeysRequest;
import io.flotilla.proto.follow.SyncKeysResponse;
import io.flotilla.proto.follow.TargetDescription;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Records what a scan sends. Calls run on the caller's thread. */
final class FakeFollowNode implements AutoCloseable {
  final List<SyncKeysRequest> stored = new ArrayList<>();
  int snapshots;

  /** The number, from 1, of the batch that fails. */
  int failingBatch;

  /** The share of each batch that counts as written. */
  int differentPercent = 100;

  private final String name = InProcessServerBuilder.generateName();
  private final Server server;
  private int batches;

  FakeFollowNode() throws IOException {
    server =
        InProcessServerBuilder.forName(name)
            .directExecutor()
            .addService(new Admin())
            .addService(new Follow())
            .build()
            .start();
  }

  AdminSession connect() {
    return AdminSession.open(
        List.of(new HostPort("node", 1)),
        "",
        Duration.ofMinutes(1),
        endpoint -> InProcessChannelBuilder.forName(name).directExecutor().build());
  }

  private final class Admin extends AdminGrpc.AdminImplBase {
    @Override
    public void identify(IdentifyRequest request, StreamObserver<Identity> out) {
      reply(out, Identity.newBuilder().setClusterId("c").build());
    }

    @Override
    public void takeSnapshot(
        TakeSnapshotRequest request, StreamObserver<TakeSnapshotResponse> out) {
      snapshots++;
      reply(out, TakeSnapshotResponse.getDefaultInstance());
    }
  }

  private final class Follow extends FollowGrpc.FollowImplBase {
    @Override
    public void describeTarget(
        DescribeTargetRequest request, StreamObserver<TargetDescription> out) {
      reply(out, TargetDescription.newBuilder().setMaxPayloadBytes(1 << 26).build());
    }

    @Override
    public void setFence(SetFenceRequest request, StreamObserver<FenceToken> out) {
      reply(out, FenceToken.newBuilder().setToken(batches + 1L).build());
    }

    @Override
    public void scanKeys(ScanKeysRequest request, StreamObserver<KeyPage> out) {
      reply(out, KeyPage.getDefaultInstance());
    }

    @Override
    public void syncKeys(SyncKeysRequest request, StreamObserver<SyncKeysResponse> out) {
      if (++batches == failingBatch) {
        out.onError(Status.UNAVAILABLE.withDescription("no leader").asException());
        return;
      }
      stored.add(request);
      reply(
          out,
          SyncKeysResponse.newBuilder()
              .setWritten(request.getValuesCount() * differentPercent / 100)
              .build());
    }
  }

  private static <T> void reply(StreamObserver<T> out, T response) {
    out.onNext(response);
    out.onCompleted();
  }

  @Override
  public void close() {
    server.shutdownNow();
  }
}
