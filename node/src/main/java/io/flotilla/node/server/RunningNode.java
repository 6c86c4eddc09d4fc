package io.flotilla.node.server;

import static io.flotilla.node.raft.transport.Causes.rootOf;

import com.sun.net.httpserver.HttpExchange;
import io.flotilla.node.acl.LocalAclUsers;
import io.flotilla.node.admin.AdminServer;
import io.flotilla.node.admin.AdminService;
import io.flotilla.node.admin.AutomaticFinalization;
import io.flotilla.node.admin.ClockService;
import io.flotilla.node.admin.UpgradeTimer;
import io.flotilla.node.audit.AuditLog;
import io.flotilla.node.backup.LocalBackupSnapshots;
import io.flotilla.node.backup.Persistence;
import io.flotilla.node.clusterwide.MetadataMemory;
import io.flotilla.node.commands.NodeCommands;
import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.ConfigKey;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.HostPort;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.config.RaftTransport;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consistency.DivergenceDetector;
import io.flotilla.node.console.HistoryBuffer;
import io.flotilla.node.descriptors.ConnectionLimit;
import io.flotilla.node.descriptors.Descriptors;
import io.flotilla.node.diagnostics.NodeDiagnostics;
import io.flotilla.node.forwarding.Receiver;
import io.flotilla.node.guards.DiskAdmission;
import io.flotilla.node.guards.DiskGuard;
import io.flotilla.node.guards.FaultDetector;
import io.flotilla.node.guards.FileStoreVolume;
import io.flotilla.node.guards.LiveHeap;
import io.flotilla.node.guards.MaxmemoryLimit;
import io.flotilla.node.guards.NodeMemory;
import io.flotilla.node.guards.ReplicaReadiness;
import io.flotilla.node.guards.Volume;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.ProcessMemory;
import io.flotilla.node.metadata.ClusterJoin;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.HostAddresses;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.metadata.MetadataClient;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.UnusableDirectoryException;
import io.flotilla.node.metrics.GcPauseMonitor;
import io.flotilla.node.metrics.HttpEndpoint;
import io.flotilla.node.migration.SlotMovers;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.peer.LeaderAnnouncementFrames;
import io.flotilla.node.peer.MemoryReportFrames;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.peer.ProgressFrames;
import io.flotilla.node.peer.ReadIndexFrames;
import io.flotilla.node.psync.RedisReplicas;
import io.flotilla.node.psync.StreamEnvironment;
import io.flotilla.node.raft.Halt;
import io.flotilla.node.raft.LeaderBalancer;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.raft.RaftHostOptions;
import io.flotilla.node.raft.RaftSettings;
import io.flotilla.node.raft.StateMachineFactory;
import io.flotilla.node.raft.storage.CorruptStorageException;
import io.flotilla.node.raft.storage.InaccessibleStorageException;
import io.flotilla.node.raft.storage.PackedEntryCaches;
import io.flotilla.node.raft.transport.RaftLinks;
import io.flotilla.node.replicas.DigestResults;
import io.flotilla.node.replicas.ReplicaRegistry;
import io.flotilla.node.rollback.CopyGuard;
import io.flotilla.node.rollback.DirectoryHistory;
import io.flotilla.node.rollback.RollbackDetector;
import io.flotilla.node.rpc.ArchiveRpcClient;
import io.flotilla.node.rpc.ChangeRpcClient;
import io.flotilla.node.rpc.ClockRpcClient;
import io.flotilla.node.rpc.ClusterClients;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.rpc.LocalNode;
import io.flotilla.node.search.LocalIndexes;
import io.flotilla.node.sentinel.MasterMonitor;
import io.flotilla.node.server.PeerLinks.Dialer;
import io.flotilla.node.session.ClientRegistry;
import io.flotilla.node.session.stats.SlotLoad;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.ProposalSettings;
import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.node.timing.Activity;
import io.flotilla.node.timing.BlockingTask;
import io.flotilla.node.timing.MajorityClock;
import io.flotilla.node.timing.Ticker;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.NodeTls;
import io.flotilla.node.tls.TokenFiles;
import io.flotilla.node.transactions.NodeCoordinator;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.SocketException;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Wires one node together: creates, starts and stops its components in order.
 *
 * <pre>
 *   build:  settings ─ directory (lock, identity) ─ components
 *   listen: admin port ─ HTTP port ─ client port
 *   join:   cluster join ─ Raft host (preflight, replicas) ─ metadata ─ periodic tasks ─ ready
 * </pre>
 *
 * <p>The ports open before the join, so that they respond while the node waits for a cluster or
 * loads its data. No component refers to this class; each receives the components that it uses.
 *
 * <p>Shutdown runs in reverse: the node transfers its leaderships, takes snapshots of long logs,
 * flushes client replies, then closes everything.
 */
