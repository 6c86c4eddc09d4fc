package io.flotilla.node.admin;

import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.ClockRpcClient;
import io.flotilla.node.rpc.RpcHandlers;
import io.flotilla.proto.clocks.ResetClocksRequest;
import io.flotilla.proto.clocks.ResetClocksResponse;
import io.flotilla.proto.clocks.ShardClock;
import io.flotilla.proto.clocks.ShardClocksGrpc;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.command.FeatureLevel;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.SortedMap;
import java.util.concurrent.Callable;

/** The node's side of {@code flotilla reset-clocks}. */
public final class ClockService extends ShardClocksGrpc.ShardClocksImplBase {
  private final AdminService admin;
  private final ClockRpcClient nodes;
  private final Callable<ResetClocksResponse> local;

  /**
   * Creates the service.
   *
   * @param local resets the shards that this node leads
   */
  public ClockService(
      AdminService admin, ClockRpcClient nodes, Callable<ResetClocksResponse> local) {
    this.admin = admin;
    this.nodes = nodes;
    this.local = local;
  }

  @Override
  public void reset(ResetClocksRequest request, StreamObserver<ResetClocksResponse> out) {
    RpcHandlers.respond("", out, this::resetAll);
  }

  @Override
  public void resetLocal(ResetClocksRequest request, StreamObserver<ResetClocksResponse> out) {
    RpcHandlers.respond("", out, local);
  }

  private ResetClocksResponse resetAll() throws InterruptedException {
    MetadataState state = admin.cluster().state().get();
    if (state.getFeatureLevel() < FeatureLevel.CLOCK_RESET) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "old-level",
          "resetting a shard's clock needs feature level "
              + FeatureLevel.CLOCK_RESET
              + "; see 'flotilla upgrade status'");
    }
    SortedMap<Integer, ShardClock> finished = nodes.resetAll(state);
    List<Integer> missing =
        state.getShardsList().stream()
            .map(Shard::getNumber)
            .filter(number -> !finished.containsKey(number))
            .sorted()
            .toList();
    if (!missing.isEmpty()) {
      throw new AdminException(
          Kind.UNKNOWN_OUTCOME,
          "not-committed",
          "the shards "
              + missing
              + " have no ready leader, or are still removing their expired keys: repeat the"
              + " command. The clocks of the other shards are right");
    }
    return ResetClocksResponse.newBuilder().addAllShards(finished.values()).build();
  }
}
