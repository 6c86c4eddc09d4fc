package io.flotilla.node.server;

import io.flotilla.node.acl.LocalAclUsers;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.guards.DiskGuard;
import io.flotilla.node.guards.FaultDetector;
import io.flotilla.node.guards.FaultReport;
import io.flotilla.node.guards.HealthReport;
import io.flotilla.node.guards.LeaderFitness;
import io.flotilla.node.guards.NodeMemory;
import io.flotilla.node.guards.ReplicaReadiness;
import io.flotilla.node.guards.ReplicaReadiness.Problem;
import io.flotilla.node.metadata.ClusterJoin;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.NodeCondition;
import io.flotilla.node.rpc.DisplayNames;
import io.flotilla.node.timing.MajorityClock;
import io.flotilla.node.timing.Ticks;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.text.ProtocolMessage;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * This node's judgement of itself, and what the other nodes report of theirs. It is the one source
 * for {@code /health/ready}, the metrics, {@code flotilla status} and leadership transfers.
 * Thread-safe.
 */
final class NodeHealth {
  /** A report can be lost with its connection, so it is repeated. */
  private static final Duration REPORT_EVERY = Duration.ofSeconds(1);

  /**
   * The result of one evaluation.
   *
   * @param summary the problems that make the node unready; empty if there are none
   */
  record Verdict(List<Problem> problems, String summary) {}

  private final NodeRuntimeState state;
  private final ReplicaReadiness replicas;
  private final ClusterViews views;
  private final DataDirectory directory;
  private final ClusterJoin clusterJoin;
  private final PeerLinks peers;
  private final FirstReadiness firstReadiness;
  private final DiskGuard disk;
  private final NodeMemory memory;
  private final AdvertisedName name;
  private final BooleanSupplier plainPortClosed;
  private final LocalAclUsers users;
  private volatile @Nullable HealthReport sent;
  private long sentNanos;
  private volatile BooleanSupplier restoresIndexes = () -> false;
  private volatile Supplier<List<String>> passedOverNodes = List::of;
  private volatile FaultDetector.Verdict faults = FaultDetector.Verdict.HEALTHY;
  private volatile Map<NodeId, FaultReport> peerFaults = Map.of();

  NodeHealth(
      NodeRuntimeState state,
      ReplicaReadiness replicas,
      ClusterViews views,
      DataDirectory directory,
      ClusterJoin clusterJoin,
      PeerLinks peers,
      DiskGuard disk,
      NodeMemory memory,
      AdvertisedName name,
      BooleanSupplier plainPortClosed,
      LocalAclUsers users) {
    this.state = state;
    this.replicas = replicas;
    this.views = views;
    this.directory = directory;
    this.clusterJoin = clusterJoin;
    this.peers = peers;
    this.firstReadiness = new FirstReadiness(peers);
    this.disk = disk;
    this.memory = memory;
    this.name = name;
    this.plainPortClosed = plainPortClosed;
    this.users = users;
  }

  /**
   * Returns the reason why the node is not ready, or an empty string if it is ready.
   *
   * <p>A drained node still replies, with redirects, but reports itself as not ready so that
   * clients are routed elsewhere before they connect.
   */
  String notReadyReason() {
    ClusterMember member = state.member();
    if (state.phase() == NodePhase.NODE_PHASE_DRAINED) {
      return "is drained: it has transferred its leaderships";
    }
    return peers
        .copyGuard()
        .suspension()
        .orElseGet(() -> member == null ? startingOrStopping() : evaluate(member).summary());
  }

  private String startingOrStopping() {
    return switch (state.phase()) {
      case NODE_PHASE_SERVING, NODE_PHASE_DRAINED -> "";
      case NODE_PHASE_STOPPING -> LeaderFitness.STOPPING.description();
      default ->
          directory.membership() == null
              ? clusterJoin.state()
              : DisplayNames.loading(state.loadProgress().describe());
    };
  }