public final class RunningNode implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(RunningNode.class);

  /**
   * How long a replica may lag after startup before its slots are served from its state anyway. The
   * node is still not ready while it lags.
   */
  private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(10);

  /**
   * How long a node that creates its first replicas waits for the other nodes to create theirs.
   * Covers the skew between processes started together on a busy host.
   */
  private static final Duration FIRST_REPLICAS_TIMEOUT = Duration.ofSeconds(5);

  /** How long a stopping node waits until Sentinel clients are sent to another node. */
  private static final Duration MASTER_HANDOVER_TIMEOUT = Duration.ofSeconds(1);

  private final NodeConfig config;
  private final Halt halt;
  private final HeapPlan heap = HeapPlan.ofProcess();
  private final ClusterViews views = new ClusterViews();
  private final LeaderHints hints = new LeaderHints();
  private final HostAddresses hosts = new HostAddresses();
  private final DigestResults checks = new DigestResults();
  private final long incarnation = new SecureRandom().nextLong() & Long.MAX_VALUE;
  private final NodeRuntimeState state = new NodeRuntimeState();
  private final CommandTable table = NodeCommands.table(CommandGroups.ALL);
  private final ClientRegistry connections = new ClientRegistry();
  private final MajorityClock clock =
      new MajorityClock(Clocks.SYSTEM.nanoTime(), Clocks.SYSTEM.wallMillis());
  private final SlotLoad slotLoad = new SlotLoad();
  private final Descriptors descriptors;
  private final DataDirectory directory;
  private final Node self;
  private final GrpcNodeClient nodeClient;
  private final ClusterJoin clusterJoin;
  private final LocalNode localNode;
  private final LocalReplicaHandler localReplicas;
  private final ClusterClients rpc;
  private final AdminServer adminServer;
  private final SlotMovers movers;
  private final NodeArchive archive;
  private final DivergenceDetector detector;
  private final ResourceStack resources;
  private final NodeShutdown shutdown;
  private final PeerLinks peers;
  private final PeriodicTasks periodicTasks;
  private final NodeTls tls;
  private final ClusterSecret secret;
  private final LocalAclUsers users;
  private final AdminService admin;
  private final DiskGuard disk;
  private final AdvertisedName advertisedName;
  private final NodeHealth health;
  private final LeadershipEvacuation evacuation;
  private final NodeMemory memory;
  private final ProcessMemory process;
  private final NodeMeters meters;
  private final NodeConsole console;
  private final ClientServer clientServer;
  private final LedSlotsFile ledSlots;
  private final @Nullable PlainPort plainPort;
  private final @Nullable SentinelPort sentinelPort;
  private volatile @Nullable MasterMonitor masterMonitor;
  private volatile boolean closing;

  /** Starts a node and returns once it serves clients; throws if startup fails. */
  public static RunningNode start(NodeConfig config, Halt halt)
      throws StartupException, InterruptedException {
    try {
      return start(
          config, halt, Dialer.DIRECT, new FileStoreVolume(config.of(ConfigKeys.NODE_DIRECTORY)));
    } catch (StartupException | RuntimeException | InternalError e) {
      new FullDiskDiagnosis(config.of(ConfigKeys.NODE_DIRECTORY)).throwIfCauseOf(e);
      throw e;
    }
  }

  /**
   * Same, but connects to peers at the addresses chosen by {@code dialer} instead of the advertised
   * ones, and measures the free space of this volume.
   */
  static RunningNode start(NodeConfig config, Halt halt, Dialer dialer, Volume volume)
      throws StartupException, InterruptedException {
    RunningNode node = new RunningNode(config, halt, dialer, volume);
    try {
      node.openPorts();
      node.join();
      return node;
    } catch (IOException e) {
      node.closeUninterruptibly();
      throw toStartupException(e);
    } catch (StartupException | InterruptedException | RuntimeException e) {
      node.closeUninterruptibly();
      throw e;
    }
  }

  /** Closes everything that startup opened, even if startup was interrupted. */
  private void closeUninterruptibly() {
    boolean interrupted = Thread.interrupted();
    try {
      close();
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /** Builds the components. Opens no port, so no request can reach a partly built node. */
  private RunningNode(NodeConfig config, Halt halt, Dialer dialer, Volume volume)
      throws StartupException {
    this.config = config;
    this.halt = halt;
    resources = new ResourceStack(config);
    try {
      // These ports are bound only after the node joins a cluster; check them now to fail before
      // anything starts.
      resources.probe(ConfigKeys.LISTEN_RAFT);
      resources.probe(ConfigKeys.LISTEN_PEER);
      List<HostPort> plain = config.of(ConfigKeys.LISTEN_PLAIN);
      for (HostPort address : plain) {
        resources.probe(ConfigKeys.LISTEN_PLAIN, address);
      }
      for (HostPort address : config.of(ConfigKeys.LISTEN_REPLICA)) {
        resources.probe(ConfigKeys.LISTEN_REPLICA, address);
      }
      List<HostPort> sentinel = config.of(ConfigKeys.LISTEN_SENTINEL);
      for (HostPort address : sentinel) {
        resources.probe(ConfigKeys.LISTEN_SENTINEL, address);
      }
      tls = new NodeTls(config, heap.pool());
      secret = ClusterSecret.of(config);
      directory =
          resources.push(
              DataDirectory.open(
                  config.of(ConfigKeys.NODE_DIRECTORY), ConfigCheck.nodeName(config)));
      AuditLog audit =
          resources.push(new AuditLog(directory.path().resolve("audit"), InstantSource.system()));
      secret.auditTo(audit);
      descriptors = new Descriptors(SettingsMapping.descriptorPlan(config));
      descriptors.cover(1, directory.groups().size());
      self = SettingsMapping.self(config, directory.nodeId());
      disk =
          new DiskGuard(
              directory.path(),
              volume,
              config.of(ConfigKeys.DISK_REFUSE_WRITES_PERCENT),
              config.of(ConfigKeys.DISK_GIVE_UP_LEADERSHIP_PERCENT));
      disk.poll(); // A status request can arrive before the first periodic check.
      NodeShutdown.rejectIfDiverged(directory);
      memory =
          new NodeMemory(
              directory.nodeId(),
              NodeMemory.Heap.ofProcess(heap),
              config.of(ConfigKeys.MEMORY_REFUSE_WRITES_PERCENT),
              SettingsMapping.replicaReserveBytes(config),
              views,
              state::sizeOf,
              state::leads,
              System::nanoTime);
      process =
          ProcessMemory.ofProcess(
              heap, directory.groups().size(), ClientServer.eventLoopCount(config));
      process.warning().ifPresent(warning -> log.warn("{}", warning));
      memory.countLogCaches(PackedEntryCaches::cachedBytes);
      resources.push(new LiveHeap(memory::collected));
      ExecutorService calls = Executors.newVirtualThreadPerTaskExecutor();
      resources.<AutoCloseable>push(calls::shutdownNow);
      ScheduledExecutorService access =
          Executors.newSingleThreadScheduledExecutor(Thread.ofVirtual().factory());
      resources.<AutoCloseable>push(access::shutdownNow);
      if (tls.hasCertificates() || secret.exists()) {
        resources.push(PeriodicTasks.startCredentialReload(tls, new TokenFiles(config, secret)));
      }
      users = new LocalAclUsers(self.getId(), directory.loadUsers(), directory::saveUsers, access);
      if (directory.membership() != null) {
        users.markOutdated();
      }
      MetadataMemory metadataMemory = new MetadataMemory(heap.pool());
      metadataMemory.track(users::heapBytes);
      metadataMemory.update(); // or the users would be measured as overhead, and counted twice
      LocalBackupSnapshots backupSnapshots =
          resources.push(new LocalBackupSnapshots(memory::reserveForImport));
      CopyGuard copyGuard = new CopyGuard(directory);
      nodeClient =
          resources.push(
              new GrpcNodeClient(secret::ownToken, calls, tls.admin(), copyGuard::self, hosts));
      clusterJoin =
          resources.push(
              new ClusterJoin(
                  directory,
                  self,
                  SettingsMapping.bootstrapConfig(config),
                  nodeClient,
                  nodeId -> isKnown(views, nodeId)));
      shutdown =
          new NodeShutdown(
              self, directory, Duration.ofMillis(config.of(ConfigKeys.STOP_SNAPSHOT_MILLIS)));
      peers =
          new PeerLinks(
              config,
              directory,
              views,
              shutdown,
              dialer,
              self,
              nodeClient,
              copyGuard,
              hosts,
              clock);
      advertisedName =
          new AdvertisedName(
              self.getClient().getHost(),
              Duration.ofSeconds(config.of(ConfigKeys.ADVERTISE_DNS_TTL_SECONDS)),
              InetAddress::getAllByName,
              System::nanoTime);
      health =
          new NodeHealth(
              state,
              new ReplicaReadiness(
                  Duration.ofMillis(config.of(ConfigKeys.RAFT_ELECTION_MAX_MILLIS))),
              views,
              directory,
              clusterJoin,
              peers,
              disk,
              memory,
              advertisedName,
              this::isPlainPortClosed,
              users);
      DiskAdmission diskAdmission = new DiskAdmission(self.getName());
      evacuation = new LeadershipEvacuation(state, health, views, peers, disk, diskAdmission);
      MemberAccess member = new MemberAccess(self, state, clusterJoin);
      HistoryBuffer history =
          new HistoryBuffer(self.getId(), self.getName(), System::currentTimeMillis);
      LocalStatusHandler status =
          new LocalStatusHandler(
              config,
              self,
              state,
              member,
              directory,
              users,
              new HealthStatus(health, views, peers, memory, heap.pool(), disk, diskAdmission),
              history,
              connections);
      LocalImportHandler imports =
          new LocalImportHandler(config, self, member, views, memory, diskAdmission, table, heap);
      LocalMigrationHandler migration =
          new LocalMigrationHandler(self, state, member, memory, disk, slotLoad);
      rpc =
          new ClusterClients(status, imports, migration, nodeClient, clock, metadataMemory, calls);
      movers = new SlotMovers(rpc.migration(), calls);
      archive =
          new NodeArchive(
              config,
              self,
              state,
              disk,
              new ArchiveRpcClient(rpc, calls),
              clock,
              backupSnapshots,
              heap);
      LocalChangeHandler changes = new LocalChangeHandler(state, member);
      ClusterClients clients = rpc;
      DiskGuard guard = disk;
      state.setRedisReplicas(
          resources.push(
              new RedisReplicas(
                  new StreamEnvironment(
                      self.getId(),
                      () -> member.member().metadata().state(),
                      new ChangeRpcClient(self.getId(), changes, rpc),
                      (metadata, output) ->
                          NodePersistence.backupOf(clients, calls, metadata, output),
                      calls,
                      heap.pool(),
                      directory.path(),
                      () -> !guard.isNearlyLow(),
                      (long) config.of(ConfigKeys.PSYNC_BACKLOG_MEBIBYTES) << 20,
                      Duration.ofSeconds(config.of(ConfigKeys.PSYNC_RECONNECT_SECONDS)),
                      config.of(ConfigKeys.PSYNC_MODULE_VALUES),
                      System::nanoTime))));
      clientServer =
          newClientServer(diskAdmission, NodePersistence.open(config, member, rpc, calls));
      clientServer.sessionContext().replyMemory().limitBuffers(process.replyBytes());
      ledSlots =
          new LedSlotsFile(directory.ledSlots(), clientServer.sessionContext().router().ledSlots());
      LocalConsistencyCheckHandler localChecks = new LocalConsistencyCheckHandler(member, checks);
      detector =
          new DivergenceDetector(
              status,
              localChecks,
              new DivergenceDetectorHost(directory.nodeId(), state, views, peers, shutdown),
              nodeClient,
              calls);
      localReplicas = new LocalReplicaHandler(member);
      localNode =
          new LocalNode(
              status,
              new LocalMembershipHandler(
                  self, state, member, directory, clusterJoin, evacuation, shutdown),
              localReplicas,
              localChecks,
              localChecks.verification(detector),
              imports,
              new LocalBackupHandler(member, backupSnapshots, movers),
              migration,
              new LocalSettingsHandler(config, clientServer.users()),
              new LocalTransactionHandler(member, state, views),
              changes);
      plainPort =
          plain.isEmpty()
              ? null
              : new PlainPort(config, plain.getFirst(), clientServer, tls, directory, views);

      sentinelPort =
          sentinel.isEmpty()
              ? null
              : new SentinelPort(config, sentinel.getFirst(), clientServer, tls, this::isProtected);
      NodeMeters.Sources sources =
          new NodeMeters.Sources(
              self,
              state,
              health,
              views,
              peers,
              tls,
              secret,
              disk,
              diskAdmission,
              memory,
              detector,
              clientServer);
      meters = resources.push(new NodeMeters(sources, clientServer.nodeInfo()));
      meters.node();
      meters.clients(clientServer);
      clientServer.sessionContext().auditTo(audit);
      meters.archive(archive);
      admin =
          new AdminService(
              localNode,
              rpc,
              calls,
              detector::counts,
              new NodeDiagnostics(health::notReadyReason, meters::scrape, peers::knownAdmins),
              history::add);
      adminServer =
          new AdminServer(
              config.of(ConfigKeys.LISTEN_ADMIN).bindAddress(),
              secret,
              audit,
              copyGuard::refusal,
              localNode,
              rpc,
              admin,
              List.of(
                  archive.service(admin),
                  new ClockService(
                      admin, new ClockRpcClient(rpc), new LocalClockHandler(member, views)::reset)),
              calls,
              tls.admin(),
              heap,
              descriptors.admin());
      console = new NodeConsole(config, sources, history, admin.consoleSource());
      periodicTasks =
          new PeriodicTasks(
              self,
              health,
              directory,
              hints,
              peers,
              new NodeRegistration(self),
              shutdown,
              evacuation,
              users,
              backupSnapshots,
              movers,
              clientServer.sessionContext());
    } catch (IOException e) {
      resources.close();
      throw toStartupException(e);
    } catch (ConfigException e) {
      resources.close();
      throw new StartupException(NodeExitCode.CONFIG, String.valueOf(e.getMessage()), e);
    } catch (StartupException | RuntimeException e) {
      resources.close();
      throw e;
    }
  }

  private ClientServer newClientServer(DiskAdmission disk, Persistence persistence)
      throws StartupException {
    return resources.forPort(
        ConfigKeys.LISTEN_CLIENT,
        () ->
            new ClientServer(
                config,
                state,
                newNodeInfo(persistence),
                users,
                () -> Objects.requireNonNull(directory.membership()).getKnownNodesList(),
                memory,
                disk,
                views,
                hints,
                table,
                connections,
                slotLoad,
                rpc,
                heap,
                descriptors));
  }

  /** The Sentinel port is protected even in a cluster that is older than protected mode. */
  private boolean isProtected() {
    return config.of(ConfigKeys.CLIENT_PROTECTED_MODE)
        && !"no".equals(views.get().settings().values().get(ClusterSettings.PROTECTED_MODE.name()));
  }

  private RunningNodeInfo newNodeInfo(Persistence persistence) {
    return new RunningNodeInfo(
        config, directory.nodeId(), state, views, peers, memory, shutdown, persistence);
  }

  private void openPorts() throws StartupException {
    resources.onPort(
        ConfigKeys.LISTEN_ADMIN,
        () -> {
          adminServer.start();
          return adminServer;
        });
    resources.onPort(
        ConfigKeys.LISTEN_HTTP,
        () ->
            new HttpEndpoint(
                config.of(ConfigKeys.LISTEN_HTTP).bindAddress(),
                this::metricsFor,
                health::notReadyReason,
                console.handler(),
                tls.http()));
    resources.onPort(ConfigKeys.LISTEN_CLIENT, () -> clientServer.listen(tls, directory));
    resources.push(new GcPauseMonitor(clientServer.sessionContext().latency(), console::gcPaused));
  }

  private String metricsFor(HttpExchange request) {
    String authorization = request.getRequestHeaders().getFirst("Authorization");
    return secret.httpCallerOf(authorization, request.getRemoteAddress()).isPresent()
        ? meters.scrape()
        : meters.scrapeWithoutUsersNames();
  }

  private static StartupException toStartupException(IOException e) {
    NodeExitCode code =
        switch (e) {
          case UnusableDirectoryException u -> NodeExitCode.DIRECTORY_UNUSABLE;
          case InaccessibleStorageException u -> NodeExitCode.DIRECTORY_UNUSABLE;
          case CorruptStorageException u -> NodeExitCode.CORRUPT_STORAGE;
          default ->
              rootOf(e) instanceof BindException
                  ? NodeExitCode.PORT_UNAVAILABLE
                  : NodeExitCode.HALTED;
        };
    return new StartupException(code, String.valueOf(e.getMessage()), e);
  }

  private static boolean isKnown(ClusterViews views, String nodeId) {
    return nodeId.matches("[0-9a-f]{40}") && views.get().node(new NodeId(nodeId)) != null;
  }

  // Joining

  private void join() throws StartupException, IOException, InterruptedException {
    if (clusterJoin.guard().isSecondCluster()) {
      throw new StartupException(
          NodeExitCode.CORRUPT_STORAGE, clusterJoin.guard().secondClusterMessage(), null);
    }
    Membership membership = clusterJoin.run();
    if (!membership.hasPlan()) {
      users.markOutdated();
    }
    directory.requireComplete();
    GroupId metadataId = ReplicaRegistry.groupId(membership.getMetadataGroupId());
    secret.onFeatureLevel(membership.getFeatureLevel());
    views.subscribe(view -> secret.onFeatureLevel(view.featureLevel()));
    clientServer.setFilesAside(membership.getKnownNodesCount(), directory.groups().size());
    views.subscribe(view -> clientServer.setFilesAside(view.nodes().size(), replicasIn(view)));
    DirectoryHistory history =
        peers.copyGuard().openHistory(SettingsMapping.addressHash(config), shutdown::stopUntrusted);
    requireTrusted(history);
    PeerMesh peerMesh =
        mesh(
            ConfigKeys.LISTEN_PEER,
            descriptors.peer(),
            membership,
            history,
            PeerMesh.FRAME_BYTES_MAX,
            SettingsMapping.proposalSettings(config, membership).entryBytesMax());
    RollbackDetector rollbacks = resources.push(new RollbackDetector(directory, history, peerMesh));
    LocalShards shards = openShards(membership, peerMesh);
    peers.awaitPeers(membership);
    rollbacks.awaitHandshakes(membership.getKnownNodesList());
    if (!rollbacks.awaitResumption(shutdown::isStopRequested)) {
      throw new StartupException(shutdown.awaitStop(), "stopped while it was suspended", null);
    }
    requireTrusted(history);
    NodeStateMachineFactory machineFactory =
        new NodeStateMachineFactory(
            config, directory, views, hints, checks, table, metadataId, shards, memory);
    resources.push(StartupLog.reportUntilReady(self.getName(), health::notReadyReason));
    RaftHost raft = openRaft(membership, history, machineFactory, shards);
    views.subscribe(view -> startJournalIfFinalized(raft, view.featureLevel()));
    startJournalIfFinalized(
        raft, Math.max(membership.getFeatureLevel(), views.get().featureLevel()));
    ReplicaRegistry groups = new ReplicaRegistry(directory, raft);
    groups.open(
        membership, plan -> clusterJoin.awaitReplicasOfOthers(plan, FIRST_REPLICAS_TIMEOUT));
    clusterJoin.markReplicasCreated();
    resources.push(rollbacks.watch(raft));
    requireTrusted(history);
    MetadataGroup metadata = machineFactory.metadata();
    ScheduledExecutorService scheduler =
        Executors.newSingleThreadScheduledExecutor(task ->
            Thread.ofPlatform().daemon().name("flotilla-timers-" + self.getName()).unstarted(task));
    resources.<AutoCloseable>push(scheduler::shutdownNow);
    MetadataClient client =
        new MetadataClient(metadata, hints, peers::adminOf, nodeClient, scheduler);
    ClusterMember newMember = new ClusterMember(membership, raft, groups, shards, metadata, client);
    views.subscribe(
        view -> users.follow(metadata.state(), clientServer.sessionContext().clients()));
    users.follow(metadata.state(), clientServer.sessionContext().clients());
    raft.transferTargets()
        .setNodeCheck((group, target) -> health.transferObstacle(newMember, group, target));
    raft.leaderYield().setAppliedIndexes(shards.progress()::applied);
    state.markJoined(newMember);
    meters.groups(newMember);
    views.subscribe(view -> meters.shards(newMember));
    meters.shards(newMember);
    resources.push(new LeaderBalancer(raft, () -> newMember.preferredLeaders(views)));
    shards.start();
    ExecutorService transfers = Executors.newVirtualThreadPerTaskExecutor();
    resources.<AutoCloseable>push(transfers::shutdownNow);
    Ticker tasks =
        resources.push(Ticker.start("flotilla-tasks-" + self.getName(), shards.activity()));
    Ticker nonBlocking =
        resources.push(Ticker.start("flotilla-checks-" + self.getName(), shards.activity()));
    periodicTasks.start(newMember, tasks, nonBlocking, transfers);
    nonBlocking.every(
        PeriodicTasks.IDLE_PERIOD,
        "taking snapshots that free disk space",
        new BlockingTask(
            transfers, disk::isNearlyLow, () -> raft.snapshotToFreeSpace(disk::usableBytes)));
    tasks.every(
        PeriodicTasks.IDLE_PERIOD, "saving the slots that this node has led", ledSlots::save);
    MetadataMemory metadataMemory = rpc.leaders().memory();
    metadataMemory.track(() -> MetadataMemory.retiredIdBytes(metadata.state()));
    views.subscribe(view -> metadataMemory.markOutdated());
    nonBlocking.every(
        PeriodicTasks.IDLE_PERIOD,
        "counting the metadata's memory",
        new BlockingTask(transfers, metadataMemory::isOutdated, metadataMemory::update));
    nonBlocking.every(
        PeriodicTasks.IDLE_PERIOD,
        "catching up with the metadata",
        clientServer.catchUp()::advance);
    nonBlocking.every(
        PeriodicTasks.IDLE_PERIOD,
        "resolving this node's name",
        new BlockingTask(transfers, advertisedName::isLookupDue, advertisedName::lookUp));
    FaultMonitor faults =
        resources.push(
            new FaultMonitor(
                config,
                directory.raft(),
                newMember,
                health,
                peers,
                nodeClient,
                clientServer.probes(),
                clientServer.sessionContext().latency(),
                nonBlocking));
    state.setEnvironment(
        new EnvironmentReporter(
            config,
            process,
            memory,
            disk,
            faults.diskProbe(),
            tls,
            secret,
            clientServer,
            new InitialMembersCheck(config),
            new ArchiveLocator(directory.path(), () -> metadata.state().getArchive())));
    ClusterContext cluster = new ClusterContext(metadataId, metadata::state, hints, client);
    rpc.joined(cluster);
    if (users.areOutdated()) {
      clientServer.catchUp().advance(); // Clients are waiting.
    }
    startUpgradeTimer(metadata, nonBlocking, transfers);
    resources.push(archive.start());
    LocalIndexes indexes =
        resources.push(clientServer.search().start(shards, directory, disk, tasks));
    health.setRestoresIndexes(indexes::isRestoring);
    if (config.of(ConfigKeys.RAFT_TRANSPORT) == RaftTransport.LINKS) {
      resources.push(
          new PlacementTasks(
              rpc,
              new RunningGroups(newMember, self, localReplicas, peers::isAlive, health),
              localReplicas,
              new ReplicaRebuilder(newMember, directory, nodeClient),
              archive.mayRemoveShard(),
              nonBlocking,
              metadata.log()::isLeader));
    }
    views.subscribe(view -> movers.wake(shards));
    detector.joined(
        cluster,
        Duration.ofMinutes(config.of(ConfigKeys.CONSISTENCY_CHECK_INTERVAL_MINUTES)),
        scheduler);
    PeriodicTasks.startMemoryChecks(memory, tasks);
    PeriodicTasks.startStatistics(clientServer.nodeInfo(), tasks);
    raft.scrubber()
        .start(
            Duration.ofSeconds(config.of(ConfigKeys.DISK_SCRUB_INTERVAL_SECONDS)),
            (long) config.of(ConfigKeys.DISK_SCRUB_MEBIBYTES_PER_SECOND) << 20,
            scrub -> {
              DataDirectory.ContentCheck restore =
                  (file, content) ->
                      scrub.restore(file, content, () -> DataDirectory.rewrite(file, content));
              directory.scrub(restore);
              ledSlots.scrub(restore);
              indexes.scrub(scrub::open);
            });
    awaitReady(newMember);
    if (plainPort != null) {
      resources.push(plainPort).open(shutdown, nonBlocking);
    }
    startSentinel(newMember, tasks, nonBlocking);
    memory.countBulkLoads(raft.counters().bytesLoaded::sum);
    console.start(cluster, raft.counters(), shards, tasks);
    startIdleDetection(newMember, peerMesh, nonBlocking);
    state.markStarted();
    log.info(
        "node serves clients on {}: node={} id={} startupMillis={}",
        config.of(ConfigKeys.LISTEN_CLIENT),
        self.getName(),
        self.getId(),
        System.currentTimeMillis() - state.startedMillis());
  }

  private void startUpgradeTimer(MetadataGroup metadata, Ticker ticker, ExecutorService threads) {
    UpgradeTimer timer = state.upgradeTimer();
    views.subscribe(view -> timer.observe(metadata.state()));
    timer.observe(metadata.state());
    AutomaticFinalization task =
        new AutomaticFinalization(
            timer,
            metadata::state,
            metadata.log()::isLeaderReady,
            rpc.leaders()::statusOrEmpty,
            admin::raiseLevel);
    ticker.every(
        PeriodicTasks.IDLE_PERIOD,
        "finalizing an upgrade",
        new BlockingTask(threads, task::hasWork, task::run));
  }

  /** Counts this node's replicas, and one of the metadata group. */
  private int replicasIn(ClusterView view) {
    NodeId id = directory.nodeId();
    return 1 + (int) view.shards().stream().filter(shard -> shard.replicas().contains(id)).count();
  }

  private static void requireTrusted(DirectoryHistory history) throws StartupException {
    if (history.isRejected()) {
      throw new StartupException(NodeExitCode.CORRUPT_STORAGE, history.rejection(), null);
    }
  }

  private void startIdleDetection(ClusterMember member, PeerMesh peerMesh, Ticker nonBlocking) {
    Activity activity = member.shards().activity();
    views.subscribe(view -> activity.record());
    hints.subscribe((group, leader) -> activity.record());
    peerMesh.onLinkDown(peer -> activity.record());
    member.raft().follow(activity);
    nonBlocking.every(
        FaultDetector.PERIOD,
        "detecting activity",
        new IdleDetector(activity, member, health, peers)::check);
  }

  private boolean isPlainPortClosed() {
    return plainPort != null && plainPort.isClosed();
  }

  /** Every node watches the named master, because any may come to lead the metadata group. */
  private void startSentinel(ClusterMember member, Ticker tasks, Ticker nonBlocking) {
    MasterMonitor monitor =
        new MasterMonitor(
            directory.nodeId(),
            new NamedMasterHost(member, views, hints, peers, health),
            System.nanoTime());
    if (sentinelPort != null) {
      resources.push(sentinelPort).start(monitor, nonBlocking);
    }
    PeriodicTasks.startMasterMonitor(monitor, tasks);
    masterMonitor = monitor;
  }

  /** Below the journal's level, the previous version must be able to open the directory. */
  private static void startJournalIfFinalized(RaftHost raft, int featureLevel) {
    if (featureLevel >= FeatureLevel.JOURNAL) {
      var unused = raft.startJournal();
    }
  }

  /** Creates the shards, without replicas yet, and connects them to their peers. */
  private LocalShards openShards(Membership membership, PeerMesh peerMesh) {
    ProposalSettings proposals = SettingsMapping.proposalSettings(config, membership);
    ReadIndexFrames frames = new ReadIndexFrames(peerMesh);
    LocalShards shards =
        resources.push(
            new LocalShards(
                directory.nodeId(),
                incarnation,
                clientServer.loops().home(),
                frames,
                proposals,
                Clocks.SYSTEM,
                heap));
    shards.setMajorityClock(clock);
    frames.serve(shards);
    ProgressFrames.serve(peerMesh, shards.progress(), peer -> views.get().runsFirstLevel(peer));
    startForwarding(peerMesh, shards);

    shards.setMaxKeptReplyBytes((long) config.of(ConfigKeys.PLAIN_KEPT_REPLY_MEBIBYTES) << 20);
    memory.reportTo(new MemoryReportFrames(peerMesh, memory::received)::broadcast);
    shards.setMemoryQuotas(memory.dataLimit());
    shards.setBudgets(memory.budgets());
    shards.setNetworkDelays(peerMesh::minRoundTripNanos);
    shards.setMaxCommandBytes(SettingsMapping.commandBytesMax(config));
    peerMesh.onEntryLimit(shards::peerMaxEntryBytes);
    hints.subscribe(
        new LeaderAnnouncementFrames(peerMesh, directory.nodeId(), hints::confirmed)
            ::leaderChanged);
    PeerMesh messageLinks = resources.push(peerMesh.secondary("pub/sub link"));
    clientServer.startPubSubForwarding(peerMesh, messageLinks, incarnation);
    peers.connect(peerMesh, messageLinks, membership, clientServer.sessionContext().router());
    return shards;
  }

  private void startForwarding(PeerMesh peerMesh, LocalShards shards) {
    Receiver receiver = clientServer.listenTo(shards);
    PeerMesh mesh = resources.push(peerMesh.secondary("forwarding link"));
    NodeForwarding forwarding =
        resources.push(new NodeForwarding(config, clientServer, views, hints, shards, incarnation));
    forwarding.start(directory.nodeId(), receiver, peerMesh, mesh);
    forwarding.startResolving(config, new SlotOperations(rpc.migration(), clock::nowMillis));
    state.setCoordinator(forwarding.coordinator());
    peers.follow(mesh);
  }

  private RaftHost openRaft(
      Membership membership,
      DirectoryHistory history,
      StateMachineFactory machineFactory,
      LocalShards shards)
      throws StartupException, IOException {
    HostPort listen = config.of(ConfigKeys.LISTEN_RAFT);
    RaftSettings raftSettings = SettingsMapping.raftSettings(config, membership);
    RaftLinks raftLinks =
        raftSettings.transport() == RaftSettings.Transport.LINKS
            ? peers.raftLinks(
                mesh(
                    ConfigKeys.LISTEN_RAFT,
                    descriptors.raft(),
                    membership,
                    history,
                    RaftHost.messageBytesMax(raftSettings),
                    0))
            : null;
    try {
      return resources.push(
          RaftHost.open(
              RaftHostOptions.of(
                      directory.nodeId(),
                      listen.host(),
                      listen.port(),
                      directory.raft(),
                      raftSettings,
                      raftLinks)
                  .withFirstLeaders(ReplicaRegistry.firstLeaders(membership))
                  .withSecret(secret)
                  .withConnections(descriptors.raft())
                  .withProgress(state.loadProgress())
                  .withKnownCommits(history)
                  .withRetainedFrom(archive.retainedFrom(shards))
                  .withQuarantineDamaged(ReplicaRebuilder.isEnabled(config, membership))
                  .withHeld(ReplicaRegistry.counted(directory))
                  .withLeaving(ReplicaRegistry.leaving(directory)),
              machineFactory,
              halt));
    } catch (IOException e) {
      if (rootOf(e) instanceof SocketException) {
        throw new StartupException(
            NodeExitCode.PORT_UNAVAILABLE,
            "cannot listen on "
                + listen
                + " ("
                + ConfigKeys.LISTEN_RAFT
                + "): "
                + rootOf(e).getMessage(),
            e);
      }
      throw e;
    }
  }

  private PeerMesh mesh(
      ConfigKey<HostPort> listen,
      ConnectionLimit limit,
      Membership membership,
      DirectoryHistory history,
      int frameBytesMax,
      int entryBytesMax)
      throws StartupException {
    return resources.onPort(
        listen,
        () ->
            PeerMesh.start(
                    membership::getClusterId,
                    directory.nodeId(),
                    incarnation,
                    config.of(listen).bindAddress(),
                    clientServer.loops(),
                    frameBytesMax,
                    entryBytesMax,
                    tls.peers(),
                    secret,
                    history,
                    limit)
                .withHosts(hosts)
                .withClock(clock));
  }

  /**
   * Waits until the node knows its cluster and, for a limited time, until its replicas have caught
   * up.
   */
  private void awaitReady(ClusterMember m) throws InterruptedException {
    long startNanos = System.nanoTime();
    while (!closing) {
      if (shutdown.awaitStopRequest(10)) {
        return;
      }
      boolean timedOut = System.nanoTime() - startNanos > CATCH_UP_TIMEOUT.toNanos();
      // The view is published after the metadata state, and clients are routed by the view.
      if (views.get().shards().isEmpty()) {
        continue;
      }
      if (timedOut || m.shardsHaveCaughtUp()) {
        return;
      }
    }
  }

  // Accessors for tests

  Node self() {
    return self;
  }

  /** Returns the node's persisted cluster membership, or null if it has none yet. */
  @Nullable Membership membership() {
    return directory.membership();
  }

  @Nullable NodeCoordinator coordinator() {
    return state.coordinator();
  }

  @Nullable ClusterMember member() {
    return state.member();
  }

  DigestResults checks() {
    return checks;
  }

  DivergenceDetector detector() {
    return detector;
  }

  PeerLinks peers() {
    return peers;
  }

  ClusterSecret secret() {
    return secret;
  }

  AdminServer adminServer() {
    return adminServer;
  }

  NodeTls tls() {
    return tls;
  }

  ClusterViews views() {
    return views;
  }

  boolean hasCurrentMetadata() {
    return clientServer.catchUp().isDone();
  }

  NodeRuntimeState state() {
    return state;
  }

  MaxmemoryLimit dataLimit() {
    return memory.dataLimit();
  }

  String notReadyReason() {
    return health.notReadyReason();
  }

  NodeHealth health() {
    return health;
  }

  int drain(boolean undrain) {
    return localNode.membership().drain(undrain);
  }

  // Stopping

  /** Requests shutdown and returns immediately. */
  public void requestStop(String reason) {
    shutdown.requestStop(reason);
  }

  /** Waits until shutdown is requested and returns the exit code. */
  public NodeExitCode awaitStop() throws InterruptedException {
    return shutdown.awaitStop();
  }

  /** Shuts the node down gracefully. Idempotent. */
  @Override
  public void close() {
    synchronized (resources) {
      if (closing) {
        return;
      }
      closing = true;
    }
    boolean hasStarted = state.phase() != NodePhase.NODE_PHASE_LOADING;
    state.markStopping();
    shutdown.markClosing();
    ClusterMember m = state.member();
    if (m != null) {
      m.shards().activity().record();
      awaitMasterHandover();
      if (plainPort != null) {
        plainPort.drain(Duration.ofMillis(config.of(ConfigKeys.STOP_DRAIN_MILLIS)));
      }
      int transferred = evacuation.evacuate(m);
      log.info(
          "transferred leaderships before stopping: node={} count={}", self.getName(), transferred);
      // A snapshot could fill a low disk before it replaces the log.
      if (hasStarted) {
        m.raft().snapshotBeforeStop(() -> shutdown.maySnapshot() && !disk.isLow());
      }
      clientServer.drain(Duration.ofMillis(config.of(ConfigKeys.STOP_DRAIN_MILLIS)));
    }
    resources.close();
    if (m != null) {
      log.info("node has stopped: node={}", self.getName());
    }
  }

  /** Keeps the plain port open until the Sentinels name another node, if they name this one. */
  private void awaitMasterHandover() {
    MasterMonitor monitor = masterMonitor;
    long deadline = System.nanoTime() + MASTER_HANDOVER_TIMEOUT.toNanos();
    while (monitor != null
        && monitor.awaitsSuccessor()
        && System.nanoTime() - deadline < 0
        && !Thread.currentThread().isInterrupted()) {
      LockSupport.parkNanos(MasterMonitor.PERIOD.dividedBy(4).toNanos());
    }
  }
}
