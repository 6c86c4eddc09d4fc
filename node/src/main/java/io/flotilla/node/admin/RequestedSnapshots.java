package io.flotilla.node.admin;

import static io.flotilla.node.rpc.NodeRpcClient.admin;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.placement.PlacementRpc;
import io.flotilla.node.rdbimport.MemoryEstimate;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.DisplayNames;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.rpc.NodeRpcClient;
import io.flotilla.node.rpc.RpcErrors;
import io.flotilla.node.rpc.RpcHandlers;
import io.flotilla.proto.admin.Measure;
import io.flotilla.proto.admin.SnapshotResult;
import io.flotilla.proto.admin.TakeSnapshotRequest;
import io.flotilla.proto.admin.TakeSnapshotResponse;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.proto.nodes.SnapshotRequest;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Triggers snapshots on replicas in parallel and reports each result. */
final class RequestedSnapshots {
  private static final Logger log = LoggerFactory.getLogger(RequestedSnapshots.class);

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
    return take(cluster, request, Map.of());
  }

  /**
   * A replica that is lagging, or is already writing a snapshot, reports an earlier one. It is
   * asked once more if that ends before the index wanted for its group.
   */
  private TakeSnapshotResponse take(
      ClusterContext cluster, TakeSnapshotRequest request, Map<String, Long> wantedIndexes)
      throws InterruptedException {
    MetadataState state = cluster.state().get();
    Duration timeout = RpcHandlers.downstreamTimeout(NodeRpcService.SNAPSHOT_MAX_TIMEOUT);
    List<String> nodes = new ArrayList<>();
    if (request.getLocalOnly()) {
      nodes.add(nodeRpc.self());
    } else if (request.getNodesList().isEmpty()) {
      state.getNodesList().forEach(n -> nodes.add(n.getId()));
    } else {
      for (String list : request.getNodesList()) {
        DisplayNames.nodes(state, list).forEach(each -> nodes.add(each.getId()));
      }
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
            String name = Integer.toString(shard.getNumber());
            GroupId group = ClusterViewBuilder.group(shard);
            long wanted = wantedIndexes.getOrDefault(group.toString(), -1L);
            tasks.add(() -> {
              SnapshotResult first = snapshot(node, name, group, timeout);
              return first.getIndex() < wanted ? snapshot(node, name, group, timeout) : first;
            });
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

  /**
   * Takes snapshots of the shards that an import has filled, so that a restart does not replay it.
   * A failure loses nothing, because the logs hold the data.
   */
  void takeAfterImport(ClusterContext cluster, MemoryEstimate loaded, PlacementRpc placement) {
    MetadataState state = cluster.state().get();
    TakeSnapshotRequest.Builder request = TakeSnapshotRequest.newBuilder();
    try {
      loaded
          .shardsToSnapshot(
              state, () -> placement.survey(state.getNodesList(), Measure.MEASURE_BYTES))
          .forEach(shard -> request.addShards(Integer.toString(shard.getNumber())));
      if (request.getShardsCount() > 0) {
        take(cluster, request.build(), appliedIndexes(state)).getResultsList().stream()
            .filter(result -> !result.getError().isEmpty())
            .findFirst()
            .ifPresent(result -> warn(result.getNodeName() + ": " + result.getError()));
      }
    } catch (AdminException e) { // a shard was removed in the meantime
      warn(e.message());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Returns the highest index that a replica has applied, by group. */
  private Map<String, Long> appliedIndexes(MetadataState state) throws InterruptedException {
    return nodeRpc.localStatuses(state, false).values().stream()
        .flatMap(status -> status.getReplicasList().stream())
        .collect(
            Collectors.toMap(
                LocalStatusResponse.LocalReplica::getGroupId,
                replica -> replica.getStatus().getAppliedIndex(),
                Math::max));
  }

  private static void warn(String cause) {
    log.warn(
        "cannot take all snapshots after an import: cause={}. To shorten the next restart, run"
            + " 'flotilla snapshot'",
        cause);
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
              .request(admin(node), timeout)
              .snapshot(SnapshotRequest.newBuilder().setGroupId(group.toString()).build())
              .getIndex());
    } catch (StatusRuntimeException e) {
      b.setError(RpcErrors.describe(e.getStatus()));
    }
    return b.setTookMillis(TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos)).build();
  }
}
