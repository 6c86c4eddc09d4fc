package io.flotilla.node.admin;

import static io.flotilla.node.rpc.NodeRpcClient.admin;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.DisplayNames;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.rpc.NodeRpcClient;
import io.flotilla.node.rpc.RpcErrors;
import io.flotilla.node.rpc.RpcHandlers;
import io.flotilla.proto.admin.SnapshotResult;
import io.flotilla.proto.admin.TakeSnapshotRequest;
import io.flotilla.proto.admin.TakeSnapshotResponse;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.SnapshotRequest;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** Triggers snapshots on replicas in parallel and reports each result. */
final class RequestedSnapshots {

  private final NodeRpcClient nodeRpc;
  private final GrpcNodeClient nodeClient;
  private final ExecutorService executor;

  RequestedSnapshots(NodeRpcClient nodeRpc, GrpcNodeClient nodeClient, ExecutorService executor) {
    this.nodeRpc = nodeRpc;
    this.nodeClient = nodeClient;
    this.executor = executor;
  }

  TakeSnapshotResponse take(ClusterContext cluster, TakeSnapshotRequest request)
      throws InterruptedException {
    MetadataState state = cluster.state().get();
    Duration timeout = RpcHandlers.downstreamTimeout(NodeRpcService.SNAPSHOT_MAX_TIMEOUT);
    List<String> nodes = new ArrayList<>();
    if (request.getLocalOnly()) {
      nodes.add(nodeRpc.self());
    } else if (request.getNodesList().isEmpty()) {
      state.getNodesList().forEach(n -> nodes.add(n.getId()));
    } else {
      request.getNodesList().forEach(n -> nodes.add(DisplayNames.node(state, n).getId()));
    }
    List<Callable<SnapshotResult>> tasks = new ArrayList<>();
    boolean all = request.getShardsList().isEmpty();
    for (String id : nodes) {
      Node node = DisplayNames.node(state, id);
      if (all || request.getShardsList().contains(DisplayNames.METADATA)) {
        tasks.add(() -> snapshot(node, DisplayNames.METADATA, cluster.metadataGroup(), timeout));
      }
      List<String> named =
          request.getShardsList().stream().filter(s -> !s.equals(DisplayNames.METADATA)).toList();
      if (all || !named.isEmpty()) {
        for (Shard shard : DisplayNames.shards(state, named)) {
          if (shard.getReplicasList().contains(id)) {
            tasks.add(() ->
                snapshot(
                    node,
                    Integer.toString(shard.getNumber()),
                    ClusterViewBuilder.group(shard),
                    timeout));
          }
        }
      }
    }
    TakeSnapshotResponse.Builder b = TakeSnapshotResponse.newBuilder();
    for (Future<SnapshotResult> result : executor.invokeAll(tasks)) {
      b.addResults(result.resultNow());
    }
    return b.build();
  }

  private SnapshotResult snapshot(Node node, String shard, GroupId group, Duration timeout) {
    long startNanos = System.nanoTime();
    SnapshotResult.Builder b =
        SnapshotResult.newBuilder()
            .setNodeId(node.getId())
            .setNodeName(node.getName())
            .setShard(shard)
            .setIndex(-1);
    try {
      b.setIndex(
          nodeClient
              .node(admin(node), timeout)
              .snapshot(SnapshotRequest.newBuilder().setGroupId(group.toString()).build())
              .getIndex());
    } catch (StatusRuntimeException e) {
      b.setError(RpcErrors.describe(e.getStatus()));
    }
    return b.setTookMillis(TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos)).build();
  }
}
