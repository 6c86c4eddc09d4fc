package io.flotilla.cli.follow;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.AwaitRedisReplicaRequest;
import io.flotilla.proto.admin.BackupPart;
import io.flotilla.proto.admin.BackupProgress;
import io.flotilla.proto.admin.BackupReport;
import io.flotilla.proto.admin.BackupRequest;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.GetConfigRequest;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.MigrationStatus;
import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.admin.TakeSnapshotRequest;
import io.flotilla.proto.follow.CompareKeysRequest;
import io.flotilla.proto.follow.CountKeysRequest;
import io.flotilla.proto.follow.DescribeTargetRequest;
import io.flotilla.proto.follow.FollowGrpc;
import io.flotilla.proto.follow.GetMigrationRequest;
import io.flotilla.proto.follow.KeyComparison;
import io.flotilla.proto.follow.KeyPage;
import io.flotilla.proto.follow.ScanKeysRequest;
import io.flotilla.proto.follow.SetFenceRequest;
import io.flotilla.proto.follow.SyncIndexesRequest;
import io.flotilla.proto.follow.SyncIndexesResponse;
import io.flotilla.proto.follow.SyncKeysRequest;
import io.flotilla.proto.follow.SyncKeysResponse;
import io.flotilla.proto.follow.SyncLibrariesRequest;
import io.flotilla.proto.follow.SyncLibrariesResponse;
import io.flotilla.proto.follow.TargetDescription;
import io.flotilla.proto.metadata.LiveMigration;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The Flotilla cluster, reached through any of its nodes. A failure that a retry may cure is an
 * {@link IOException}; the next call then picks a node again, and the next write needs a new fence.
 *
 * <p>Not thread-safe.
 */
final class FollowTarget implements AutoCloseable {
  /** A large value extends a call's timeout at this rate, far below that of a loaded cluster. */
  private static final int MIN_BYTES_PER_MILLI = 500;

  /** Enough for an election. */
  private static final Duration RETRY_TIMEOUT = Duration.ofSeconds(15);

  private static final Duration SNAPSHOT_TIMEOUT = Duration.ofMinutes(10);

  private static final Set<Status.Code> TEMPORARY =
      Set.of(Status.Code.UNAVAILABLE, Status.Code.DEADLINE_EXCEEDED, Status.Code.CANCELLED);

  private final Supplier<AdminSession> sessions;
  private @Nullable AdminSession session;
  private String clusterId = "";
  private int run;
  private long fence;
  private long fencesSet;

  FollowTarget(Supplier<AdminSession> sessions) {
    this.sessions = sessions;
  }

  String clusterId() throws IOException {
    connect();
    return clusterId;
  }

  ClusterStatus status() throws IOException {
    return call(stub -> admin(stub).status(StatusRequest.newBuilder().setLocalOnly(true).build()));
  }

  /** Unlike {@link #status}, queries all nodes. */
  ClusterStatus fullStatus() throws IOException {
    return callWithRetries(stub -> admin(stub).status(StatusRequest.getDefaultInstance()));
  }

  /** The address at which the current node was reached. */
  HostPort endpoint() throws IOException {
    return connect().endpoint();
  }

  /** Returns the report of a backup whose file is discarded. */
  BackupReport survey(Consumer<BackupProgress> progress) throws IOException {
    return call(stub -> {
      BackupReport report = BackupReport.getDefaultInstance();
      Iterator<BackupPart> parts =
          AdminGrpc.newBlockingStub(stub.getChannel()).backup(BackupRequest.getDefaultInstance());
      while (parts.hasNext()) {
        BackupPart part = parts.next();
        if (part.hasProgress()) {
          progress.accept(part.getProgress());
        } else if (part.hasReport()) {
          report = part.getReport();
        }
      }
      return report;
    });
  }

  /** Waits until a Redis replica of the current node has every acknowledged write. */
  RedisReplica awaitReplica(String replicationId) throws IOException {
    AwaitRedisReplicaRequest request =
        AwaitRedisReplicaRequest.newBuilder()
            .setReplicationId(replicationId)
            .setTimeoutMillis(connect().timeoutMillis() * 9 / 10) // The node's reason must arrive.
            .build();
    return callWithRetries(stub -> admin(stub).awaitRedisReplica(request));
  }

