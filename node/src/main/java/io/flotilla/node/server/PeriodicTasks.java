package io.flotilla.node.server;

import io.flotilla.node.acl.LocalAclUsers;
import io.flotilla.node.backup.LocalBackupSnapshots;
import io.flotilla.node.commands.NodeInfo;
import io.flotilla.node.guards.HeapTrimmer;
import io.flotilla.node.guards.LeaderFitness;
import io.flotilla.node.guards.NodeMemory;
import io.flotilla.node.metadata.CopiedMetadata;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.FormationGuard;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.MetadataLeaderTasks;
import io.flotilla.node.metadata.ShardMetadataSync;
import io.flotilla.node.migration.SlotMovers;
import io.flotilla.node.sentinel.MasterMonitor;
import io.flotilla.node.session.SessionContext;
import io.flotilla.node.tls.NodeTls;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.command.FeatureLevel;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The node's recurring background work. A task that fails is logged and runs again; the tasks end
 * when their executor is shut down.
 */
final class PeriodicTasks {
  private static final Logger log = LoggerFactory.getLogger(PeriodicTasks.class);

  /**
   * Interval of the shard and metadata tick, which costs a few volatile reads when nothing has
   * changed.
   */
  private static final Duration TICK = Duration.ofMillis(50);

  /** Interval between checks of the node's health and disk; short, because a disk can fill fast. */
  private static final Duration HEALTH_PERIOD = Duration.ofMillis(200);

  /** Interval between checks of the registration and the data directory. */
  private static final Duration HOUSEKEEPING_PERIOD = Duration.ofSeconds(1);

  /** Interval between measurements of the process and of its files. */
  private static final Duration STATISTICS_PERIOD = Duration.ofSeconds(10);

  private final Node self;
  private final NodeHealth health;
  private final DataDirectory directory;
  private final LeaderHints hints;
  private final PeerLinks peers;
  private final NodeRegistration registration;
  private final NodeShutdown shutdown;
  private final LeadershipEvacuation evacuation;
  private final LocalAclUsers users;
  private final LocalBackupSnapshots backupSnapshots;
  private final SlotMovers movers;
  private final SessionContext sessions;

  PeriodicTasks(
      Node self,
      NodeHealth health,
      DataDirectory directory,
      LeaderHints hints,
      PeerLinks peers,
      NodeRegistration registration,
      NodeShutdown shutdown,
      LeadershipEvacuation evacuation,
      LocalAclUsers users,
      LocalBackupSnapshots backupSnapshots,
      SlotMovers movers,
      SessionContext sessions) {
    this.self = self;
    this.health = health;
    this.directory = directory;
    this.hints = hints;
    this.peers = peers;
    this.registration = registration;
    this.shutdown = shutdown;
    this.evacuation = evacuation;
    this.users = users;
    this.backupSnapshots = backupSnapshots;
    this.movers = movers;
    this.sessions = sessions;
  }

  /** Starts reloading changed TLS certificates. Runs from before the ports open. */
  static void startCertificateReload(NodeTls tls, ScheduledExecutorService executor) {
    every(executor, HOUSEKEEPING_PERIOD, "reading certificates", tls::reloadIfChanged);
  }

  /** Starts watching the master that Sentinel clients are sent to. */
  static void startMasterMonitor(MasterMonitor monitor, ScheduledExecutorService scheduler) {
    every(
        scheduler,
        MasterMonitor.PERIOD,
        "watching the named master",
        () -> monitor.tick(System.nanoTime()));
  }

  /** Starts checking the memory. Call once, after the node has joined a cluster. */
  static void startMemoryChecks(NodeMemory memory, ScheduledExecutorService scheduler) {
    every(scheduler, TICK, "checking the memory", memory::tick);
    HeapTrimmer trimmer = HeapTrimmer.ofProcess(memory.dataLimit()::usedBytes);
    if (trimmer != null) {
      every(scheduler, HeapTrimmer.PERIOD, "returning unused memory", trimmer::tick);
    }
  }

  /** Starts refreshing the statistics for INFO in scripts, which cannot wait for a refresh. */
  static void startStatistics(NodeInfo nodeInfo, ScheduledExecutorService scheduler) {
    every(scheduler, HOUSEKEEPING_PERIOD, "counting the keys", nodeInfo::replicas);
    every(
        scheduler,
        STATISTICS_PERIOD,
        "refreshing the statistics",
        () -> {
          var unused = nodeInfo.refresh();
        });
  }

