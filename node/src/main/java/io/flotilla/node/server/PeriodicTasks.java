package io.flotilla.node.server;

import io.flotilla.node.acl.LocalAclUsers;
import io.flotilla.node.backup.LocalBackupSnapshots;
import io.flotilla.node.commands.NodeInfo;
import io.flotilla.node.guards.HeapTrimmer;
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
import io.flotilla.node.timing.Activity;
import io.flotilla.node.timing.BlockingTask;
import io.flotilla.node.timing.Ticker;
import io.flotilla.node.tls.NodeTls;
import io.flotilla.node.tls.TokenFiles;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.command.FeatureLevel;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The node's recurring background work. Tasks that react to requests, log entries or faults run
 * rarely while the {@link IdleDetector} finds none.
 */
final class PeriodicTasks {
  private static final Logger log = LoggerFactory.getLogger(PeriodicTasks.class);

  /** The period on an idle node of tasks that send reports or observe something outside it. */
  static final Duration IDLE_PERIOD = Duration.ofSeconds(1);

  /** The period on an idle node of tasks that have work only after the node has been woken. */
  static final Duration FALLBACK_PERIOD = Duration.ofSeconds(5);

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

  /** Starts reloading changed TLS certificates and tokens. Runs from before the ports open. */
  static Ticker startCredentialReload(NodeTls tls, TokenFiles tokens) {
    Ticker ticker = Ticker.start("flotilla-certificates", new Activity());
    ticker.every(HOUSEKEEPING_PERIOD, "reading certificates", tls::reloadIfChanged);
    ticker.every(HOUSEKEEPING_PERIOD, "reading tokens", tokens::reloadIfChanged);
    return ticker;
  }

  /** Starts watching the master that Sentinel clients are sent to. */
  static void startMasterMonitor(MasterMonitor monitor, Ticker tasks) {
    tasks.every(
        MasterMonitor.PERIOD,
        IDLE_PERIOD,
        "watching the named master",
        () -> monitor.tick(System.nanoTime()));
  }

  /** Starts checking the memory. Call once, after the node has joined a cluster. */
  static void startMemoryChecks(NodeMemory memory, Ticker tasks) {
    tasks.every(TICK, IDLE_PERIOD, "checking the memory", memory::tick);
    HeapTrimmer trimmer = HeapTrimmer.ofProcess(memory.dataLimit()::usedBytes);
    if (trimmer != null) {
      tasks.every(HeapTrimmer.PERIOD, IDLE_PERIOD, "returning unused memory", trimmer::tick);
    }
  }

  /** Starts refreshing the statistics for INFO in scripts, which cannot wait for a refresh. */
  static void startStatistics(NodeInfo nodeInfo, Ticker tasks) {
    tasks.every(HOUSEKEEPING_PERIOD, FALLBACK_PERIOD, "counting the keys", nodeInfo::replicas);
    tasks.every(
        STATISTICS_PERIOD,
        "refreshing the statistics",
        () -> {
          var unused = nodeInfo.refresh();
        });
  }

  static void startHistory(Ticker.Task tick, Ticker tasks) {
    tasks.every(HOUSEKEEPING_PERIOD, "recording the console's history", tick);
  }

  /**
   * Starts the tasks of a cluster member. Call once.
   *
   * @param tasks runs tasks that may wait for the disk
   * @param checks runs tasks that never block
   * @param transfers runs leadership transfers, which block for seconds if they fail
   */
  void start(ClusterMember member, Ticker tasks, Ticker checks, ExecutorService transfers) {
    MetadataGroup metadata = member.metadata();
    Membership membership = member.membership();
    MetadataLeaderTasks leaderTasks =
        new MetadataLeaderTasks(
            metadata,
            hints,
            node -> health.conditionOf(member, node),
            membership.hasPlan() ? membership.getPlan() : null);
    health.setPassedOverNodes(leaderTasks::passedOver);
    ShardMetadataSync metadataSync = new ShardMetadataSync(metadata);
    tasks.every(
        TICK,
        FALLBACK_PERIOD,
        "syncing metadata to shards",
        () -> {
          if (metadata.state().getClusterId().isEmpty()) {
            leaderTasks.tick(
                System.nanoTime()); // Everything is waiting for the cluster to be bootstrapped.
          }
          metadataSync.tick(member.shards().shards(), System.nanoTime());
          movers.wake(member.shards());
        });
    tasks.every(
        MetadataLeaderTasks.PERIOD,
        IDLE_PERIOD,
        "running metadata leader tasks",
        () -> leaderTasks.tick(System.nanoTime()));
    tasks.every(
        HEALTH_PERIOD, IDLE_PERIOD, "checking the node's health", () -> checkHealth(member));
    checks.every(
        HEALTH_PERIOD,
        FALLBACK_PERIOD,
        "transferring leaderships",
        new BlockingTask(transfers, () -> true, () -> evacuation.tick(member)));
    tasks.every(
        HOUSEKEEPING_PERIOD, FALLBACK_PERIOD, "housekeeping", () -> runHousekeeping(member));
    tasks.every(
        HEALTH_PERIOD,
        FALLBACK_PERIOD,
        "evicting log segments",
        member.raft()::evictConsumedSegments);
    tasks.every(
        HOUSEKEEPING_PERIOD, FALLBACK_PERIOD, "sizing log segments", member.raft()::resizeSegments);
    tasks.every(HOUSEKEEPING_PERIOD, "counting commands", sessions::tick);
    tasks.every(
        FormationGuard.PROBE_PERIOD,
        FALLBACK_PERIOD,
        "probing missing members",
        () -> peers.probeMissing(member));
  }

  private void checkHealth(ClusterMember member) throws IOException {
    health.tick(member);
    evacuation.checkDisk(member);
  }

  private void runHousekeeping(ClusterMember m) throws IOException {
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
    m.shards().changeLogs().trim();
  }
}
