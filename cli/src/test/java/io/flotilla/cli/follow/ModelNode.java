package io.flotilla.cli.follow;

import com.google.protobuf.ByteString;
import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.AwaitRedisReplicaRequest;
import io.flotilla.proto.admin.BackupPart;
import io.flotilla.proto.admin.BackupRequest;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.GetConfigRequest;
import io.flotilla.proto.admin.GetConfigResponse;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.MigrationStatus;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.follow.CompareKeysRequest;
import io.flotilla.proto.follow.CountKeysRequest;
import io.flotilla.proto.follow.DescribeTargetRequest;
import io.flotilla.proto.follow.FenceToken;
import io.flotilla.proto.follow.FollowGrpc;
import io.flotilla.proto.follow.GetMigrationRequest;
import io.flotilla.proto.follow.KeyComparison;
import io.flotilla.proto.follow.KeyCounts;
import io.flotilla.proto.follow.KeyPage;
import io.flotilla.proto.follow.ScanKeysRequest;
import io.flotilla.proto.follow.SetFenceRequest;
import io.flotilla.proto.follow.SourceValue;
import io.flotilla.proto.follow.SyncKeysRequest;
import io.flotilla.proto.follow.SyncKeysResponse;
import io.flotilla.proto.follow.SyncLibrariesRequest;
import io.flotilla.proto.follow.SyncLibrariesResponse;
import io.flotilla.proto.follow.TargetDescription;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.migration.MigrationState;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;

/** The admin port of a cluster with one database, which applies the real table of states. */
final class ModelNode implements AutoCloseable {
  static final int PLAIN_PORT = 6380;

  private final String name = InProcessServerBuilder.generateName();
  private final ModelDeployment world;
  private final Server server;

  ModelNode(ModelDeployment world) throws IOException {
    this.world = world;
    this.server =
        InProcessServerBuilder.forName(name)
            .directExecutor()
            .addService(new Admin())
            .addService(new Follow())
            .build()
            .start();
  }

  AdminSession connect() {
    if (!world.state.isReachable) {
      throw new CliException(ExitCode.UNREACHABLE, "unreachable", "No node responds.");
    }
    return AdminSession.open(
        List.of(new HostPort("node", 1)),
        "",
        Duration.ofMinutes(1),
        endpoint -> InProcessChannelBuilder.forName(name).directExecutor().build());
  }

  private final class Admin extends AdminGrpc.AdminImplBase {
    @Override
    public void identify(IdentifyRequest request, StreamObserver<Identity> out) {
      out.onNext(Identity.newBuilder().setClusterId(world.state.clusterId).build());
      out.onCompleted();
    }

    @Override
    public void status(StatusRequest request, StreamObserver<ClusterStatus> out) {
      reply(out, ModelNode.this::status);
    }

    @Override
    public void getConfig(GetConfigRequest request, StreamObserver<GetConfigResponse> out) {
      GetConfigResponse.Builder response = GetConfigResponse.newBuilder();
      if (request.getPattern().equals("maxmemory-policy")) {
        response.addSettingsBuilder().setValue("noeviction");
      }
      reply(out, response::build);
    }

    @Override
    public void backup(BackupRequest request, StreamObserver<BackupPart> out) {
      reply(out, BackupPart::getDefaultInstance);
    }

    @Override
    public void awaitRedisReplica(
        AwaitRedisReplicaRequest request, StreamObserver<RedisReplica> out) {
      reply(
          out,
          () -> {
            world.letReplicaConnect();
            return RedisReplica.newBuilder().setAcknowledgedOffset(world.state.offset).build();
          });
    }
  }

  private ClusterStatus status() {
    ClusterStatus.Builder status =
        ClusterStatus.newBuilder()
            .setClusterId(world.state.clusterId)
            .setHealth(Health.HEALTH_OK)
            .setFeatureLevel(7);
    NodeStatus.Builder node = status.addNodesBuilder().setReachable(true);
    node.getPlainBuilder().setHost("127.0.0.1").setPort(PLAIN_PORT);
    if (!world.state.stream.isEmpty()) {
      node.addRedisReplicasBuilder().setReplicationId(world.state.stream);
    }
    return status.build();
  }