  static void startHistory(Runnable tick, ScheduledExecutorService scheduler) {
    every(scheduler, HOUSEKEEPING_PERIOD, "recording the console's history", tick);
  }

  /**
   * Starts the tasks of a cluster member. Call once.
   *
   * @param transfers runs leadership transfers, which block for seconds if they fail
   */
  void start(
      ClusterMember member,
      ScheduledExecutorService scheduler,
      ScheduledExecutorService transfers) {
    MetadataGroup metadata = member.metadata();
    Membership membership = member.membership();
    MetadataLeaderTasks leaderTasks =
        new MetadataLeaderTasks(
            metadata,
            hints,
            node ->
                peers.isAlive(node) && health.reportOf(member, node).fitness() == LeaderFitness.FIT,
            membership.hasPlan() ? membership.getPlan() : null);
    ShardMetadataSync metadataSync = new ShardMetadataSync(metadata);
    every(
        scheduler,
        TICK,
        "syncing metadata to shards",
        () -> {
          if (metadata.state().getClusterId().isEmpty()) {
            leaderTasks.tick(
                System.nanoTime()); // Everything is waiting for the cluster to be bootstrapped.
          }
          metadataSync.tick(member.shards().shards(), System.nanoTime());
          movers.wake(member.shards());
        });
    every(
        scheduler,
        MetadataLeaderTasks.PERIOD,
        "running metadata leader tasks",
        () -> leaderTasks.tick(System.nanoTime()));
    every(scheduler, HEALTH_PERIOD, "checking the node's health", () -> checkHealth(member));
    every(transfers, HEALTH_PERIOD, "transferring leaderships", () -> evacuation.tick(member));
    every(scheduler, HOUSEKEEPING_PERIOD, "housekeeping", () -> runHousekeeping(member));
    every(scheduler, HEALTH_PERIOD, "evicting log segments", member.raft()::evictConsumedSegments);
    every(scheduler, HOUSEKEEPING_PERIOD, "counting commands", sessions::tick);
    every(
        scheduler,
        FormationGuard.PROBE_PERIOD,
        "probing missing members",
        () -> peers.probeMissing(member));
  }

  private @Nullable Object checkHealth(ClusterMember member) throws IOException {
    health.tick(member);
    evacuation.checkDisk(member);
    return null;
  }

  private @Nullable Object runHousekeeping(ClusterMember m) throws IOException {
    m.groups().markCounted();
    MetadataState state = m.metadata().state();
    peers.persistAddresses(m);
    directory.saveFeatureLevel(state.getFeatureLevel());
    if (!state.getClusterId().isEmpty()) {
      int featureLevel = Objects.requireNonNull(directory.membership()).getFeatureLevel();
      // An older metadata leader receives no health reports, and would keep preferring this node.
      // Otherwise only a drain is recorded, because a draining node is never rebuilt automatically.
      boolean draining =
          health.isDraining()
              || (featureLevel < FeatureLevel.HEALTH_REPORTS && health.isLowOnDisk());
      registration.register(m.client(), state, featureLevel, draining);
      CopiedMetadata.forgetOriginalNodes(directory, state);
      if (m.metadata().log().isLeaderReady()) {
        CopiedMetadata.abandonment(state, directory.detached(), System.currentTimeMillis())
            .ifPresent(entry ->
                m.metadata()
                    .propose(
                        entry,
                        outcome ->
                            log.info(
                                "abandoning the original cluster's live migration: result={}",
                                outcome)));
      }
      if (state.getRetiredNodesList().contains(self.getId())) {
        shutdown.retire();
      }
    }
    peers.probePeers(m.metadata().log().leader() == null || m.isLeaving());
    users.follow(state, sessions.clients());
    backupSnapshots.releaseIdle();
    return null;
  }

  private static void every(
      ScheduledExecutorService executor, Duration period, String description, Callable<?> task) {
    ScheduledFuture<?> unused =
        executor.scheduleWithFixedDelay(
            () -> {
              try {
                Object ignored = task.call();
              } catch (Exception e) {
                log.error(
                    "periodic task failed, retrying at its next run: task={}", description, e);
              }
            },
            0,
            period.toMillis(),
            TimeUnit.MILLISECONDS);
  }

  static void every(
      ScheduledExecutorService executor, Duration period, String description, Runnable task) {
    every(executor, period, description, Executors.callable(task));
  }
}
