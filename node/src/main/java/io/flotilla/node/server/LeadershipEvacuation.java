package io.flotilla.node.server;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.guards.DiskAdmission;
import io.flotilla.node.guards.DiskGuard;
import io.flotilla.node.guards.LeaderFitness;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.LeaderZone;
import io.flotilla.node.raft.DiskSpace;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.replicas.ReplicaRegistry;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves leaderships off this node while it is drained, shutting down, or short of disk space or
 * memory, and decides which shards reject writes in the meantime. Thread-safe.
 */
final class LeadershipEvacuation {
  private static final Logger log = LoggerFactory.getLogger(LeadershipEvacuation.class);

  /** How long a drain or a shutdown waits for a fitter node that cannot take over yet. */
  private static final Duration SUCCESSOR_TIMEOUT = Duration.ofSeconds(1);

  private static final Duration SUCCESSOR_POLL = Duration.ofMillis(20);

  /** Pause after a failed transfer, each of which makes the shard's writes wait. */
  private static final Duration FAILURE_BACKOFF = Duration.ofSeconds(2);

  private final NodeRuntimeState state;
  private final NodeHealth health;
  private final ClusterViews views;
  private final PeerLinks peers;
  private final DiskGuard disk;
  private final DiskAdmission admission;
  private long retryNanos = System.nanoTime();

  LeadershipEvacuation(
      NodeRuntimeState state,
      NodeHealth health,
      ClusterViews views,
      PeerLinks peers,
      DiskGuard disk,
      DiskAdmission admission) {
    this.state = state;
    this.health = health;
    this.views = views;
    this.peers = peers;
    this.disk = disk;
    this.admission = admission;
  }

  /** Measures the disk and updates the admission of writes. Never blocks on other nodes. */
  void checkDisk(ClusterMember member) throws IOException {
    disk.poll();
    ClusterView view = views.get();
    List<DiskAdmission.LedShard> led = new ArrayList<>();
    for (ShardReplica shard : member.shards().shards()) {
      ShardLog raft = member.raft().log(shard.group());
      if (raft != null && raft.isLeader()) {
        Set<NodeId> voters = raft.voters().current();
        led.add(
            new DiskAdmission.LedShard(
                shard.group(),
                voters.size(),
                voters.stream()
                    .filter(peers::isConnected)
                    .map(node ->
                        new DiskAdmission.Voter(nameOf(view, node), health.reportOf(member, node)))
                    .toList()));
      }
    }
    admission.update(disk.isLow(), led, System.nanoTime());
  }

  private static String nameOf(ClusterView view, NodeId id) {
    ClusterView.Node node = view.node(id);
    return node == null ? id.brief() : node.name();
  }

  /** Transfers what a fitter node can take over now. Called periodically; blocks. */
  synchronized void tick(ClusterMember member) {
    member.raft().setDiskSpace(diskSpace());
    LeaderFitness fitness = health.fitness();
    // FaultMonitor handles faults, because it must not wait for one transfer after another.
    if (fitness != LeaderFitness.FIT && !fitness.isFault() && System.nanoTime() - retryNanos >= 0) {
      int unused = transferAll(member);
    }
  }

  private DiskSpace diskSpace() {
    if (disk.isLow()) {
      return DiskSpace.LOW;
    }
    return disk.isNearlyLow() ? DiskSpace.NEARLY_LOW : DiskSpace.AMPLE;
  }

  /** Drains this node and returns the number of leaderships transferred. */
  synchronized int drain(ClusterMember member) {
    state.setDraining(true);
    return evacuate(member);
  }

  /** Transfers all leaderships, waiting briefly for successors, and returns their number. */
  synchronized int evacuate(ClusterMember member) {
    health.tick(member); // so that no other node transfers leadership back
    long startNanos = System.nanoTime();
    int transferred = transferAll(member);
    while (System.nanoTime() - startNanos < SUCCESSOR_TIMEOUT.toNanos()
        && !Thread.currentThread().isInterrupted()
        && member.raft().groups().stream().anyMatch(group -> awaitsSuccessor(member, group))) {
      LockSupport.parkNanos(SUCCESSOR_POLL.toNanos());
      transferred += transferAll(member);
    }
    return transferred;
  }

  private boolean awaitsSuccessor(ClusterMember member, GroupId group) {
    ShardLog raft = member.raft().log(group);
    return raft != null
        && raft.isLeader()
        && raft.voters().current().stream()
            .anyMatch(node -> peers.isConnected(node) && isFitter(member, node));
  }

  private boolean isFitter(ClusterMember member, NodeId node) {
    return health.reportOf(member, node).fitness().isBetterThan(health.fitness());
  }

  private int transferAll(ClusterMember member) {
    int transferred = 0;
    for (GroupId group : member.raft().groups()) {
      transferred += transfer(member, group) ? 1 : 0;
    }
    return transferred;
  }

  private boolean transfer(ClusterMember member, GroupId group) {
    RaftHost raft = member.raft();
    GroupStatus status = awaitsSuccessor(member, group) ? raft.status(group) : null;
    if (status == null) {
      return false;
    }
    // Reports change concurrently, so each is read once.
    Map<NodeId, LeaderFitness> fitness = new LinkedHashMap<>();
    raft.transferTargets()
        .eligible(status)
        .forEach(node -> fitness.put(node, health.reportOf(member, node).fitness()));
    LeaderZone zone = LeaderZone.of(member.metadata().state());
    List<NodeId> targets =
        fitness.entrySet().stream()
            .filter(each -> each.getValue().isBetterThan(health.fitness()))
            .sorted(
                Map.Entry.<NodeId, LeaderFitness>comparingByValue()
                    .thenComparing(each -> !zone.contains(each.getKey().hex())))
            .map(Map.Entry::getKey)
            .toList();
    for (NodeId target : targets) {
      try {
        ReplicaRegistry.awaitChange(
            raft.transferLeadership(group, target), ClusterMember.LEADERSHIP_TRANSFER_TIMEOUT);
        log.info(
            "transferred leadership because this node {}: group={} target={}",
            health.fitness().description(),
            group,
            target.brief());
        return true;
      } catch (AdminException e) {
        retryNanos = System.nanoTime() + FAILURE_BACKOFF.toNanos();
        log.info(
            "cannot transfer leadership, trying the next voter if there is one: group={}"
                + " target={} cause={}",
            group,
            target.brief(),
            e.getMessage());
      }
    }
    return false;
  }
}
