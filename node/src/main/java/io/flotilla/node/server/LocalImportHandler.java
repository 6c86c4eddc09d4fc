package io.flotilla.node.server;

import static io.flotilla.node.server.MemberAccess.shard;

import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.guards.DiskAdmission;
import io.flotilla.node.guards.NodeMemory;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.rdbimport.LocalImportExecutor;
import io.flotilla.node.replicas.ReplicaRegistry;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.ImportHandler;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** Executes imports and forwarded commands on the running node. */
final class LocalImportHandler implements ImportHandler {
  private static final int BULK_BYTES = 64 << 10;

  private final NodeConfig config;
  private final HeapPlan heap;
  private final Node self;
  private final MemberAccess access;
  private final ClusterViews views;
  private final NodeMemory memory;
  private final DiskAdmission disk;
  private final CommandTable table;
  private final LocalImportExecutor executor = new LocalImportExecutor();

  LocalImportHandler(
      NodeConfig config,
      Node self,
      MemberAccess access,
      ClusterViews views,
      NodeMemory memory,
      DiskAdmission disk,
      CommandTable table,
      HeapPlan heap) {
    this.config = config;
    this.heap = heap;
    this.self = self;
    this.access = access;
    this.views = views;
    this.memory = memory;
    this.disk = disk;
    this.table = table;
  }

  @Override
  public LoadResponse load(LoadRequest request, Duration timeout) {
    String diskFull = disk.rejection(ReplicaRegistry.groupId(request.getGroupId()));
    if (diskFull != null && !request.getBounded()) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION, "disk-full", diskFull + ": free some space");
    }
    if (memory.isFull() && !request.getBounded()) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "memory-full",
          "the memory of node " + self.getName() + " is nearly full: raise -Xmx");
    }
    ShardReplica shard = shard(access.member(), ReplicaRegistry.groupId(request.getGroupId()));
    long startNanos = System.nanoTime();
    try {
      LoadResponse response =
          executor.run(shard, access.member().shards().home(), table, request, timeout);
      if (request.getMigrationRun() != 0 || request.getSerializedSize() < BULK_BYTES) {
        return response;
      }
      // An import can wait longer than a client, and would otherwise overrun the search indexes. A
      // live migration must keep up with its source.
      long maxNanos = timeout.toNanos() / 2 - (System.nanoTime() - startNanos);
      return shard
          .writeThrottle()
          .delay(response, maxNanos)
          .completeOnTimeout(response, maxNanos, TimeUnit.NANOSECONDS) // if the loop has stopped
          .join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AdminException(Kind.UNKNOWN_OUTCOME, "interrupted", "the node is shutting down");
    }
  }

  @Override
  public CommandTable commands() {
    return table;
  }

  @Override
  public long maxMemoryBytes() {
    return memory.dataLimit().maxBytes();
  }

  @Override
  public int commandBytesMax() {
    return SettingsMapping.wholeValueBytesMax(config);
  }

  @Override
  public int elementBytesMax() {
    boolean chunked = views.get().featureLevel() >= FeatureLevel.CHUNKED_COMMANDS;
    return chunked
        ? (int) Math.min(SettingsMapping.commandBytesMax(config), heap.bytes(HeapShare.REQUESTS))
        : commandBytesMax();
  }

  @Override
  public boolean reserveHeap(long bytes) {
    return memory.reserveForImport(bytes);
  }

  @Override
  public long spareHeapBytes() {
    return memory.spareBytes();
  }
}
