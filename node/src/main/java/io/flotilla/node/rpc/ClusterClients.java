package io.flotilla.node.rpc;

import io.flotilla.node.clusterwide.MetadataMemory;
import io.flotilla.node.migration.MigrationRpc;
import io.flotilla.node.placement.PlacementRpc;
import io.flotilla.node.timing.MajorityClock;
import java.util.concurrent.ExecutorService;
import org.jspecify.annotations.Nullable;

/**
 * The clients through which this node calls the nodes of its cluster, including itself. They exist
 * before the node joins a cluster, and fail until then.
 */
public final class ClusterClients {
  private final GrpcNodeClient grpc;
  private final MajorityClock clock;
  private final NodeRpcClient nodes;
  private final LeaderRpcClient leaders;
  private final MigrationRpc migration;
  private final PlacementRpc placement;
  private final TransactionRpcClient transactions;
  private volatile @Nullable ClusterContext context;

  public ClusterClients(
      StatusHandler status,
      ImportHandler imports,
      MigrationHandler migration,
      GrpcNodeClient grpc,
      MajorityClock clock,
      MetadataMemory memory,
      ExecutorService executor) {
    this.grpc = grpc;
    this.clock = clock;
    this.nodes = new NodeRpcClient(status, grpc, executor);
    this.leaders = new LeaderRpcClient(status, imports, grpc, () -> context, memory);
    this.migration = new MigrationRpcClient(migration, grpc, nodes, leaders);
    this.transactions = new TransactionRpcClient(grpc, nodes);
    this.placement = new PlacementRpcClient(grpc, nodes, leaders);
  }

  /** Called once the node belongs to a cluster. */
  public void joined(ClusterContext cluster) {
    context = cluster;
  }

  /** Returns null until the node belongs to a cluster. */
  public @Nullable ClusterContext context() {
    return context;
  }

  public GrpcNodeClient grpc() {
    return grpc;
  }

  /** The time on which the nodes agree. */
  public MajorityClock clock() {
    return clock;
  }

  public NodeRpcClient nodes() {
    return nodes;
  }

  public LeaderRpcClient leaders() {
    return leaders;
  }

  public MigrationRpc migration() {
    return migration;
  }

  public TransactionRpcClient transactions() {
    return transactions;
  }

  public PlacementRpc placement() {
    return placement;
  }
}
