package io.flotilla.node.transactions;

import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.lease.LeaseRequest;
import io.flotilla.node.shard.lease.NodeLeases;
import io.flotilla.node.shard.readindex.ProgressReport;
import io.flotilla.node.shard.readindex.ReadIndexRequest;
import io.flotilla.node.shard.readindex.ReadIndexTransport;
import io.flotilla.node.shard.readindex.ReplicaProgress;
import io.flotilla.node.shard.readindex.TermCheckRequest;
import io.flotilla.node.shard.readindex.TermCheckResponse;
import io.flotilla.statemachine.ids.NodeId;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** Sends one node's rounds, lease requests and progress reports over the simulated network. */
final class SimulatedPeers
    implements ReadIndexTransport, NodeLeases.Transport, ReplicaProgress.Peers {
  private final ClusterSimulation cluster;
  private final SimulatedNode self;

  SimulatedPeers(ClusterSimulation cluster, SimulatedNode self) {
    this.cluster = cluster;
    this.self = self;
  }

  @Override
  public void sendTermCheck(NodeId to, TermCheckRequest request) {
    call(
        to,
        (peer, responder) -> responder.accept(peer.onTermCheck(request)),
        (TermCheckResponse response) -> self.shards.onTermCheckResponse(to, response));
  }

  @Override
  public void requestReadIndex(NodeId to, ReadIndexRequest request) {
    call(
        to,
        (peer, responder) -> peer.onReadIndexRequest(request, responder::accept),
        self.shards::onReadIndexResponse);
  }

  @Override
  public void request(NodeId leader, LeaseRequest request) {
    call(
        leader,
        (peer, responder) -> peer.leases().onRequest(self.id, request, responder),
        self.shards.leases()::onGrant);
  }

  @Override
  public void send(NodeId to, ProgressReport report) {
    call(
        to,
        (peer, responder) -> {
          peer.progress().onReport(self.id, report);
          if (report.wantsResponse()) {
            responder.accept(peer.progress().report(false));
          }
        },
        (ProgressReport response) -> self.shards.progress().onReport(to, response));
  }

  @Override
  public void broadcast(ProgressReport report) {
    cluster.othersThan(self).forEach(peer -> send(peer.id, report));
  }

  @Override
  public boolean neverReports(NodeId node) {
    return false;
  }

  @Override
  public void flush() {}

  private <T> void call(
      NodeId to, BiConsumer<LocalShards, Consumer<T>> handler, Consumer<T> callback) {
    SimulatedNode peer =
        cluster.nodes.stream().filter(node -> node.id.equals(to)).findFirst().orElseThrow();
    Consumer<T> responder =
        response ->
            cluster.network.send(
                peer, self, SimulatedNetwork.Port.PEER, () -> callback.accept(response));
    cluster.network.send(
        self, peer, SimulatedNetwork.Port.PEER, () -> handler.accept(peer.shards, responder));
  }
}
