package io.flotilla.node.server;

import static io.flotilla.node.raft.RaftHost.rootOf;

import io.flotilla.node.acl.NodeUsers;
import io.flotilla.node.admin.AdminServer;
import io.flotilla.node.admin.AdminService;
import io.flotilla.node.backup.LocalBackupSnapshots;
import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.ConfigKey;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.HostPort;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.config.RaftTransport;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consistency.DivergenceDetector;
import io.flotilla.node.guards.DiskGuard;
import io.flotilla.node.guards.LiveHeap;
import io.flotilla.node.guards.MaxmemoryLimit;
import io.flotilla.node.guards.NodeMemory;
import io.flotilla.node.guards.ReplicaReadiness;
import io.flotilla.node.metadata.ClusterJoin;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.metadata.MetadataClient;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.MetadataLeaderTasks;
import io.flotilla.node.metadata.ShardMetadataSync;
import io.flotilla.node.metadata.UnusableDirectoryException;
import io.flotilla.node.metrics.GcPauseMonitor;
import io.flotilla.node.metrics.HttpEndpoint;
import io.flotilla.node.migration.SlotMovers;
import io.flotilla.node.peer.LeaderFrames;
import io.flotilla.node.peer.MemoryFrames;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.peer.ProgressFrames;
import io.flotilla.node.peer.ReadIndexFrames;
import io.flotilla.node.raft.Halt;
import io.flotilla.node.raft.LeaderBalancer;
import io.flotilla.node.raft.MachineFactory;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.raft.RaftHostOptions;
import io.flotilla.node.raft.RaftSettings;
import io.flotilla.node.raft.storage.UntrustedDataException;
import io.flotilla.node.raft.transport.RaftLinks;
import io.flotilla.node.replicas.DigestResults;
import io.flotilla.node.replicas.ReplicaRegistry;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.rpc.LocalNode;
import io.flotilla.node.server.PeerLinks.Dialer;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.ProposalSettings;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.node.shard.hooks.ShardSize;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.NodeTls;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.net.BindException;
import java.net.SocketException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Wires one node together: creates, starts and stops its components in order.
 *
 * <pre>
 *   settings ─ directory (lock, identity) ─ admin port ─ HTTP port ─ client port ─ cluster join
 *            ─ Raft host (preflight, replicas) ─ metadata ─ periodic tasks ─ ready
 * </pre>
 *
 * <p>Shutdown runs in reverse: the node transfers its leaderships, flushes client replies, then
 * closes everything.
 */
