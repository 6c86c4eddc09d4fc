package io.flotilla.node.rpc;

import io.flotilla.proto.clocks.ResetClocksRequest;
import io.flotilla.proto.clocks.ShardClock;
import io.flotilla.proto.clocks.ShardClocksGrpc;
import io.flotilla.proto.metadata.MetadataState;
import java.time.Duration;
import java.util.SortedMap;
import java.util.TreeMap;

/** Asks all nodes to reset the clocks of the shards that they lead. */
public final class ClockRpcClient {
  /** How long a leader waits for its resets. They continue afterward. */
  public static final Duration RESET_TIMEOUT = Duration.ofSeconds(5);

  private final ClusterClients clients;

  public ClockRpcClient(ClusterClients clients) {
    this.clients = clients;
  }

  /** Returns the shards that have finished, by number. */
  public SortedMap<Integer, ShardClock> resetAll(MetadataState state) throws InterruptedException {
    SortedMap<Integer, ShardClock> shards = new TreeMap<>();
    clients
        .nodes()
        .callAll(
            state.getNodesList(),
            node ->
                clients
                    .grpc()
                    .probe(
                        NodeRpcClient.admin(node),
                        RESET_TIMEOUT.plus(NodeRpcClient.STATUS_TIMEOUT),
                        ShardClocksGrpc::newBlockingStub)
                    .resetLocal(ResetClocksRequest.getDefaultInstance()))
        .values()
        .stream()
        .flatMap(response -> response.getShardsList().stream())
        .forEach(shard -> shards.merge(shard.getNumber(), shard, (a, b) -> a.getReset() ? a : b));
    return shards;
  }
}