  KeyComparison compare(CompareKeysRequest request) throws IOException {
    return callWithRetries(stub -> stub.compareKeys(request));
  }

  /** Returns the value of a cluster setting. */
  String setting(String name) throws IOException {
    return call(
            stub -> admin(stub).getConfig(GetConfigRequest.newBuilder().setPattern(name).build()))
        .getSettingsList()
        .stream()
        .map(setting -> setting.getValue())
        .findFirst()
        .orElse("");
  }

  TargetDescription describe(DescribeTargetRequest.Builder request) throws IOException {
    return call(stub -> stub.describeTarget(request.build()));
  }

  /** Counts the keys in the databases that the migration owns. Waits for an election to end. */
  long countKeys(DatabaseMapping mapping) throws IOException {
    return countKeys(mapping, 0);
  }

  long countKeys(DatabaseMapping mapping, int firstDatabase) throws IOException {
    return keyCounts().stream()
        .limit(mapping.targetCount())
        .skip(firstDatabase)
        .mapToLong(Long::longValue)
        .sum();
  }

  /** Returns the number of keys in each database. */
  List<Long> keyCounts() throws IOException {
    return callWithRetries(stub -> stub.countKeys(CountKeysRequest.getDefaultInstance()))
        .getKeysList();
  }

  /**
   * Counts the function libraries and search indexes that a migration from this source would
   * replace.
   */
  int countDefinitions(RedisSource source, FollowOptions options) throws IOException {
    int libraries =
        source.isRedis7() ? describe(DescribeTargetRequest.newBuilder()).getLibraries() : 0;
    return libraries + new IndexCopier(source, this, options).countReplaced();
  }

  boolean recordsMigrations() throws IOException {
    return describe(DescribeTargetRequest.newBuilder()).getRecordsMigrations();
  }

  /** Returns the cluster's latest migration, which is empty if it has recorded none. */
  LiveMigration migration() throws IOException {
    return recordsMigrations()
        ? callWithRetries(stub -> stub.getMigration(GetMigrationRequest.getDefaultInstance()))
        : LiveMigration.getDefaultInstance();
  }

  MigrationStatus putMigration(LiveMigration next) throws IOException {
    return callWithRetries(stub -> stub.putMigration(next));
  }

  /** Sends all later writes as this run of the recorded migration. */
  void writeAs(int migrationRun) {
    run = migrationRun;
  }

  /** Throws if the migration was abandoned or taken over, which otherwise only a write reveals. */
  void requireCurrentRun() throws IOException {
    if (run != 0) {
      describe(DescribeTargetRequest.newBuilder().setMigrationRun(run));
    }
  }

  private <T> T callWithRetries(Function<FollowGrpc.FollowBlockingStub, T> idempotent)
      throws IOException {
    Stopwatch waiting = new Stopwatch();
    while (true) {
      try {
        return call(idempotent);
      } catch (IOException e) {
        if (waiting.exceeds(RETRY_TIMEOUT)) {
          throw e;
        }
        Pause.of(Pause.RETRY);
      }
    }
  }

  /** Returns the fencing token for a write. Call it before reading the values from the source. */
  long fence() throws IOException {
    if (fence == 0) {
      fence =
          call(stub -> stub.setFence(SetFenceRequest.newBuilder().setMigrationRun(run).build()))
              .getToken();
      fencesSet++;
    }
    return fence;
  }

  /** The number of fences so far. Each may have cut off the copy of a large value. */
  long fencesSet() {
    return fencesSet;
  }

  /** A call in flight. It must be awaited before any call but {@link #startSync} is made. */
  interface Pending<T> {
    T await() throws IOException;
  }

  Pending<SyncKeysResponse> startSync(SyncKeysRequest request, long valueBytes) throws IOException {
    AdminSession node = connect();
    Future<SyncKeysResponse> response =
        FollowGrpc.newFutureStub(node.stream().getChannel())
            .withDeadlineAfter(
                Duration.ofMillis(node.timeoutMillis() + valueBytes / MIN_BYTES_PER_MILLI))
            .syncKeys(request.toBuilder().setMigrationRun(run).build());
    return () -> {
      try {
        return response.get();
      } catch (ExecutionException e) {
        throw failed(
            node, Status.fromThrowable(e).asRuntimeException(Status.trailersFromThrowable(e)));
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw failed(node, Status.CANCELLED.withCause(e).asRuntimeException());
      }
    };
  }