  /** Judges the local replicas, and informs the other nodes of a change. */
  synchronized Verdict evaluate(ClusterMember member) {
    long now = System.nanoTime();
    List<ReplicaReadiness.Observation> observed =
        member.observeReplicas(views.get(), peers::isConnected);
    List<Problem> problems = new ArrayList<>(replicas.update(observed, now));
    for (ReplicaReadiness.Observation each : observed) {
      if (member.raft().lacksMemory(each.group())) {
        problems.removeIf(problem -> problem.group().equals(each.group()));
        problems.add(new Problem(each.group(), ReplicaReadiness.Kind.NO_MEMORY, each.name()));
      }
    }

    HealthReport report =
        new HealthReport(
            fitness(),
            disk.isCritical(),
            plainPortClosed.getAsBoolean(),
            problems.stream().map(Problem::group).collect(Collectors.toSet()),
            hasBeenReady(),
            restoresIndexes.getAsBoolean());
    if (!report.equals(sent) || Ticks.occurred(sentNanos, now, REPORT_EVERY.toNanos())) {
      sent = report;
      sentNanos = now;
      if (views.get().version() > 0) { // a starting node redirects its clients to nodes that report
        peers.broadcast(report);
      }
    }
    String phase = startingOrStopping();
    if (!phase.isEmpty()) {
      return new Verdict(problems, phase);
    }
    // Shards serve without the metadata group, whose loss would make all nodes unready at once. It
    // counts only on a node without shards, to detect that the node is partitioned.
    GroupId ignored = observed.size() == 1 ? null : member.metadata().id();
    String summary =
        ReplicaReadiness.summarize(
            problems.stream().filter(p -> !p.group().equals(ignored)).toList());
    // When all nodes start together, their keys must not wait for the indexes.
    if (summary.isEmpty()
        && report.restoresIndexes()
        && !hasBeenReady()
        && peers.hasPeerThatWasReadyFirst()) {
      summary = ProtocolMessage.RESTORING_INDEXES.text();
    }
    if (summary.isEmpty() && users.areOutdated()) {
      summary = "has not confirmed its ACL users with the other nodes";
    }
    if (summary.isEmpty() && isUnresolved()) {
      summary = LeaderFitness.UNRESOLVED.description();
    }
    return new Verdict(
        problems,
        summary.isEmpty() ? firstReadiness.check(member, problems, peerFaults, now) : summary);
  }

  /**
   * Whether clients could reach other nodes but not this one. It is not ready either, or the next
   * nodes could be stopped until only such nodes remain.
   */
  private boolean isUnresolved() {
    return name.isPending() && !hasBeenReady() && peers.hasPeerThatWasReadyFirst();
  }

  /** See {@link HealthReport#restoresIndexes}. */
  void setRestoresIndexes(BooleanSupplier condition) {
    restoresIndexes = condition;
  }

  /** Whether the node has been ready since it started. Never blocks. */
  boolean hasBeenReady() {
    return firstReadiness.isReached();
  }

  /** Evaluates if the last report is old or may be outdated. Called many times a second. */
  synchronized void tick(ClusterMember member) {
    HealthReport last = sent;
    if (last == null
        || !last.unhealthy().isEmpty()
        || last.restoresIndexes()
        || last.fitness() != fitness()
        || last.plainPortClosed() != plainPortClosed.getAsBoolean()
        || Ticks.occurred(sentNanos, System.nanoTime(), REPORT_EVERY.toNanos())) {
      Verdict unused = evaluate(member);
    }
  }

  /** Whether this node has no problem, and no other node reports a fault. Never blocks. */
  boolean isSettled() {
    for (FaultReport peer : peerFaults.values()) {
      if (peer.fitness() != LeaderFitness.FIT) {
        return false;
      }
    }
    HealthReport last = sent;
    return last != null
        && last.isHealthy()
        && fitness() == LeaderFitness.FIT
        && !plainPortClosed.getAsBoolean()
        && !disk.isNearlyLow()
        && memory.isSettled();
  }

  boolean isDraining() {
    return state.isDraining();
  }

  boolean isLowOnDisk() {
    return disk.isLow();
  }

  /** Records the latest findings of the {@link FaultMonitor}. Never blocks. */
  void setFaults(FaultDetector.Verdict own, Map<NodeId, FaultReport> others) {
    faults = own;
    peerFaults = others;
  }

  FaultDetector.Verdict faults() {
    return faults;
  }

  /** This node's fitness to lead. */
  LeaderFitness fitness() {
    if (state.phase() == NodePhase.NODE_PHASE_STOPPING) {
      return LeaderFitness.STOPPING;
    }
    return faults.fitness().worst(fitnessWithoutFaults());
  }

  private LeaderFitness fitnessWithoutFaults() {
    if (state.isDraining()) {
      return LeaderFitness.DRAINED;
    }
    if (disk.isLow()) {
      return disk.isCritical() ? LeaderFitness.OUT_OF_DISK : LeaderFitness.LOW_ON_DISK;
    }
    if (users.cannotBeConfirmed()) {
      return LeaderFitness.OUTDATED_USERS;
    }
    if (peers.clock().isDisputed() || MajorityClock.isAlarming(peers.clock().ownAheadMillis())) {
      return LeaderFitness.WRONG_CLOCK;
    }
    if (isUnresolved()) {
      return LeaderFitness.UNRESOLVED;
    }
    return memory.shouldGiveUpLeadership() ? LeaderFitness.LOW_ON_MEMORY : LeaderFitness.FIT;
  }