public final class RunningNode implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(RunningNode.class);

  static final String VERSION =
      Objects.requireNonNullElse(
          RunningNode.class.getPackage().getImplementationVersion(), "0.1.0-dev");

  /**
   * Interval of the shard and metadata tick, which costs a few volatile reads when nothing has
   * changed.
   */
  private static final Duration TICK = Duration.ofMillis(50);

  /** Interval between checks of the disk, the registration and the data directory. */
  private static final Duration HOUSEKEEPING_PERIOD = Duration.ofSeconds(1);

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

  private final NodeConfig config;
  private final Halt halt;
  private final ClusterViews views = new ClusterViews();
  private final LeaderHints hints = new LeaderHints();
  private final DigestResults checks = new DigestResults();
  private final long incarnation = new SecureRandom().nextLong() & Long.MAX_VALUE;
  private final long startedNanos = System.nanoTime();
  private final long startedMillis = System.currentTimeMillis();
  private final DataDirectory directory;
  private final Node self;
  private final GrpcNodeClient nodeClient;
  private final ClusterJoin clusterJoin;
  private final RunningLocalNode localNode;
  private final AdminService admin;
  private final SlotMovers movers;
  private final DivergenceDetector detector;
  private final ResourceStack resources;
  private final NodeShutdown shutdown;
  private final PeerLinks peers;
  private final NodeRegistration registration;
  private final NodeTls tls;
  private final ClusterSecret secret;
  private final NodeUsers users;
  private final DiskGuard disk;
  private final ReplicaReadiness readiness;
  private final LocalBackupSnapshots backupSnapshots = new LocalBackupSnapshots();
  private final NodeMemory memory;
  private final NodeMeters meters;
  private final ClientServer clientServer;
  private volatile NodePhase phase = NodePhase.NODE_PHASE_LOADING;
  private volatile @Nullable ClusterMember member;
  private volatile boolean draining;
  private volatile boolean closing;

  /** Starts a node and returns once it serves clients; throws if startup fails. */
  public static RunningNode start(NodeConfig config, Halt halt)
      throws StartupException, InterruptedException {
    return start(config, halt, Dialer.DIRECT);
  }

  /**
   * Same, but connects to peers at the addresses chosen by {@code dialer} instead of the advertised
   * ones.
   */
  static RunningNode start(NodeConfig config, Halt halt, Dialer dialer)
      throws StartupException, InterruptedException {
    RunningNode node = new RunningNode(config, halt, dialer);
    try {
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

  private RunningNode(NodeConfig config, Halt halt, Dialer dialer) throws StartupException {
    this.config = config;
    this.halt = halt;
    resources = new ResourceStack(config);
    readiness =
        new ReplicaReadiness(Duration.ofMillis(config.of(ConfigKeys.RAFT_ELECTION_MAX_MILLIS)));
    try {
      // These ports are bound only after the node joins a cluster; check them now to fail before
      // anything starts.
      resources.probe(ConfigKeys.LISTEN_RAFT);
      resources.probe(ConfigKeys.LISTEN_PEER);
      tls = new NodeTls(config);
      secret = ClusterSecret.of(config);
      String token = secret.exists() ? secret.tokens().getFirst() : null;
      directory =
          resources.push(
              DataDirectory.open(
                  config.of(ConfigKeys.NODE_DIRECTORY), config.of(ConfigKeys.NODE_NAME)));
      self = SettingsMapping.self(config, directory.nodeId());
      disk =
          new DiskGuard(
              directory.path(),
              config.of(ConfigKeys.DISK_REFUSE_WRITES_PERCENT),
              config.of(ConfigKeys.DISK_GIVE_UP_LEADERSHIP_PERCENT));
      NodeShutdown.rejectIfDiverged(directory);
      memory =
          new NodeMemory(
              directory.nodeId(),
              NodeMemory.Heap.ofProcess(),
              config.of(ConfigKeys.MEMORY_REFUSE_WRITES_PERCENT),
              SettingsMapping.replicaReserveBytes(config),
              views,
              this::sizeOf,
              this::leads,
              System::nanoTime);
      resources.push(new LiveHeap(memory::collected));
      ExecutorService calls = Executors.newVirtualThreadPerTaskExecutor();
      resources.<AutoCloseable>push(calls::shutdownNow);
      ScheduledExecutorService access =
          Executors.newSingleThreadScheduledExecutor(Thread.ofVirtual().factory());
      resources.<AutoCloseable>push(access::shutdownNow);
      every(access, HOUSEKEEPING_PERIOD, "reading certificates", tls::reloadIfChanged);
      users = new NodeUsers(self.getId(), directory.loadUsers(), directory::saveUsers, access);
      resources.push(backupSnapshots);
      nodeClient = resources.push(new GrpcNodeClient(token, calls, tls.admin()));
      clusterJoin =
          resources.push(
              new ClusterJoin(
                  directory,
                  self,
                  SettingsMapping.bootstrapConfig(config),
                  nodeClient,
                  this::isKnown));
      registration = new NodeRegistration(self);
      shutdown = new NodeShutdown(self, directory);
      peers = new PeerLinks(config, directory, views, shutdown, dialer, self, nodeClient);
      localNode = new RunningLocalNode(config, self, clusterJoin, this);

      detector =
          new DivergenceDetector(localNode, new DivergenceDetectorHost(this), nodeClient, calls);
      admin = new AdminService(localNode, nodeClient, calls, detector::counts);
      movers = new SlotMovers(admin.migrationRpc(), calls);
      AdminServer server =
          new AdminServer(
              config.of(ConfigKeys.LISTEN_ADMIN).bindAddress(),
              secret,
              localNode,
              admin,
              calls,
              tls.admin());
      resources.onPort(
          ConfigKeys.LISTEN_ADMIN,
          () -> {
            server.start();
            return server;
          });
      meters = resources.push(new NodeMeters(this));
      resources.onPort(
          ConfigKeys.LISTEN_HTTP,
          () ->
              new HttpEndpoint(
                  config.of(ConfigKeys.LISTEN_HTTP).bindAddress(),
                  meters::scrape,
                  this::notReadyReason,
                  tls.http()));
      clientServer =
          resources.onPort(
              ConfigKeys.LISTEN_CLIENT,
              () ->
                  ClientServer.open(
                      config, this, views, hints, admin.clusterAccess(), admin.migrationRpc()));
      meters.node();
      meters.clients(clientServer);
      resources.push(new GcPauseMonitor(clientServer.sessionContext().latency()));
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

  private @Nullable ShardReplica replicaOf(GroupId shard) {
    ClusterMember joined = member();
    return joined == null ? null : joined.shards().shard(shard);
  }

  private @Nullable ShardSize sizeOf(GroupId shard) {
    ShardReplica replica = replicaOf(shard);
    return replica == null ? null : replica.size();
  }

  private boolean leads(GroupId shard) {
    ShardReplica replica = replicaOf(shard);
    return replica != null && replica.isLeading();
  }

  /** Returns each shard's preferred leader in the latest view, if that replica has caught up. */
  private Map<GroupId, NodeId> preferredLeaders() {
    Map<GroupId, NodeId> preferred = new HashMap<>();
    ClusterMember joined = member;
    if (joined == null) {
      return preferred;
    }
    String moving = joined.step().getMoveReplica().getShard();
    for (ClusterView.Shard shard : views.get().shards()) {
      NodeId node = shard.preferredLeader();
      if (node != null
          && !shard.id().hex().equals(moving)
          && joined.shards().progress().hasCaughtUp(node, shard.group())) {
        preferred.put(shard.group(), node);
      }
    }
    return preferred;
  }

  private static StartupException toStartupException(IOException e) {
    NodeExitCode code =
        switch (e) {
          case UnusableDirectoryException u -> NodeExitCode.DIRECTORY_UNUSABLE;
          case UntrustedDataException u -> NodeExitCode.UNTRUSTED_DATA;
          default ->
              rootOf(e) instanceof BindException
                  ? NodeExitCode.PORT_UNAVAILABLE
                  : NodeExitCode.HALTED;
        };
    return new StartupException(code, String.valueOf(e.getMessage()), e);
  }

  /** Returns the node's persisted cluster membership, or null if it has none yet. */
  @Nullable Membership membership() {
    return directory.membership();
  }

  private boolean isKnown(String nodeId) {
    return nodeId.matches("[0-9a-f]{40}") && views.get().node(new NodeId(nodeId)) != null;
  }

  // Joining

  private void join() throws StartupException, IOException, InterruptedException {
    Membership membership = clusterJoin.run();
    if (!membership.hasPlan()) {
      users.markJoining();
    }
    if (membership.getRecovering()) {
      throw new UnusableDirectoryException(
          directory.path(),
          "a recovery was started but not completed: run \"flotilla unsafe-recover\" again");
    }
    GroupId metadataId = ReplicaRegistry.groupId(membership.getMetadataGroupId());
    secret.onFeatureLevel(membership.getFeatureLevel());
    views.subscribe(view -> secret.onFeatureLevel(view.featureLevel()));
    LocalShards shards = openShards(membership);
    peers.awaitPeers(membership);
    StateMachineFactory machineFactory =
        new StateMachineFactory(
            config, directory, views, hints, checks, clientServer.table(), metadataId, shards);
    RaftHost raft = openRaft(membership, machineFactory);
    ReplicaRegistry groups = new ReplicaRegistry(directory, raft);
    groups.open(
        membership, plan -> clusterJoin.awaitReplicasOfOthers(plan, FIRST_REPLICAS_TIMEOUT));
    clusterJoin.markReplicasCreated();
    MetadataGroup metadata = machineFactory.metadata();
    ScheduledExecutorService scheduler =
        Executors.newSingleThreadScheduledExecutor(task ->
            Thread.ofPlatform().daemon().name("flotilla-chores-" + self.getName()).unstarted(task));
    resources.<AutoCloseable>push(scheduler::shutdownNow);
    MetadataClient client =
        new MetadataClient(metadata, hints, peers::adminOf, nodeClient, scheduler);
    ClusterMember newMember = new ClusterMember(membership, raft, groups, shards, metadata, client);
    views.subscribe(
        view -> users.follow(metadata.state(), clientServer.sessionContext().clients()));
    users.follow(metadata.state(), clientServer.sessionContext().clients());
    member = newMember;
    meters.groups(newMember);
    views.subscribe(view -> meters.shards(newMember, view));
    meters.shards(newMember, views.get());
    resources.push(
        new LeaderBalancer(raft, SettingsMapping.raftSettings(config), this::preferredLeaders));
    shards.start();
    startPeriodicTasks(newMember, scheduler);
    ClusterContext cluster = new ClusterContext(metadataId, metadata::state, hints, client);
    admin.joined(cluster);
    if (config.of(ConfigKeys.RAFT_TRANSPORT) == RaftTransport.LINKS) {
      resources.push(
          new PlacementTasks(admin, new RunningGroups(newMember, self, localNode, peers::isAlive)));
    }
    views.subscribe(view -> movers.wake(shards));
    detector.joined(
        cluster, Duration.ofMinutes(config.of(ConfigKeys.CHECK_EVERY_MINUTES)), scheduler);
    every(scheduler, TICK, "checking the memory", memory::tick);
    awaitReady(newMember);
    phase = draining ? NodePhase.NODE_PHASE_DRAINED : NodePhase.NODE_PHASE_SERVING;
    log.info(
        "node {} ({}) serves clients on {}, startup took {} ms",
        self.getName(),
        self.getId(),
        config.of(ConfigKeys.LISTEN_CLIENT),
        System.currentTimeMillis() - startedMillis);
  }

  /** Creates the shards, without replicas yet, and the links they use to query their peers. */
  private LocalShards openShards(Membership membership) throws StartupException {
    ProposalSettings proposals = SettingsMapping.proposalSettings(config, membership);
    PeerMesh peerMesh =
        mesh(
            ConfigKeys.LISTEN_PEER,
            membership,
            PeerMesh.FRAME_BYTES_MAX,
            proposals.entryBytesMax());
    ReadIndexFrames frames = new ReadIndexFrames(peerMesh);
    LocalShards shards =
        resources.push(
            new LocalShards(
                directory.nodeId(),
                incarnation,
                clientServer.loops().home(),
                frames,
                proposals,
                Clocks.SYSTEM));
    frames.serve(shards);
    ProgressFrames.serve(peerMesh, shards.progress(), peer -> views.get().runsFirstLevel(peer));
    clientServer.listenTo(shards);
    memory.reportTo(new MemoryFrames(peerMesh, memory::received)::broadcast);
    shards.setMemoryQuotas(memory.dataLimit());
    shards.setBudgets(memory.budgets());
    shards.setMaxCommandBytes(SettingsMapping.commandBytesMax(config));
    peerMesh.onEntryLimit(shards::peerMaxEntryBytes);
    hints.subscribe(
        new LeaderFrames(peerMesh, directory.nodeId(), hints::confirmed)::leaderChanged);
    PeerMesh messageLinks = resources.push(peerMesh.secondary("pub/sub link"));
    clientServer.startPubSubForwarding(peerMesh, messageLinks, incarnation);
    peers.connect(peerMesh, messageLinks, membership);
    return shards;
  }

  private RaftHost openRaft(Membership membership, MachineFactory machineFactory)
      throws StartupException, IOException {
    HostPort listen = config.of(ConfigKeys.LISTEN_RAFT);
    RaftSettings raftSettings = SettingsMapping.raftSettings(config, membership);
    RaftLinks raftLinks =
        raftSettings.transport() == RaftSettings.Transport.LINKS
            ? peers.raftLinks(
                mesh(ConfigKeys.LISTEN_RAFT, membership, RaftHost.messageBytesMax(raftSettings), 0))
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

  private void startPeriodicTasks(ClusterMember newMember, ScheduledExecutorService scheduler) {
    MetadataGroup metadata = newMember.metadata();
    Membership membership = newMember.membership();
    MetadataLeaderTasks leaderTasks =
        new MetadataLeaderTasks(
            metadata, hints, peers::isAlive, membership.hasPlan() ? membership.getPlan() : null);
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
          metadataSync.tick(newMember.shards().shards(), System.nanoTime());
          movers.wake(newMember.shards());
        });
    every(
        scheduler,
        MetadataLeaderTasks.PERIOD,
        "running metadata leader tasks",
        () -> leaderTasks.tick(System.nanoTime()));
    every(scheduler, HOUSEKEEPING_PERIOD, "housekeeping", () -> runHousekeeping(newMember));
    every(scheduler, HOUSEKEEPING_PERIOD, "counting commands", clientServer.sessionContext()::tick);
  }

  private PeerMesh mesh(
      ConfigKey<HostPort> listen, Membership membership, int frameBytesMax, int entryBytesMax)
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
                secret));
  }

  private static void every(
      ScheduledExecutorService executor, Duration period, String description, Callable<?> task) {
    ScheduledFuture<?> unused =
        executor.scheduleWithFixedDelay(
            () -> {
              try {
                Object ignored = task.call();
              } catch (Exception e) {
                log.error("periodic task failed, will run again: {}", description, e);
              }
            },
            0,
            period.toMillis(),
            TimeUnit.MILLISECONDS);
  }

  private static void every(
      ScheduledExecutorService executor, Duration period, String description, Runnable task) {
    every(executor, period, description, Executors.callable(task));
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
      if (m.metadata().state().getClusterId().isEmpty()) {
        continue;
      }
      if (timedOut || m.shardsHaveCaughtUp()) {
        return;
      }
    }
  }

  private @Nullable Object runHousekeeping(ClusterMember m) throws IOException {
    String unused =
        readiness.update(
            m.replicaStatuses(views.get()),
            System.nanoTime()); // records when a replica stopped being ready
    m.groups().markCounted();
    MetadataState state = m.metadata().state();
    peers.persistAddresses(state);
    directory.saveFeatureLevel(state.getFeatureLevel());
    if (!state.getClusterId().isEmpty()) {
      registration.register(m.client(), state, draining || disk.isCritical());
      if (state.getRetiredNodesList().contains(self.getId())) {
        shutdown.retire();
      }
    }
    peers.probePeers(m.metadata().log().leader() == null || m.isLeaving());
    disk.poll();
    users.follow(state, clientServer.sessionContext().clients());
    backupSnapshots.releaseIdle();
    if (draining || disk.isCritical()) {
      m.transferLeaderships(peers::isAlive);
    }
    return null;
  }

  int drain(boolean undrain) {
    ClusterMember m = member;
    draining = !undrain;
    if (phase == NodePhase.NODE_PHASE_SERVING || phase == NodePhase.NODE_PHASE_DRAINED) {
      phase = undrain ? NodePhase.NODE_PHASE_SERVING : NodePhase.NODE_PHASE_DRAINED;
    }
    log.info(
        "node {} {}",
        self.getName(),
        undrain ? "accepts leaderships again" : "is transferring its leaderships");
    return undrain || m == null ? 0 : m.transferLeaderships(peers::isAlive);
  }

  // Accessors

  NodeConfig config() {
    return config;
  }

  DataDirectory directory() {
    return directory;
  }

  Node self() {
    return self;
  }

  @Nullable ClusterMember member() {
    return member;
  }

  NodePhase phase() {
    return phase;
  }

  DigestResults checks() {
    return checks;
  }

  DivergenceDetector detector() {
    return detector;
  }

  SlotMovers movers() {
    return movers;
  }

  LocalBackupSnapshots backupSnapshots() {
    return backupSnapshots;
  }

  PeerLinks peers() {
    return peers;
  }

  NodeShutdown shutdown() {
    return shutdown;
  }

  NodeUsers users() {
    return users;
  }

  ClusterSecret secret() {
    return secret;
  }

  NodeTls tls() {
    return tls;
  }

  DiskGuard disk() {
    return disk;
  }

  NodeMemory memory() {
    return memory;
  }

  MaxmemoryLimit dataLimit() {
    return memory.dataLimit();
  }

  /** Whether commands that may add data are rejected. */
  boolean isShortOfMemory() {
    return memory.isFull();
  }

  ClusterViews views() {
    return views;
  }

  LeaderHints hints() {
    return hints;
  }

  ClientServer clientServer() {
    return clientServer;
  }

  long startedMillis() {
    return startedMillis;
  }

  long uptimeSeconds() {
    return TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startedNanos);
  }

  int clientConnections() {
    return clientServer.connections();
  }

  List<LocalNode.ClusterSetting> clusterSettings() {
    return clientServer.clusterSettings();
  }

  /**
   * Returns the reason why the node is not ready, or an empty string if it is ready.
   *
   * <p>A drained node still replies, with redirects, but reports itself as not ready so that
   * clients are routed elsewhere before they connect.
   */
  String notReadyReason() {
    ClusterMember m = member;
    return switch (phase) {
      case NODE_PHASE_SERVING ->
          m == null ? "" : readiness.update(m.replicaStatuses(views.get()), System.nanoTime());
      case NODE_PHASE_DRAINED -> "is drained: it has transferred its leaderships";
      case NODE_PHASE_STOPPING -> "stops";
      default -> directory.membership() == null ? clusterJoin.state() : "is loading its data";
    };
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
    phase = NodePhase.NODE_PHASE_STOPPING;
    shutdown.markClosing();
    ClusterMember m = member;
    if (m != null) {
      int transferred = m.transferLeaderships(peers::isAlive);
      log.info("node {}: transferred {} leaderships", self.getName(), transferred);
      clientServer.drain(Duration.ofMillis(config.of(ConfigKeys.STOP_DRAIN_MILLIS)));
    }
    resources.close();
    if (m != null) {
      log.info("node {} has stopped", self.getName());
    }
  }
}
