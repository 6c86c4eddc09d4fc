package io.flotilla.node.admin;

import static io.flotilla.node.admin.NodeCalls.admin;

import io.flotilla.node.metadata.Views;
import io.flotilla.node.proposal.GroupId;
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

/** Has replicas take snapshots now, all at once, and tells how each went. */
final class RequestedSnapshots {

  private final NodeCalls calls;
  private final GrpcLinks links;
  private final ExecutorService executor;

  RequestedSnapshots(NodeCalls calls, GrpcLinks links, ExecutorService executor) {
    this.calls = calls;
    this.links = links;
    this.executor = executor;
  }

  TakeSnapshotResponse take(ClusterContext cluster, TakeSnapshotRequest request)
      throws InterruptedException {
    MetadataState state = cluster.state().get();
    Duration timeout = Calls.timeoutOfOthers(NodeLinkService.SNAPSHOT_MOST);
    List<String> nodes = new ArrayList<>();
    if (request.getLocalOnly()) {
      nodes.add(calls.self());
    } else if (request.getNodesList().isEmpty()) {
      state.getNodesList().forEach(n -> nodes.add(n.getId()));
    } else {
      request.getNodesList().forEach(n -> nodes.add(Names.node(state, n).getId()));
    }
    List<Callable<SnapshotResult>> todo = new ArrayList<>();
    boolean all = request.getShardsList().isEmpty();
    for (String id : nodes) {
      Node on = Names.node(state, id);
      if (all || request.getShardsList().contains(Names.METADATA)) {
        todo.add(() -> snapshot(on, Names.METADATA, cluster.metadataGroup(), timeout));
      }
      List<String> named =
          request.getShardsList().stream().filter(s -> !s.equals(Names.METADATA)).toList();
      if (all || !named.isEmpty()) {
        for (Shard shard : Names.shards(state, named)) {
          if (shard.getReplicasList().contains(id)) {
            todo.add(() ->
                snapshot(on, Integer.toString(shard.getNumber()), Views.group(shard), timeout));
          }
        }
      }
    }
    TakeSnapshotResponse.Builder b = TakeSnapshotResponse.newBuilder();
    for (Future<SnapshotResult> result : executor.invokeAll(todo)) {
      b.addResults(result.resultNow());
    }
    return b.build();
  }

  private SnapshotResult snapshot(Node on, String shard, GroupId group, Duration timeout) {
    long begin = System.nanoTime();
    SnapshotResult.Builder b =
        SnapshotResult.newBuilder()
            .setNodeId(on.getId())
            .setNodeName(on.getName())
            .setShard(shard)
            .setIndex(-1);
    try {
      b.setIndex(
          links
              .node(admin(on), timeout)
              .snapshot(SnapshotRequest.newBuilder().setGroupId(group.toString()).build())
              .getIndex());
    } catch (StatusRuntimeException e) {
      b.setError(Errors.describe(e.getStatus()));
    }
    return b.setTookMillis(TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begin)).build();
  }
}