  /** Sets the source of the metadata leader's reasons for passing over nodes. */
  void setPassedOverNodes(Supplier<List<String>> reasons) {
    passedOverNodes = reasons;
  }

  /** Says why nodes get no leadership, unless the status shows that as a problem or a phase. */
  List<String> passedOver(String ownName) {
    FaultDetector.Verdict verdict = faults;
    List<String> reasons = new ArrayList<>(passedOverNodes.get());
    if (verdict.cause() != LeaderFitness.FIT && !verdict.cause().isFault()) {
      reasons.add(
          "node " + ownName + " is passed over as a leader because it " + verdict.description());
    }
    long aheadMillis = peers.clock().ownAheadMillis();
    if (MajorityClock.isAlarming(aheadMillis)) {
      reasons.add(
          "node "
              + ownName
              + " is passed over as a leader because its clock is "
              + MajorityClock.describe(aheadMillis));
    }
    return reasons;
  }

  NodeCondition conditionOf(ClusterMember member, NodeId node) {
    if (!peers.isAlive(node)) {
      return NodeCondition.FAILED;
    }
    return switch (reportOf(member, node).fitness()) {
      case FIT -> NodeCondition.FIT;
      case DRAINED, STOPPING -> NodeCondition.LEAVING;
      case LOW_ON_MEMORY, LOW_ON_DISK, OUT_OF_DISK -> NodeCondition.FAILED;
      case RECOVERING,
          DELAYED,
          UNRESOLVED,
          OUTDATED_USERS,
          WRONG_CLOCK,
          BROKEN_LINK,
          SLOW_DISK,
          CUT_OFF,
          STALLED_DISK ->
          NodeCondition.UNFIT;
    };
  }

  /** Returns a node's latest report. That of this node lists no unhealthy replicas. */
  HealthReport reportOf(ClusterMember member, NodeId node) {
    if (node.equals(directory.nodeId())) {
      return new HealthReport(
          fitness(), disk.isCritical(), plainPortClosed.getAsBoolean(), Set.of());
    }
    // A faulty node may be unable to send its health report.
    FaultReport fault = peerFaults.get(node);
    HealthReport report = lastReportOf(member, node);
    return fault == null ? report : report.withFitnessAtMost(fault.fitness());
  }

  int featureLevel() {
    return views.get().featureLevel();
  }

  private HealthReport lastReportOf(ClusterMember member, NodeId node) {
    HealthReport report = peers.healthOf(node);
    return report != null
        ? report
        : HealthReport.assumed(
            member.metadata().state().getNodesList().stream()
                .anyMatch(each -> each.getDraining() && each.getId().equals(node.hex())));
  }

  /** Returns what another node's replica of the group lacks, as a predicate; null if nothing. */
  @Nullable String problemOf(ClusterMember member, GroupId group, NodeId node) {
    if (!peers.isConnected(node)) {
      return "is unreachable";
    }
    boolean isShard = member.shards().shard(group) != null;
    return reportOf(member, node).unhealthy().contains(group)
            || (isShard && !member.shards().progress().hasCaughtUp(node, group))
        ? "has not caught up"
        : null;
  }

  /**
   * The node's part of {@link io.flotilla.node.raft.TransferTargets}. A leader that must leave the
   * group also accepts a target that is less fit than itself.
   */
  @Nullable String transferObstacle(ClusterMember member, GroupId group, NodeId target) {
    if (reportOf(member, target).restoresIndexes() && canServeSearchesElsewhere(member, group)) {
      return ProtocolMessage.RESTORING_INDEXES.text();
    }
    LeaderFitness theirs = reportOf(member, target).fitness();
    LeaderFitness worstAccepted =
        member.mustLeave(views.get().shard(group)) ? LeaderFitness.DRAINED : fitness();
    return worstAccepted.isBetterThan(theirs)
        ? theirs.description()
        : problemOf(member, group, target);
  }

  /** Whether this leader can stay, or another fit voter has its indexes. */
  private boolean canServeSearchesElsewhere(ClusterMember member, GroupId group) {
    ClusterView.Shard shard = views.get().shard(group);
    return shard != null
        && shard.replicas().stream()
            .filter(node -> reportOf(member, node).fitness() == LeaderFitness.FIT)
            .anyMatch(node ->
                node.equals(directory.nodeId())
                    ? !restoresIndexes.getAsBoolean() || !member.mustLeave(shard)
                    : !reportOf(member, node).restoresIndexes()
                        && problemOf(member, group, node) == null);
  }
}
