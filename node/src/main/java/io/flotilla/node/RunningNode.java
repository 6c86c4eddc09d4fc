package io.flotilla.node;

import static io.flotilla.node.raft.RaftHost.rootOf;

import io.flotilla.node.PeerLinks.Dial;
import io.flotilla.node.acl.NodeUsers;
import io.flotilla.node.admin.AdminServer;
import io.flotilla.node.admin.AdminService;
import io.flotilla.node.admin.ClusterContext;
import io.flotilla.node.admin.DivergenceDetector;
import io.flotilla.node.admin.GrpcLinks;
import io.flotilla.node.admin.LocalNode;
import io.flotilla.node.backup.LocalCuts;
import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.HostPort;
import io.flotilla.node.config.Key;
import io.flotilla.node.config.Keys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.config.RaftTransport;
import io.flotilla.node.guards.DataLimit;
import io.flotilla.node.guards.DiskGuard;
import io.flotilla.node.guards.LiveHeap;
import io.flotilla.node.guards.NodeMemory;
import io.flotilla.node.guards.ReplicaWatch;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.Joining;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.metadata.MetadataClient;
import io.flotilla.node.metadata.MetadataDriver;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.ShardFeeder;
import io.flotilla.node.metadata.UnusableDirectoryException;
import io.flotilla.node.metrics.CollectorPauses;
import io.flotilla.node.metrics.HttpEndpoint;
import io.flotilla.node.migration.SlotMovers;
import io.flotilla.node.peer.ConfirmationFrames;
import io.flotilla.node.peer.LeaderFrames;
import io.flotilla.node.peer.MemoryFrames;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.peer.ProgressFrames;
import io.flotilla.node.proposal.Clocks;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.LocalShards;
import io.flotilla.node.proposal.ProposalSettings;
import io.flotilla.node.proposal.ShardReplica;
import io.flotilla.node.proposal.ShardSize;
import io.flotilla.node.raft.Halt;
import io.flotilla.node.raft.LeaderBalancer;
import io.flotilla.node.raft.MachineFactory;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.raft.RaftHostOptions;
import io.flotilla.node.raft.RaftLinks;
import io.flotilla.node.raft.RaftSettings;
import io.flotilla.node.raft.UntrustedDataException;
import io.flotilla.node.replicas.DigestResults;
import io.flotilla.node.replicas.Groups;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.NodeTls;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.metadata.NodeId;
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
 * One node, wired: what is made, started and stopped, and in which order.
 *
 * <pre>
 *   settings ─ directory (lock, identity) ─ admin port ─ HTTP port ─ client port ─ joining
 *            ─ Raft host (preflight, replicas) ─ metadata ─ chores ─ ready
 * </pre>
 *
 * <p>Stopping goes the other way: leaderships are handed over, clients' replies leave, then
 * everything closes.
 */
