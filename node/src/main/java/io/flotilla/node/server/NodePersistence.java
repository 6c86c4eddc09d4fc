package io.flotilla.node.server;

import com.google.protobuf.ByteString;
import io.flotilla.node.backup.BackgroundJob;
import io.flotilla.node.backup.BackupException;
import io.flotilla.node.backup.ClusterBackup;
import io.flotilla.node.backup.Persistence;
import io.flotilla.node.backup.RdbExport;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.replicas.ReplicaRegistry;
import io.flotilla.node.rpc.BackupRpcClient;
import io.flotilla.node.rpc.ClusterClients;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.admin.BackupRequest;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.apply.ShardStateMachine;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Implements Redis's persistence commands with the cluster's backups and this node's snapshots. */
final class NodePersistence implements RdbExport {
  private static final Logger log = LoggerFactory.getLogger(NodePersistence.class);

  /** A save fails this far below the disk usage at which the node would reject writes. */
  private static final int DISK_MARGIN_PERCENT = 2;

  private static final Duration SNAPSHOT_TIMEOUT = Duration.ofHours(1);

  private final MemberAccess access;
  private final ClusterClients rpc;
  private final ExecutorService executor;

  private NodePersistence(MemberAccess access, ClusterClients rpc, ExecutorService executor) {
    this.access = access;
    this.rpc = rpc;
    this.executor = executor;
  }

  static Persistence open(
      NodeConfig config, MemberAccess access, ClusterClients rpc, ExecutorService executor)
      throws IOException {
    NodePersistence node = new NodePersistence(access, rpc, executor);
    DumpFile file =
        new DumpFile(
            config.of(ConfigKeys.NODE_DIRECTORY),
            config.of(ConfigKeys.DISK_REFUSE_WRITES_PERCENT) - DISK_MARGIN_PERCENT,
            () -> node.reservedBytes((long) config.of(ConfigKeys.SNAPSHOT_LOG_MEBIBYTES) << 20));
    return new Persistence(
        node,
        new BackgroundJob("saving", () -> node.save(file), executor, System::currentTimeMillis),
        new BackgroundJob("log compaction", node::compactLogs, executor, System::currentTimeMillis),
        file.exists());
  }

  @Override
  public void write(Content content, Consumer<ByteString> output) throws IOException {
    ClusterContext cluster = rpc.context();
    if (cluster == null) {
      throw new IOException("the node does not belong to a cluster yet");
    }
    try {
      switch (content) {
        case ALL -> backUp(cluster, output);
        case FUNCTIONS -> {
          rpc.migration().change(MetadataGroup.BARRIER); // this node's copy may lag
          ClusterBackup.writeLibraries(cluster.state().get().getLibrariesList(), output);
        }
        case NOTHING -> ClusterBackup.writeLibraries(List.of(), output);
      }
    } catch (BackupException | MetadataUnavailableException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  private void backUp(ClusterContext cluster, Consumer<ByteString> output) throws BackupException {
    Supplier<MetadataState> metadata =
        () -> cluster.state().get().toBuilder().clearUsers().clearSettings().build();
    backupOf(rpc, executor, metadata, output).run();
  }

  /** Prepares a backup for a Redis client. The node must belong to a cluster. */
  static ClusterBackup backupOf(
      ClusterClients rpc,
      ExecutorService executor,
      Supplier<MetadataState> metadata,
      Consumer<ByteString> output) {
    return new ClusterBackup(
        BackupRequest.getDefaultInstance(),
        metadata,
        Objects.requireNonNull(rpc.context())::leaderOf,
        new BackupRpcClient(rpc.grpc()),
        executor,
        NodeRuntimeState.VERSION,
        rpc.clock()::nowMillis,
        part -> output.accept(part.getData()));
  }

  private void save(DumpFile file) throws IOException {
    CompletableFuture<Boolean> saved = new CompletableFuture<>();
    for (ShardReplica replica : access.member().shards().shards()) {
      var unused =
          replica
              .onLoop(ShardStateMachine::beginSave)
              .thenCombine(saved, (count, done) -> count)
              .thenCompose(count ->
                  replica.onLoop(machine -> {
                    count.run();
                    return true;
                  }));
    }
    file.write(this);
    saved.complete(true);
    log.info("saved the cluster's keys as an RDB file in the data directory");
  }

  /**
   * Estimates the space that the replicas need before they can release any. Each log grows to its
   * limit, and the next snapshot may be as large as the last one and the current log together.
   */
  private long reservedBytes(long logLimitBytes) {
    RaftHost raft = access.member().raft();
    long bytes = 0;
    for (GroupId group : raft.groups()) {
      var files = raft.files(group);
      long fullLogBytes = Math.max(logLimitBytes, files.snapshotBytes());
      bytes += files.snapshotBytes() + Math.max(fullLogBytes, files.logBytes());
    }
    return bytes;
  }

  private void compactLogs() {
    RaftHost raft = access.member().raft();
    for (GroupId group : raft.groups()) {
      ReplicaRegistry.awaitChange(raft.takeSnapshot(group), SNAPSHOT_TIMEOUT);
    }
  }
}
