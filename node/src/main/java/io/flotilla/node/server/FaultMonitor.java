package io.flotilla.node.server;

import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.guards.AdminPortProbe;
import io.flotilla.node.guards.ClientPortProbe;
import io.flotilla.node.guards.DiskProbe;
import io.flotilla.node.guards.FaultDetector;
import io.flotilla.node.guards.FaultReport;
import io.flotilla.node.guards.HealthReport;
import io.flotilla.node.guards.LeaderFitness;
import io.flotilla.node.guards.SchedulingDelay;
import io.flotilla.node.guards.YieldBackoff;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metrics.GcPauseMonitor;
import io.flotilla.node.metrics.LatencyEvent;
import io.flotilla.node.metrics.LatencyEvents;
import io.flotilla.node.peer.FaultFrames;
import io.flotilla.node.peer.ProbeConnections;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.timing.Ticker;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Feeds the {@link FaultDetector}, and yields this node's leaderships on its verdict.
 *
 * <p>Its ticker must run no task that a hung disk can block. For the same reason another thread
 * writes its log lines.
 */
final class FaultMonitor implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(FaultMonitor.class);

  private static final Duration PING_TIMEOUT = Duration.ofSeconds(2);

  private final ClusterMember member;
  private final RaftHost raft;
  private final NodeHealth health;
  private final FaultFrames frames;
  private final FaultDetector detector;
  private final DiskProbe disk;
  private final AdminPortProbe adminPorts;
  private final PeerLinks peers;
  private final Map<FaultReport.Port, ClientPortProbe> clientPorts =
      new EnumMap<>(FaultReport.Port.class);

  // Accessed on the ticker's thread only.
  private final SchedulingDelay delay;
  private final YieldBackoff backoff = new YieldBackoff();
  private long backlogYields;
  private long collections;
  private CompletableFuture<Void> logging = CompletableFuture.completedFuture(null);
  private FaultDetector.Verdict logged = FaultDetector.Verdict.HEALTHY;

  /** Starts monitoring. */
  FaultMonitor(
      NodeConfig config,
      Path directory,
      ClusterMember member,
      NodeHealth health,
      PeerLinks peers,
      GrpcNodeClient client,
      ProbeConnections probes,
      LatencyEvents latency,
      Ticker checks) {
    this.peers = peers;
    this.member = member;
    this.raft = member.raft();
    this.health = health;
    frames = peers.newFaultFrames();
    raft.leaderYield().setSuccessorRanks(node -> health.reportOf(member, node).fitness().rank());
    Duration electionTimeoutMax = Duration.ofMillis(config.of(ConfigKeys.RAFT_ELECTION_MAX_MILLIS));
    detector = new FaultDetector(raft.self(), electionTimeoutMax);
    delay = new SchedulingDelay(electionTimeoutMax, System.nanoTime());
    disk = DiskProbe.start(directory, raft.self().brief());
    adminPorts =
        new AdminPortProbe(node -> {
          ClusterView.Endpoint admin = peers.adminOf(node);
          return admin == null
              ? CompletableFuture.completedFuture(true)
              : client.ping(admin, PING_TIMEOUT);
        });
    for (FaultReport.Port port : List.of(FaultReport.Port.CLIENT, FaultReport.Port.PLAIN)) {
      clientPorts.put(
          port,
          new ClientPortProbe((node, at) ->
              ClientPortProbe.tryEach(
                  peers.probeAddresses(node, at), address -> probes.probe(node, port, address))));
    }
    checks.every(
        SchedulingDelay.PERIOD,
        SchedulingDelay.IDLE_PERIOD,
        "measuring the scheduling delay",
        () -> measureDelay(latency));
    checks.every(FaultDetector.PERIOD, "checking the disk and links", this::tick);
  }

  DiskProbe diskProbe() {
    return disk;
  }

  private void measureDelay(LatencyEvents latency) {
    long delayNanos = delay.sample(System.nanoTime(), member.shards().activity().isIdle());
    long before = collections;
    collections = GcPauseMonitor.collections();
    if (collections == before) {
      latency.record(LatencyEvent.SCHEDULING_DELAY, delayNanos);
    }
  }

  private void tick() {
    long yields = raft.counters().backlogYields.sum();
    if (yields > backlogYields && health.hasBeenReady()) { // Every node replays when it starts.
      detector.recordBacklog();
    }
    backlogYields = yields;
    detector.setBacksOff(health.featureLevel() >= FeatureLevel.FITNESS_BACKOFF);
    FaultDetector.Observation observed = observe();
    FaultDetector.Verdict verdict = detector.tick(observed);
    health.setFaults(verdict, observed.peers());
    frames.publish(verdict.report());
    // Both ends of a broken link can still lead, so they must not delay an election.
    raft.leaderYield().setAbstaining(LeaderFitness.BROKEN_LINK.isBetterThan(verdict.fitness()));
    LeaderFitness own = health.fitness();
    raft.leaderYield()
        .setReluctant(
            own == LeaderFitness.DELAYED
                || own == LeaderFitness.UNRESOLVED
                || own == LeaderFitness.OUTDATED_USERS
                || own == LeaderFitness.WRONG_CLOCK);
    member.shards().leases().setFit(verdict.fitness() == LeaderFitness.FIT);
    if (!verdict.fitness().isFault()) {
      backoff.reset();
    }
    verdict.successors().forEach(this::maybeYield);
    if (verdict.fitness() == LeaderFitness.STALLED_DISK && verdict.report().diskWaiting()) {
      member.shards().shards().forEach(ShardReplica::expireWritesIfDeposed);
    }
    if ((verdict.cause() != logged.cause() || verdict.fitness() != logged.fitness())
        && logging.isDone()) {
      logged = verdict;
      logging =
          CompletableFuture.runAsync(
              () -> logChange(verdict),
              Thread.ofPlatform().daemon().name("flotilla-faults-log")::start);
    }
  }

  private FaultDetector.Observation observe() {
    Map<Object, Long> writes = new HashMap<>(raft.leaderYield().unflushedLogs());
    Long probeWrite = disk.pendingWrite();
    if (probeWrite != null) {
      writes.put(disk, probeWrite);
    }
    Map<GroupId, Set<NodeId>> groups = new HashMap<>();
    for (GroupId group : raft.groups()) {
      ShardLog replica = raft.log(group);
      if (replica != null) {
        groups.put(group, replica.voters().current());
      }
    }
    Map<NodeId, FaultReport> reports = frames.reports();
    Map<NodeId, FaultReport.Port> unreachable = frames.unreachable();
    adminPorts
        .tick(reports.keySet())
        .forEach(node -> unreachable.putIfAbsent(node, FaultReport.Port.ADMIN));
    Set<NodeId> voters = new HashSet<>();
    groups.values().forEach(voters::addAll);
    clientPorts.forEach((port, probe) ->
        probe
            .tick(peers.clientAddresses(voters, port))
            .forEach(node -> unreachable.putIfAbsent(node, port)));
    return new FaultDetector.Observation(
        writes, disk.latency(), delay.level(), unreachable, reports, groups);
  }

  private void maybeYield(GroupId group, List<NodeId> successors) {
    ShardLog replica = raft.log(group);
    // Only a follower's log can be locked during disk I/O, which would block the status.
    GroupStatus status =
        replica != null && replica.isLeader() && backoff.isDue(group, System.nanoTime())
            ? raft.status(group)
            : null;
    if (status == null) {
      return;
    }
    List<GroupStatus.Follower> responsive =
        status.followers().stream()
            .filter(raft.transferTargets()::isResponsive)
            .filter(follower -> successors.contains(follower.node()))
            .toList();
    LeaderFitness own = health.fitness();
    boolean stillServes = own.isBetterThan(LeaderFitness.CUT_OFF);
    responsive.stream()
        .map(follower -> new Candidate(follower, health.reportOf(member, follower.node())))
        .filter(each -> each.health.fitness().isBetterThan(own))
        .filter(each -> !stillServes || each.isCaughtUp(group))
        .min(
            Comparator.comparing((Candidate each) -> !each.isCaughtUp(group))
                .thenComparing(each -> each.health.fitness())
                .thenComparingLong(each -> -each.follower.matched()))
        .ifPresent(best -> yieldTo(group, best.follower.node()));
  }

  private record Candidate(GroupStatus.Follower follower, HealthReport health) {
    boolean isCaughtUp(GroupId group) {
      return !health.unhealthy().contains(group);
    }
  }

  private void yieldTo(GroupId group, NodeId successor) {
    backoff.recordAttempt(group, System.nanoTime());
    var unused =
        raft.leaderYield()
            .yieldTo(group, successor)
            .exceptionallyAsync(failure -> {
              log.warn(
                  "cannot yield leadership, retrying later: group={} cause={}",
                  group,
                  failure.getMessage());
              return null;
            });
  }

  private void logChange(FaultDetector.Verdict verdict) {
    if (verdict.cause() == LeaderFitness.CUT_OFF && !health.hasBeenReady()) {
      log.warn(
          "this node is still waiting for links after its start: {}. If its IP address has changed,"
              + " DNS may still return the old one. See docs/operations.md#change-node-addresses",
          verdict.description().substring(FaultDetector.CUT_OFF.length()));
    } else if (verdict.cause().isFault()) {
      log.warn(
          "{} {}. See docs/troubleshooting.md#a-node-is-unfit-to-lead",
          verdict.fitness().isFault() ? "yielding leaderships because this node" : "this node",
          verdict.description());
    } else if (verdict.cause() != LeaderFitness.FIT) {
      log.info(
          "leaving leaderships and leases to other nodes because this node {}."
              + " See docs/troubleshooting.md#a-node-is-passed-over",
          verdict.description());
    } else {
      log.info("this node's disk, links and scheduling no longer keep it from leading");
    }
  }

  @Override
  public void close() {

    disk.close();
  }
}