  private final class Follow extends FollowGrpc.FollowImplBase {
    @Override
    public void describeTarget(
        DescribeTargetRequest request, StreamObserver<TargetDescription> out) {
      reply(
          out,
          TargetDescription.newBuilder()
                  .setDatabases(16)
                  .setRecordsMigrations(true)
                  .setMaxPayloadBytes(1 << 20)
              ::build);
    }

    @Override
    public void getMigration(GetMigrationRequest request, StreamObserver<LiveMigration> out) {
      reply(out, () -> world.state.migration);
    }

    @Override
    public void putMigration(LiveMigration next, StreamObserver<MigrationStatus> out) {
      reply(out, () -> world.change(() -> put(next)));
    }

    @Override
    public void countKeys(CountKeysRequest request, StreamObserver<KeyCounts> out) {
      reply(out, () -> KeyCounts.newBuilder().addKeys(world.state.clusterKeys.size()).build());
    }

    @Override
    public void setFence(SetFenceRequest request, StreamObserver<FenceToken> out) {
      reply(out, FenceToken.newBuilder().setToken(1)::build);
    }

    @Override
    public void scanKeys(ScanKeysRequest request, StreamObserver<KeyPage> out) {
      reply(
          out,
          () ->
              KeyPage.newBuilder()
                  .addAllNames(
                      world.state.clusterKeys.stream()
                          .filter(key -> !request.getTemporaryOnly())
                          .map(ByteString::copyFromUtf8)
                          .toList())
                  .build());
    }

    @Override
    public void syncKeys(SyncKeysRequest request, StreamObserver<SyncKeysResponse> out) {
      reply(out, () -> world.change(() -> store(request)));
    }

    @Override
    public void compareKeys(CompareKeysRequest request, StreamObserver<KeyComparison> out) {
      reply(
          out,
          () ->
              KeyComparison.newBuilder()
                  .addAllDifferent(
                      request.getValuesList().stream()
                          .filter(ModelNode.this::differs)
                          .map(SourceValue::getKey)
                          .toList())
                  .build());
    }

    @Override
    public void syncLibraries(
        SyncLibrariesRequest request, StreamObserver<SyncLibrariesResponse> out) {
      reply(out, SyncLibrariesResponse.newBuilder().setEqual(true)::build);
    }
  }

  private MigrationStatus put(LiveMigration next) {
    LiveMigration current = world.state.migration;
    require(
        next.equals(current)
            || (next.getRevision() == current.getRevision() + 1
                && MigrationState.permits(current, next)),
        MigrationState.of(current) + " cannot become " + MigrationState.of(next));
    world.state.migration = next;
    return MigrationStatus.getDefaultInstance();
  }

  private SyncKeysResponse store(SyncKeysRequest request) {
    require(
        MigrationState.of(world.state.migration) == MigrationState.COPYING
            && request.getMigrationRun() == world.state.migration.getRun(),
        "a copy writes outside its migration");
    List<SourceValue> different = request.getValuesList().stream().filter(this::differs).toList();
    for (SourceValue value : different) {
      String key = value.getKey().getName().toStringUtf8();
      if (!world.state.clusterKeys.remove(key)) {
        world.state.clusterKeys.add(key);
      }
    }
    return SyncKeysResponse.newBuilder().setWritten(different.size()).build();
  }

  private boolean differs(SourceValue value) {
    return value.getPayload().isEmpty()
        == world.state.clusterKeys.contains(value.getKey().getName().toStringUtf8());
  }

  /** No commands run concurrently, so a rejection is a bug in one. */
  private void require(boolean condition, String violation) {
    if (!condition) {
      world.violations.add(violation);
      throw Status.FAILED_PRECONDITION.withDescription(violation).asRuntimeException();
    }
  }

  private <T> void reply(StreamObserver<T> out, Supplier<T> response) {
    try {
      out.onNext(
          world.serve(() -> {
            if (world.isKilled()) {
              throw Status.PERMISSION_DENIED.asRuntimeException();
            }
            return response.get();
          }));
      out.onCompleted();
    } catch (StatusRuntimeException e) {
      out.onError(e);
    }
  }

  @Override
  public void close() {
    server.shutdownNow();
  }
}
