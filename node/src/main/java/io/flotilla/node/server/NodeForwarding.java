package io.flotilla.node.server;

import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.forwarding.Forwarder;
import io.flotilla.node.forwarding.ForwardingLinks;
import io.flotilla.node.forwarding.Receiver;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.transactions.NodeCoordinator;
import io.flotilla.node.work.WorkQueue;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import java.time.Duration;
import java.util.concurrent.Executor;

/**
 * Forwarding between this node and the shards' leaders, and the coordinator that uses it. A node
 * without a plain port needs both too, to resolve the transactions of the shards that it leads.
 */
final class NodeForwarding implements AutoCloseable {
  /**
   * A skipped entry may be a COMMIT that halts replicas. A resolver would send it again, so it
   * first leaves the operator this time for {@code flotilla transactions discard}.
   */
  private static final Duration TIME_TO_DISCARD = Duration.ofMinutes(2);

  /** Its messages are already admitted to the memory pool, so none is rejected. */
  private final Executor codec =
      new WorkQueue("codec", Math.max(2, WorkQueue.halfOfCores()), 0).continuations();

  private final ClientServer clients;
  private final ClusterViews views;
  private final LeaderHints hints;
  private final HeapPlan heap;
  private final boolean hasPlainPort;
  private final Forwarder forwarder;
  private final NodeCoordinator coordinator;

  NodeForwarding(
      NodeConfig config,
      ClientServer clients,
      ClusterViews views,
      LeaderHints hints,
      LocalShards shards,
      long incarnation) {
    this.clients = clients;
    this.views = views;
    this.hints = hints;
    this.heap = shards.heap();
    this.hasPlainPort = !config.of(ConfigKeys.LISTEN_PLAIN).isEmpty();
    Duration deadline = Duration.ofMillis(config.of(ConfigKeys.WRITE_DEADLINE_MILLIS));
    forwarder =
        new Forwarder(
            clients.loops().home(),
            incarnation,
            () -> views.get().shardsWithSlots().stream().map(ClusterView.Shard::group).toList(),
            hints,
            clients.plainTracked(),
            this::replyBytes,
            deadline,
            System::nanoTime,
            heap);
    coordinator =
        new NodeCoordinator(
            clients.sessionContext().registry().table(),
            forwarder,
            views,
            shards,
            new NodeCoordinator.Limits(
                deadline,
                Math.min(SettingsMapping.valueBytesMax(config), heap.bytes(HeapShare.EFFECTS)),
                clients::replyBytes));
    coordinator.stats().compareWith(clients.sessionContext().registry()::calls);
    forwarder.coordinateWith(coordinator);
    clients.sessionContext().listings().setGate(coordinator.gate());
  }

  /**
   * Starts serving other nodes and forwarding to them.
   *
   * @param inbound the mesh on which other nodes' runs arrive
   * @param outbound the connections that carry this node's runs; has no peers yet
   */
  void start(NodeId self, Receiver receiver, PeerMesh inbound, PeerMesh outbound) {
    ForwardingLinks links = new ForwardingLinks(clients.loops().home(), codec, heap.pool());
    links.serve(inbound, receiver);
    forwarder.setNetworkDelays(group -> networkDelayNanos(group, outbound));
    links.connect(outbound, forwarder);
    forwarder.start(self, receiver, clients.sessionContext().replyMemory()::isFull, hasPlainPort);
    clients.sessionContext().forwardWith(forwarder);
  }

  /** Starts resolving the abandoned transactions of the shards that this node leads. */
  void startResolving(NodeConfig config, SlotOperations metadata) {
    boolean skipsEntries = !config.of(ConfigKeys.RAFT_SKIP_ENTRIES).isEmpty();
    coordinator.startResolving(
        skipsEntries ? TIME_TO_DISCARD : Duration.ZERO, shard -> isAbsent(shard, metadata));
  }

  private static boolean isAbsent(ShardId shard, SlotOperations metadata) {
    try {
      return metadata.newest().getShardsList().stream()
          .noneMatch(each -> each.getId().equals(shard.hex()));
    } catch (MetadataUnavailableException e) {
      return false;
    }
  }

  NodeCoordinator coordinator() {
    return coordinator;
  }

  /**
   * The round-trip time to a shard's leader or to a majority of its replicas, whichever is longer.
   */
  private long networkDelayNanos(GroupId group, PeerMesh mesh) {
    ClusterView view = views.get();
    ClusterView.Shard shard = view.shard(group);
    ShardLog.LeaderHint leader = hints.leader(group);
    if (shard == null || leader == null || view.featureLevel() < FeatureLevel.CHAINED_WRITES) {
      return 0;
    }
    long majorityNanos =
        shard.replicas().stream()
            .mapToLong(mesh::minRoundTripNanos)
            .sorted()
            .skip(shard.replicas().size() / 2)
            .findFirst()
            .orElse(0);
    return Math.max(0, Math.max(majorityNanos, mesh.minRoundTripNanos(leader.node())));
  }

  /** Below feature level 4 a larger reply is discarded, so this must exceed every entry budget. */
  private long replyBytes() {
    return views.get().featureLevel() >= FeatureLevel.REPLY_COPIES
        ? clients.replyBytes()
        : heap.heapBytes() / 4;
  }

  @Override
  public void close() {
    coordinator.close();
    forwarder.close();
  }
}