final class RunningNode implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(RunningNode.class);

  static final String VERSION =
      Objects.requireNonNullElse(
          RunningNode.class.getPackage().getImplementationVersion(), "0.1.0-dev");

  /**
   * How often the node looks after its shards and the metadata: a few volatile reads where nothing
   * has changed.
   */
  private static final Duration TICK = Duration.ofMillis(50);

  /** How often it looks at its disk, its registration and its directory. */
  private static final Duration CHORES = Duration.ofSeconds(1);

  /**
   * How long a replica may be behind after a start before its slots answer by its state all the
   * same; that it is behind stays in the way of being ready.
   */
  private static final Duration CATCH_UP = Duration.ofSeconds(10);

  /**
   * How long a node that makes its first replicas waits for its fellows to make theirs: a busy
   * machine's difference between processes that were started together.
   */
  private static final Duration FIRST_REPLICAS = Duration.ofSeconds(5);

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
  private final GrpcLinks links;
  private final Joining joining;
  private final RunningLocalNode served;
  private final AdminService admin;
  private final SlotMovers movers;
  private final DivergenceDetector detector;
  private final OpenParts parts;
  private final NodeEnding ending;
  private final PeerLinks peers;
  private final Registration registration;
  private final NodeTls tls;
  private final ClusterSecret secret;
  private final NodeUsers users;
  private final DiskGuard disk;
  private final ReplicaWatch watch;
  private final LocalCuts cuts = new LocalCuts();
  private final NodeMemory memory;
  private final NodeMeters meters;
  private final ClientServer door;
  private volatile NodePhase phase = NodePhase.NODE_PHASE_LOADING;
  private volatile @Nullable ClusterMember member;
  private volatile boolean draining;
  private volatile boolean closing;

  /** Starts a node; returns when it serves clients, throws if it cannot. */
  static RunningNode start(NodeConfig config, Halt halt)
      throws StartException, InterruptedException {
    return start(config, halt, Dial.DIRECT);
  }

  /** The same, with peers reached elsewhere than they say. */
  static RunningNode start(NodeConfig config, Halt halt, Dial dial)
      throws StartException, InterruptedException {
    RunningNode node = new RunningNode(config, halt, dial);
    try {
      node.join();
      return node;
    } catch (IOException e) {
      node.closeWhole();
      throw failed(e);
    } catch (StartException | InterruptedException | RuntimeException e) {
      node.closeWhole();
      throw e;
    }
  }

  /** Closes what a start has opened, even where an interrupt ended the start. */
  private void closeWhole() {
    boolean interrupted = Thread.interrupted();
    try {
      close();
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private RunningNode(NodeConfig config, Halt halt, Dial dial) throws StartException {
    this.config = config;
    this.halt = halt;
    parts = new OpenParts(config);
    watch = new ReplicaWatch(Duration.ofMillis(config.of(Keys.RAFT_ELECTION_MAX_MILLIS)));
    try {
      // Bound later, when the node belongs to a cluster; told now, before anything is begun.
      parts.probe(Keys.LISTEN_RAFT);
      parts.probe(Keys.LISTEN_PEER);
      tls = new NodeTls(config);
      secret = ClusterSecret.of(config);
      String token = secret.exists() ? secret.tokens().getFirst() : null;
      directory =
          parts.keep(DataDirectory.open(config.of(Keys.NODE_DIRECTORY), config.of(Keys.NODE_NAME)));
      self = SettingsMapping.self(config, directory.nodeId());
      disk =
          new DiskGuard(
              directory.path(),
              config.of(Keys.DISK_REFUSE_WRITES_PERCENT),
              config.of(Keys.DISK_GIVE_UP_LEADERSHIP_PERCENT));
      NodeEnding.refuseDistrusted(directory);
      memory =
          new NodeMemory(
              directory.nodeId(),
              NodeMemory.Heap.ofProcess(),
              config.of(Keys.MEMORY_REFUSE_WRITES_PERCENT),
              SettingsMapping.replicaReserveBytes(config),
              views,
              this::sizeOf,
              this::leads,
              System::nanoTime);
      parts.keep(new LiveHeap(memory::collected));
      ExecutorService calls = Executors.newVirtualThreadPerTaskExecutor();
      parts.<AutoCloseable>keep(calls::shutdownNow);
      ScheduledExecutorService access =
          Executors.newSingleThreadScheduledExecutor(Thread.ofVirtual().factory());
      parts.<AutoCloseable>keep(access::shutdownNow);
      every(access, CHORES, "reading certificates", tls::look);
      users = new NodeUsers(self.getId(), directory.keptUsers(), directory::keepUsers, access);
      parts.keep(cuts);
      links = parts.keep(new GrpcLinks(token, calls, tls.admin()));
      joining =
          parts.keep(
              new Joining(directory, self, SettingsMapping.wish(config), links, this::isKnown));
      registration = new Registration(self);
      ending = new NodeEnding(self, directory);
      peers = new PeerLinks(config, directory, views, ending, dial, self, links);
      served = new RunningLocalNode(config, self, joining, this);

      detector = new DivergenceDetector(served, new DetectorSite(this), links, calls);
      admin = new AdminService(served, links, calls, detector::counts);
      movers = new SlotMovers(admin.moveLinks(), calls);
      AdminServer server =
          new AdminServer(
              config.of(Keys.LISTEN_ADMIN).bindAddress(),
              secret,
              served,
              admin,
              calls,
              tls.admin());
      parts.onPort(
          Keys.LISTEN_ADMIN,
          () -> {
            server.start();
            return server;
          });
      meters = parts.keep(new NodeMeters(this));
      parts.onPort(
          Keys.LISTEN_HTTP,
          () ->
              new HttpEndpoint(
                  config.of(Keys.LISTEN_HTTP).bindAddress(),
                  meters::scrape,
                  this::missing,
                  tls.http()));
      door =
          parts.onPort(
              Keys.LISTEN_CLIENT,
              () ->
                  ClientServer.open(config, this, views, hints, admin.reach(), admin.moveLinks()));
      meters.node();
      meters.clients(door);
      parts.keep(new CollectorPauses(door.front().latency()));
    } catch (IOException e) {
      parts.close();
      throw failed(e);
    } catch (ConfigException e) {
      parts.close();
      throw new StartException(ExitCode.CONFIG, String.valueOf(e.getMessage()), e);
    } catch (StartException | RuntimeException e) {
      parts.close();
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

  /** Who should lead each shard, as the newest view has it, once its replica has caught up. */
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

  private static StartException failed(IOException e) {
    ExitCode code =
        switch (e) {
          case UnusableDirectoryException u -> ExitCode.DIRECTORY_UNUSABLE;
          case UntrustedDataException u -> ExitCode.UNTRUSTED_DATA;
          default ->
              rootOf(e) instanceof BindException ? ExitCode.PORT_UNAVAILABLE : ExitCode.HALTED;
        };
    return new StartException(code, String.valueOf(e.getMessage()), e);
  }

  /** The cluster that the node belongs to, as it has noted; null before there is one. */
  @Nullable Membership membership() {
    return directory.membership();
  }

  private boolean isKnown(String nodeId) {
    return nodeId.matches("[0-9a-f]{40}") && views.get().node(new NodeId(nodeId)) != null;
  }

  // Joining

  private void join() throws StartException, IOException, InterruptedException {
    Membership membership = joining.run();
    if (!membership.hasPlan()) {
      users.joinsLate();
    }
    if (membership.getRecovering()) {
      throw new UnusableDirectoryException(
          directory.path(),
          "a recovery was begun in it and not ended: give \"flotilla unsafe-recover\" again");
    }
    GroupId metadataId = Groups.groupId(membership.getMetadataGroupId());
    secret.reached(membership.getFeatureLevel());
    views.subscribe(view -> secret.reached(view.featureLevel()));
    LocalShards shards = openShards(membership);
    peers.meetOthers(membership);
    ReplicaMachines machines =
        new ReplicaMachines(
            config, directory, views, hints, checks, door.table(), metadataId, shards);
    RaftHost raft = openRaft(membership, machines);
    Groups groups = new Groups(directory, raft);
    groups.open(membership, plan -> joining.awaitReplicasOfOthers(plan, FIRST_REPLICAS));
    joining.replicasMade();
    MetadataGroup metadata = machines.metadata();
    ScheduledExecutorService chores =
        Executors.newSingleThreadScheduledExecutor(task ->
            Thread.ofPlatform().daemon().name("flotilla-chores-" + self.getName()).unstarted(task));
    parts.<AutoCloseable>keep(chores::shutdownNow);
    MetadataClient client = new MetadataClient(metadata, hints, peers::adminOf, links, chores);
    ClusterMember made = new ClusterMember(membership, raft, groups, shards, metadata, client);
    views.subscribe(view -> users.follow(metadata.state(), door.front().clients()));
    users.follow(metadata.state(), door.front().clients());
    member = made;
    meters.groups(made);
    views.subscribe(view -> meters.shards(made, view));
    meters.shards(made, views.get());
    parts.keep(
        new LeaderBalancer(raft, SettingsMapping.raftSettings(config), this::preferredLeaders));
    shards.start();
    beginChores(made, chores);
    ClusterContext cluster = new ClusterContext(metadataId, metadata::state, hints, client);
    admin.joined(cluster);
    if (config.of(Keys.RAFT_TRANSPORT) == RaftTransport.LINKS) {
      parts.keep(new PlacementChores(admin, new RunningGroups(made, self, served, peers::isAlive)));
    }
    views.subscribe(view -> movers.wake(shards));
    detector.joined(cluster, Duration.ofMinutes(config.of(Keys.CHECK_EVERY_MINUTES)), chores);
    every(chores, TICK, "checking the memory", memory::tick);
    awaitReady(made);
    phase = draining ? NodePhase.NODE_PHASE_DRAINED : NodePhase.NODE_PHASE_SERVING;
    log.info(
        "node {} ({}) serves clients on {}, {} ms after its start",
        self.getName(),
        self.getId(),
        config.of(Keys.LISTEN_CLIENT),
        System.currentTimeMillis() - startedMillis);
  }

  /** The shards, without replicas yet, and the links on which they ask their peers. */
  private LocalShards openShards(Membership membership) throws StartException {
    ProposalSettings proposals = SettingsMapping.proposalSettings(config, membership);
    PeerMesh met =
        mesh(Keys.LISTEN_PEER, membership, PeerMesh.FRAME_BYTES_MAX, proposals.entryBytesMax());
    ConfirmationFrames frames = new ConfirmationFrames(met);
    LocalShards shards =
        parts.keep(
            new LocalShards(
                directory.nodeId(),
                incarnation,
                door.loops().home(),
                frames,
                proposals,
                Clocks.SYSTEM));
    frames.serve(shards);
    ProgressFrames.serve(met, shards.progress(), peer -> views.get().runsFirstLevel(peer));
    door.listenTo(shards);
    memory.reportTo(new MemoryFrames(met, memory::received)::broadcast);
    shards.divideMemory(memory.dataLimit());
    shards.limitBy(memory.budgets());
    shards.takeCommandsUpTo(SettingsMapping.commandBytesMax(config));
    met.onLongestEntry(shards::longestEntryOfPeers);
    hints.subscribe(new LeaderFrames(met, directory.nodeId(), hints::confirmed)::leaderChanged);
    PeerMesh messageLinks = parts.keep(met.beside("link for messages"));
    door.exchangeMessages(met, messageLinks, incarnation);
    peers.connect(met, messageLinks, membership);
    return shards;
  }

  private RaftHost openRaft(Membership membership, MachineFactory machines)
      throws StartException, IOException {
    HostPort listen = config.of(Keys.LISTEN_RAFT);
    RaftSettings raftSettings = SettingsMapping.raftSettings(config, membership);
    RaftLinks raftLinks =
        raftSettings.transport() == RaftSettings.Transport.LINKS
            ? peers.raftLinks(
                mesh(Keys.LISTEN_RAFT, membership, RaftHost.messageBytesMax(raftSettings), 0))
            : null;
    try {
      return parts.keep(
          RaftHost.open(
              RaftHostOptions.of(
                      directory.nodeId(),
                      listen.host(),
                      listen.port(),
                      directory.raft(),
                      raftSettings,
                      raftLinks)
                  .withFirstLeaders(Groups.firstLeaders(membership))
                  .withSecret(secret)
                  .withLeaving(Groups.leaving(directory)),
              machines,
              halt));
    } catch (IOException e) {
      if (rootOf(e) instanceof SocketException) {
        throw new StartException(
            ExitCode.PORT_UNAVAILABLE,
            "cannot listen on " + listen + " (" + Keys.LISTEN_RAFT + "): " + rootOf(e).getMessage(),
            e);
      }
      throw e;
    }
  }

  private void beginChores(ClusterMember made, ScheduledExecutorService chores) {
    MetadataGroup metadata = made.metadata();
    Membership membership = made.membership();
    MetadataDriver driver =
        new MetadataDriver(
            metadata, hints, peers::isAlive, membership.hasPlan() ? membership.getPlan() : null);
    ShardFeeder feeder = new ShardFeeder(metadata);
    every(
        chores,
        TICK,
        "feeding shards",
        () -> {
          if (metadata.state().getClusterId().isEmpty()) {
            driver.tick(System.nanoTime()); // Everybody waits for the cluster to be formed.
          }
          feeder.tick(made.shards().shards(), System.nanoTime());
          movers.wake(made.shards());
        });
    every(
        chores,
        MetadataDriver.PERIOD,
        "driving the metadata",
        () -> driver.tick(System.nanoTime()));
    every(chores, CHORES, "chores", () -> chores(made));
    every(chores, CHORES, "counting commands", door.front()::tick);
  }

  private PeerMesh mesh(
      Key<HostPort> listen, Membership membership, int frameBytesMax, int entryBytesMax)
      throws StartException {
    return parts.onPort(
        listen,
        () ->
            PeerMesh.start(
                membership::getClusterId,
                directory.nodeId(),
                incarnation,
                config.of(listen).bindAddress(),
                door.loops(),
                frameBytesMax,
                entryBytesMax,
                tls.peers(),
                secret));
  }

  private static void every(
      ScheduledExecutorService executor, Duration period, String what, Callable<?> task) {
    ScheduledFuture<?> unused =
        executor.scheduleWithFixedDelay(
            () -> {
              try {
                Object ignored = task.call();
              } catch (Exception e) {
                log.error("{} failed, and goes on", what, e);
              }
            },
            0,
            period.toMillis(),
            TimeUnit.MILLISECONDS);
  }

  private static void every(
      ScheduledExecutorService executor, Duration period, String what, Runnable task) {
    every(executor, period, what, Executors.callable(task));
  }

  /** Waits until the node knows its cluster and, for a while, until its replicas have caught up. */
  private void awaitReady(ClusterMember m) throws InterruptedException {
    long began = System.nanoTime();
    while (!closing) {
      if (ending.comesWithin(10)) {
        return;
      }
      boolean late = System.nanoTime() - began > CATCH_UP.toNanos();
      if (m.metadata().state().getClusterId().isEmpty()) {
        continue;
      }
      if (late || m.shardsHaveCaughtUp()) {
        return;
      }
    }
  }

  private @Nullable Object chores(ClusterMember m) throws IOException {
    String unused = watch.look(m.sights(views.get()), System.nanoTime()); // it must know since when
    m.groups().markCounted();
    MetadataState state = m.metadata().state();
    peers.remember(state);
    directory.reached(state.getFeatureLevel());
    if (!state.getClusterId().isEmpty()) {
      registration.register(m.client(), state, draining || disk.isCritical());
      if (state.getRetiredNodesList().contains(self.getId())) {
        ending.retire();
      }
    }
    peers.inquire(m.metadata().log().leader() == null || m.isLeaving());
    disk.look();
    users.follow(state, door.front().clients());
    cuts.tidy();
    if (draining || disk.isCritical()) {
      m.handOver(peers::isAlive);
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
        undrain ? "takes leaderships again" : "gives its leaderships away");
    return undrain || m == null ? 0 : m.handOver(peers::isAlive);
  }

  // What others ask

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

  LocalCuts cuts() {
    return cuts;
  }

  PeerLinks peers() {
    return peers;
  }

  NodeEnding ending() {
    return ending;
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

  DataLimit dataLimit() {
    return memory.dataLimit();
  }

  /** Whether what may add data is refused. */
  boolean isShortOfMemory() {
    return memory.isFull();
  }

  ClusterViews views() {
    return views;
  }

  LeaderHints hints() {
    return hints;
  }

  ClientServer door() {
    return door;
  }

  long startedMillis() {
    return startedMillis;
  }

  long uptimeSeconds() {
    return TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startedNanos);
  }

  int clientConnections() {
    return door.connections();
  }

  List<LocalNode.ClusterSetting> clusterSettings() {
    return door.clusterSettings();
  }

  /**
   * What is missing until clients are served as they should be; empty if nothing is.
   *
   * <p>A drained node answers, by sending its clients elsewhere: who asks where to send them is
   * told so before they come.
   */
  String missing() {
    ClusterMember m = member;
    return switch (phase) {
      case NODE_PHASE_SERVING ->
          m == null ? "" : watch.look(m.sights(views.get()), System.nanoTime());
      case NODE_PHASE_DRAINED -> "is drained: it has given its leaderships away";
      case NODE_PHASE_STOPPING -> "stops";
      default -> directory.membership() == null ? joining.state() : "loads its data";
    };
  }

  // Stopping

  /** Asks the node to stop; returns at once. */
  void requestStop(String why) {
    ending.requestStop(why);
  }

  /** Waits until somebody asks the node to stop; what its process should say at its end. */
  ExitCode awaitStop() throws InterruptedException {
    return ending.awaitStop();
  }

  /** Stops the node in good order; idempotent. */
  @Override
  public void close() {
    synchronized (parts) {
      if (closing) {
        return;
      }
      closing = true;
    }
    phase = NodePhase.NODE_PHASE_STOPPING;
    ending.begun();
    ClusterMember m = member;
    if (m != null) {
      int given = m.handOver(peers::isAlive);
      log.info("node {}: {} leaderships handed over", self.getName(), given);
      door.drain(Duration.ofMillis(config.of(Keys.STOP_DRAIN_MILLIS)));
    }
    parts.close();
    if (m != null) {
      log.info("node {} has stopped", self.getName());
    }
  }
}
