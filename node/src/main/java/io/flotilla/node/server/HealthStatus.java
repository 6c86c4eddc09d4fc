package io.flotilla.node.server;

import io.flotilla.node.guards.DiskAdmission;
import io.flotilla.node.guards.DiskGuard;
import io.flotilla.node.guards.FaultDetector;
import io.flotilla.node.guards.NodeMemory;
import io.flotilla.node.guards.ReplicaReadiness;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.statemachine.ids.NodeId;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Adds a node's {@link NodeHealth}, links, disk space and shortages to its status response. */
record HealthStatus(
    NodeHealth health,
    ClusterViews views,
    PeerLinks peers,
    NodeMemory memory,
    MemoryPool pool,
    DiskGuard disk,
    DiskAdmission diskAdmission) {

  /** Completes a response that already lists the replicas. */
  void addTo(LocalStatusResponse.Builder response, ClusterMember member) {
    NodeHealth.Verdict verdict = health.evaluate(member);
    for (ReplicaReadiness.Problem problem : verdict.problems()) {
      response.getReplicasBuilderList().stream()
          .filter(replica -> replica.getGroupId().equals(problem.group().toString()))
          .forEach(replica -> replica.getStatusBuilder().setProblem(problem.toString()));
    }
    NodeStatus.Builder node = response.getNodeBuilder().setNotReady(verdict.summary());
    FaultDetector.Verdict faults = health.faults();
    node.setFault(faults.cause().isFault() ? faults.description() : "");
    response.addAllPassedOver(health.passedOver(node.getName()));
    Set<NodeId> silent = silentVoters(member.raft());
    addDamage(node, member);
    response.addAllRefusedCopies(peers.copyGuard().refusedCopies());
    peers.copyGuard().suspension().ifPresent(node::setNotReady);
    Set<NodeId> fullHeaps = memory.fullHeaps();
    for (ClusterView.Node other : views.get().nodes().values()) {
      String reason = peers.linkProblem(other.id());
      if (reason != null || silent.contains(other.id())) {
        node.addUnreachablePeersBuilder()
            .setNodeId(other.id().hex())
            .setReason(reason == null ? "no response to Raft requests" : reason);
      }
      if (fullHeaps.contains(other.id())) {
        node.addFullHeaps(other.name());
      }
    }
    if (memory.isFull()) {
      node.addShortOf("memory");
    }
    addPool(node);
    node.setDiskFreeBytes(disk.freeBytes()).setDiskTotalBytes(disk.totalBytes());
    if (disk.isLow()) {
      node.addShortOf("disk");
    }
    node.setDiskRejection(Objects.requireNonNullElse(diskAdmission.rejection(null), ""));
  }

  private void addPool(NodeStatus.Builder node) {
    node.setPoolCapacityBytes(pool.capacityBytes());
    for (MemoryUse use : MemoryUse.values()) {
      if (pool.reservedBytes(use) > 0 || pool.waiters(use) > 0) {
        node.addPoolUsesBuilder()
            .setName(use.label())
            .setReservedBytes(pool.reservedBytes(use))
            .setWaiters(pool.waiters(use));
      }
    }
  }

  private void addDamage(NodeStatus.Builder node, ClusterMember member) {
    member
        .raft()
        .quarantine()
        .findings()
        .forEach((group, finding) ->
            node.addDamage(
                "has a damaged replica of " + member.nameOf(group, views.get()) + ": " + finding));
    member
        .raft()
        .scrubber()
        .unrepaired()
        .forEach((file, problem) -> node.addDamage("has a damaged file: " + file + ": " + problem));
  }

  /** Returns the voters that do not respond to this node in a group that it leads. */
  private static Set<NodeId> silentVoters(RaftHost raft) {
    return raft.groups().stream()
        .flatMap(group -> Stream.ofNullable(raft.status(group)))
        .flatMap(status ->
            status.followers().stream()
                .filter(follower -> !raft.transferTargets().isResponsive(follower))
                .map(GroupStatus.Follower::node)
                .filter(id -> status.voters().stream().anyMatch(voter -> voter.node().equals(id))))
        .collect(Collectors.toSet());
  }
}