  /**
   * Requests snapshots, so that a restart does not replay the copy. Does not wait for them: a
   * failure loses nothing, because the logs hold the data.
   */
  void startSnapshots() throws IOException {
    var unused =
        AdminGrpc.newFutureStub(connect().stream().getChannel())
            .withDeadlineAfter(SNAPSHOT_TIMEOUT)
            .takeSnapshot(TakeSnapshotRequest.getDefaultInstance());
  }

  SyncLibrariesResponse syncLibraries(SyncLibrariesRequest.Builder request) throws IOException {
    return call(stub -> stub.syncLibraries(request.setMigrationRun(run).build()));
  }

  SyncIndexesResponse syncIndexes(SyncIndexesRequest.Builder request) throws IOException {
    return call(stub -> stub.syncIndexes(request.setMigrationRun(run).build()));
  }

  KeyPage scan(ScanKeysRequest request) throws IOException {
    return call(stub -> stub.scanKeys(request));
  }

  KeyPage scanWithRetries(ScanKeysRequest request) throws IOException {
    return callWithRetries(stub -> stub.scanKeys(request));
  }

  private static AdminGrpc.AdminBlockingStub admin(FollowGrpc.FollowBlockingStub stub) {
    return AdminGrpc.newBlockingStub(stub.getChannel())
        .withDeadline(stub.getCallOptions().getDeadline());
  }

  private <T> T call(Function<FollowGrpc.FollowBlockingStub, T> call) throws IOException {
    AdminSession node = connect();
    Duration timeout = Duration.ofMillis(node.timeoutMillis());
    try {
      return call.apply(
          FollowGrpc.newBlockingStub(node.stream().getChannel()).withDeadlineAfter(timeout));
    } catch (StatusRuntimeException e) {
      throw failed(node, e);
    }
  }

  /** Closes the session. Returns a failure that a retry may cure, and throws any other. */
  private IOException failed(AdminSession node, StatusRuntimeException e) {
    close();
    Status.Code code = e.getStatus().getCode();
    if (code == Status.Code.UNIMPLEMENTED) {
      throw new CliException(
          ExitCode.REFUSED,
          "old-program",
          "The node at "
              + node.endpoint()
              + " does not support `flotilla follow`. Upgrade all nodes.",
          e);
    }
    CliException failure = node.failure(e, false);
    // gRPC reports some broken connections as UNKNOWN or INTERNAL, with a local cause.
    if (TEMPORARY.contains(code) || e.getCause() != null || failure.reason().equals("unformed")) {
      return unavailable(failure);
    }
    throw failure;
  }

  private AdminSession connect() throws IOException {
    if (session != null) {
      return session;
    }
    try {
      AdminSession node = sessions.get();
      session = node;
      String id =
          node.query(stub -> stub.identify(IdentifyRequest.getDefaultInstance())).getClusterId();
      if (id.isEmpty()) {
        throw new CliException(
            ExitCode.UNREACHABLE,
            "unformed",
            "The node at " + node.endpoint() + " is not serving yet.");
      }
      if (!clusterId.isEmpty() && !id.equals(clusterId)) {
        throw new CliException(
            ExitCode.REFUSED,
            "other-cluster",
            "The node at " + node.endpoint() + " belongs to another cluster. Check --endpoint.");
      }
      clusterId = id;
      return node;
    } catch (CliException e) {
      close();
      if (e.exitCode() == ExitCode.UNREACHABLE && !clusterId.isEmpty()) {
        throw unavailable(e);
      }
      throw e;
    }
  }

  private static IOException unavailable(CliException cause) {
    return new IOException(
        "Flotilla is unavailable: " + cause.userMessage().replaceFirst("\\.$", ""), cause);
  }

  @Override
  public void close() {
    fence = 0;
    if (session != null) {
      session.close();
      session = null;
    }
  }
}
