package io.flotilla.node.server;

import io.flotilla.node.admin.UpgradeTimer;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.psync.RedisReplicas;
import io.flotilla.node.raft.storage.LoadProgress;
import io.flotilla.node.search.IndexReports;
import io.flotilla.node.search.ReplicaIndexStatus;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.shard.hooks.ShardSize;
import io.flotilla.node.transactions.NodeCoordinator;
import io.flotilla.proto.admin.NodeEnvironment;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.nodes.LocalStatusResponse.LocalIndex;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The part of a node's state that changes during its life: its phase, whether it is draining, and
 * the components that it gains by joining a cluster. Any thread may read it.
 */
final class NodeRuntimeState {
  static final String VERSION =
      Objects.requireNonNullElse(
          NodeRuntimeState.class.getPackage().getImplementationVersion(), "development");

  private final long startedNanos = System.nanoTime();
  private final long startedMillis = System.currentTimeMillis();
  private final LoadProgress loadProgress = new LoadProgress();
  private final UpgradeTimer upgradeTimer = new UpgradeTimer(this::uptimeNanos);
  private final AtomicLong skippedNanos = new AtomicLong();
  private volatile @Nullable NodeCoordinator coordinator;
  private volatile NodePhase phase = NodePhase.NODE_PHASE_LOADING;
  private volatile @Nullable ClusterMember member;
  private volatile boolean draining;
  private volatile @Nullable RedisReplicas redisReplicas;
  private volatile @Nullable EnvironmentReporter environment;
  private volatile LongSupplier archiveLag = () -> 0;
  private volatile Supplier<List<ReplicaIndexStatus>> searchStatus = List::of;

  NodePhase phase() {
    return phase;
  }

  /** Returns null until the node has joined a cluster and opened its replicas. */
  @Nullable ClusterMember member() {
    return member;
  }

  LoadProgress loadProgress() {
    return loadProgress;
  }

  boolean isDraining() {
    return draining;
  }

  long startedMillis() {
    return startedMillis;
  }

  long uptimeSeconds() {
    return TimeUnit.NANOSECONDS.toSeconds(uptimeNanos());
  }

  private long uptimeNanos() {
    return System.nanoTime() - startedNanos + skippedNanos.get();
  }

  /** For tests. */
  void advanceUptime(Duration time) {
    skippedNanos.addAndGet(time.toNanos());
  }

  @Nullable ShardReplica replicaOf(GroupId shard) {
    ClusterMember joined = member();
    return joined == null ? null : joined.shards().shard(shard);
  }

  /** See {@link ShardReplica#isUnused}; false without a replica. */
  boolean isUnused(GroupId shard) {
    ShardReplica replica = replicaOf(shard);
    return replica != null && replica.isUnused();
  }

  @Nullable ShardSize sizeOf(GroupId shard) {
    ShardReplica replica = replicaOf(shard);
    return replica == null ? null : replica.size();
  }

  boolean leads(GroupId shard) {
    ShardReplica replica = replicaOf(shard);
    return replica != null && replica.isLeading();
  }

  void markJoined(ClusterMember newMember) {
    member = newMember;
  }

  /** Ends the loading phase. */
  void markStarted() {
    phase = draining ? NodePhase.NODE_PHASE_DRAINED : NodePhase.NODE_PHASE_SERVING;
  }

  void setDraining(boolean drain) {
    draining = drain;
    if (phase == NodePhase.NODE_PHASE_SERVING || phase == NodePhase.NODE_PHASE_DRAINED) {
      phase = drain ? NodePhase.NODE_PHASE_DRAINED : NodePhase.NODE_PHASE_SERVING;
    }
  }

  void markStopping() {
    phase = NodePhase.NODE_PHASE_STOPPING;
  }

  void setArchiveLag(LongSupplier lagMillis) {
    archiveLag = lagMillis;
  }

  UpgradeTimer upgradeTimer() {
    return upgradeTimer;
  }

  long archiveLagMillis() {
    return archiveLag.getAsLong();
  }

  void setSearchStatus(Supplier<List<ReplicaIndexStatus>> status) {
    searchStatus = status;
  }

  List<LocalIndex> searchIndexes() {
    return searchStatus.get().stream().map(IndexReports::of).toList();
  }

  void setEnvironment(EnvironmentReporter reporter) {
    environment = reporter;
  }

  /** Returns null until the node has joined a cluster and probes its disk. */
  @Nullable NodeEnvironment environment() {
    EnvironmentReporter reporter = environment;
    return reporter == null ? null : reporter.report(searchIndexes());
  }

  void setRedisReplicas(RedisReplicas value) {
    redisReplicas = value;
  }

  /** Set before any port opens. */
  RedisReplicas redisReplicas() {
    return Objects.requireNonNull(redisReplicas);
  }

  void setCoordinator(NodeCoordinator value) {
    coordinator = value;
  }

  /** The coordinator of transactions across shards; null until the node knows its cluster. */
  @Nullable NodeCoordinator coordinator() {
    return coordinator;
  }
}
