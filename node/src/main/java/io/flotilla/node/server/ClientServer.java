package io.flotilla.node.server;

import io.flotilla.node.acl.AclEnforcer;
import io.flotilla.node.acl.ClusterUsers;
import io.flotilla.node.acl.LocalAclUsers;
import io.flotilla.node.acl.UsersCatchUp;
import io.flotilla.node.blocking.BlockingCommands;
import io.flotilla.node.clusterwide.MonitorCommand;
import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.clusterwide.SharedValues;
import io.flotilla.node.commands.ClientList;
import io.flotilla.node.commands.ClientPort;
import io.flotilla.node.commands.ConfigParameters;
import io.flotilla.node.commands.NodeCommands;
import io.flotilla.node.commands.NodeInfo;
import io.flotilla.node.commands.SlotMoveCommands;
import io.flotilla.node.commands.UnsupportedCommands;
import io.flotilla.node.config.CertificateUser;
import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.ConfigKey;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.HostPort;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.descriptors.DescriptorPlan;
import io.flotilla.node.descriptors.Descriptors;
import io.flotilla.node.forwarding.Admission;
import io.flotilla.node.forwarding.Receiver;
import io.flotilla.node.forwarding.RunMemory;
import io.flotilla.node.forwarding.TrackingRelay;
import io.flotilla.node.guards.DiskAdmission;
import io.flotilla.node.guards.FaultReport;
import io.flotilla.node.guards.NodeMemory;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.metadata.MetadataCatchUp;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.peer.PeerCalls;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.peer.ProbeConnections;
import io.flotilla.node.pubsub.MessageReceiver;
import io.flotilla.node.pubsub.MessageSender;
import io.flotilla.node.pubsub.PlainPubSub;
import io.flotilla.node.pubsub.PlainRelay;
import io.flotilla.node.pubsub.PubSubBroker;
import io.flotilla.node.pubsub.PubSubCommands;
import io.flotilla.node.pubsub.ShardMessages;
import io.flotilla.node.resp.EventLoops;
import io.flotilla.node.resp.RequestLimits;
import io.flotilla.node.resp.RequestMemoryLimit;
import io.flotilla.node.resp.RespServer;
import io.flotilla.node.resp.SocketSettings;
import io.flotilla.node.routing.Router;
import io.flotilla.node.rpc.ClusterClients;
import io.flotilla.node.scripts.ScriptCommands;
import io.flotilla.node.search.NodeSearch;
import io.flotilla.node.session.ClientRegistry;
import io.flotilla.node.session.CommandFeature;
import io.flotilla.node.session.SessionContext;
import io.flotilla.node.session.SessionSettings;
import io.flotilla.node.session.WriteAdmission;
import io.flotilla.node.session.stats.SlotLoad;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.tls.NodeTls;
import io.flotilla.node.tracking.RedirectLinks;
import io.flotilla.node.tracking.TrackingCommands;
import io.flotilla.node.tracking.TrackingTable;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Server for Redis clients: the listener, its sessions, and the event loops they share with peer
 * connections.
 */
final class ClientServer {
  private static final Logger log = LoggerFactory.getLogger(ClientServer.class);

  private final ClusterUsers users;
  private final CommandTable table;
  private final SessionContext sessionContext;
  private final PubSubBroker broker;
  private final MessageSender messages;
  private final PlainRelay plainRelay;
  private final PlainPubSub plainPubSub;
  private final PeerQueries queries;
  private final SharedValues shared;
  private final MonitorCommand monitors;
  private final TrackingTable tracked;
  private final TrackingTable plainTracked;
  private final RedirectLinks redirects = new RedirectLinks();
  private final BlockingCommands blocking;
  private final NodeSearch search;
  private final WriteAdmission admission;
  private final NodeMemory memory;
  private final NodeConfig config;
  private final NodeInfo nodeInfo;
  private final ClusterViews views;
  private final MetadataCatchUp catchUp;
  private final LocalAclUsers nodeUsers;
  private final AclEnforcer access;
  private final RequestLimits limits;
  private final SocketSettings sockets = new SocketSettings();
  private final boolean hasPasswordFile;
  private final ProbeConnections probes = new ProbeConnections();
  private volatile @Nullable RespServer plainServer;
  private volatile @Nullable RespServer server;

  /** Creates the commands and the state that sessions share. Does not listen yet. */
  ClientServer(
      NodeConfig config,
      NodeRuntimeState node,
      NodeInfo nodeInfo,
      LocalAclUsers nodeUsers,
      Supplier<List<Node>> knownNodes,
      NodeMemory memory,
      DiskAdmission disk,
      ClusterViews views,
      LeaderHints hints,
      CommandTable table,
      ClientRegistry connections,
      SlotLoad slotLoad,
      ClusterClients rpc,
      HeapPlan heap,
      Descriptors descriptors)
      throws ConfigException {
    this.config = config;
    this.nodeInfo = nodeInfo;
    this.views = views;
    this.nodeUsers = nodeUsers;
    HostPort listen = config.of(ConfigKeys.LISTEN_CLIENT);
    String password = config.secret(ConfigKeys.CLIENT_PASSWORD_FILE);
    hasPasswordFile = password != null;

    this.table = table;
    ConfigParameters parameters =
        new ConfigParameters(
            listen.host(),
            listen.port(),
            config.of(ConfigKeys.NODE_DIRECTORY).toString(),
            SettingsMapping.valueBytesMax(config));
    parameters.report(config);
    RequestMemoryLimit requestMemory = RequestMemoryLimit.of(heap);
    limits = SettingsMapping.requestLimits(config, requestMemory.maxBytes());
    broker = new PubSubBroker(bytes(config, ConfigKeys.CLIENT_SUBSCRIPTION_MEBIBYTES), heap.pool());
    messages = new MessageSender(heap.pool());
    plainRelay = new PlainRelay(messages, () -> views.get().hasPlainPorts());
    plainPubSub =
        new PlainPubSub(
            broker,
            messages,
            () ->
                views.get().hasPlainPorts()
                    && views.get().featureLevel() >= FeatureLevel.SHARED_SUBSCRIPTIONS);
    queries = new PeerQueries(Duration.ofMillis(config.of(ConfigKeys.READ_DEADLINE_MILLIS)));
    shared = new SharedValues(queries);
    monitors = new MonitorCommand(queries);
    tracked = new TrackingTable(bytes(config, ConfigKeys.CLIENT_TRACKING_MEBIBYTES), heap.pool());
    plainTracked =
        new TrackingTable(bytes(config, ConfigKeys.CLIENT_TRACKING_MEBIBYTES), heap.pool());
    blocking =
        new BlockingCommands(
            bytes(config, ConfigKeys.CLIENT_WAITING_MEBIBYTES), heap.pool(), queries);
    admission = new ResourceAdmission(memory, disk, requestMemory);
    this.memory = memory;
    parameters.subscribe(
        "tracking-table-max-keys",
        keys -> {
          tracked.maxKeys(keys);
          plainTracked.maxKeys(keys);
        });
    parameters.subscribe("tcp-keepalive", sockets::setKeepAliveSeconds);
    parameters.subscribe("client-query-buffer-limit", sockets::setQueryBufferBytes);
    users =
        new ClusterUsers(
            rpc.leaders(),
            NodeCommands.names(table),
            () -> sessionContext().settings().password(),
            ClusterUsers.TIMEOUT);
    search =
        new NodeSearch(
            nodeInfo.self(), rpc.leaders(), () -> sessionContext().router().table(), heap.pool());
    access = new AclEnforcer(nodeUsers, users, queries, ClientList::line, heap.pool());
    access.setCertificatesNameUsers(
        config.of(ConfigKeys.TLS_AUTH_CLIENTS_USER) == CertificateUser.CN);
    node.setSearchStatus(search::status);
    sessionContext =
        new SessionContext(
            connections,
            slotLoad,
            NodeCommands.registry(
                table, nodeInfo, parameters, queries, shared, rpc.leaders(), features(rpc)),
            new Router(views, hints, nodeInfo.self(), node::isUnused),
            hints,
            node::replicaOf,
            admission,
            new UnsupportedCommands(),
            requestMemory,
            SessionSettings.DEFAULTS
                .withPassword(
                    password == null ? "" : Ascii.text(password.getBytes(StandardCharsets.UTF_8)))
                .withMaxClients(config.of(ConfigKeys.CLIENT_MAX_CONNECTIONS))
                .withDebugCommand(config.of(ConfigKeys.CLIENT_DEBUG_COMMAND))
                .withParkMillis(config.of(ConfigKeys.CLIENT_LEADER_WAIT_MILLIS))
                .withMaxTransactionBytes(limits.maxRequestBytes()),
            System::nanoTime,
            rpc.clock()::nowMillis,
            heap,
            descriptors);
    setFilesAside(1, 1);
    parameters.subscribe("latency-monitor-threshold", sessionContext.latency()::thresholdMillis);
    UsersCatchUp usersCatchUp =
        new UsersCatchUp(
            nodeUsers,
            connections,
            knownNodes,
            member -> rpc.leaders().statusOrEmpty(member).getUsersDigest(),
            Thread::startVirtualThread);
    catchUp = new MetadataCatchUp(views, () -> usersCatchUp.observe(barrier(node.member())));
    sessionContext.checkMetadataWith(catchUp::isDone);
  }

  /** Sets files aside for this many nodes and local replicas, and lowers maxclients to the rest. */
  void setFilesAside(int nodes, int replicas) {
    sessionContext.descriptors().cover(nodes, replicas);
    if (sessionContext.settings().maxClients() > sessionContext.descriptors().plan().maxClients()) {
      sessionContext.settings(this::withinOpenFiles);
    }
  }

  private SessionSettings withinOpenFiles(SessionSettings settings) {
    DescriptorPlan plan = sessionContext.descriptors().plan();
    if (settings.maxClients() <= plan.maxClients()) {
      return settings;
    }
    int wanted = Math.max(settings.maxClients(), plan.configuredClients());
    log.warn(
        "maxclients has been reduced to {} because the limit on open files is {}. For {} clients,"
            + " raise the limit to at least {} (ulimit -n, or LimitNOFILE in systemd)",
        plan.maxClients(),
        plan.limit(),
        wanted,
        plan.neededFiles(wanted));
    return settings.withMaxClients(plan.maxClients());
  }

  /**
   * Starts listening. Until the node knows its cluster, commands wait as they would for a leader,
   * then fail with CLUSTERDOWN.
   *
   * @return the listener, which the caller must close
   */
  RespServer listen(NodeTls tls, DataDirectory directory) throws IOException {
    RespServer started =
        RespServer.start(
            options(config.of(ConfigKeys.LISTEN_CLIENT), tls),
            protect(sessionContext, tls, directory));
    server = started;
    return started;
  }

  /** Starts listening for plain clients, on the loops of the client port. */
  RespServer listenPlain(HostPort listen, NodeTls tls, DataDirectory directory) throws IOException {
    RespServer started =
        RespServer.start(
            options(listen, tls), loops(), protect(sessionContext::openPlain, tls, directory));
    plainServer = started;
    return started;
  }

  /**
   * Whether this node has the pause and the parameters that plain clients set before it started.
   */
  boolean hasSharedValues() {
    return shared.isLoaded(sessionContext);
  }

  /** Like {@link #listenPlain}, for the replica port. */
  RespServer listenReplica(HostPort listen, NodeTls tls, DataDirectory directory)
      throws IOException {
    return RespServer.start(
        options(listen, tls),
        loops(),
        protect(connection -> ClientPort.openReplica(sessionContext, connection), tls, directory));
  }

  boolean hasCurrentUsers() {
    return !nodeUsers.areOutdated();
  }

  NodeInfo nodeInfo() {
    return nodeInfo;
  }

  int usersWithoutPassword() {
    return access.usersWithoutPassword(sessionContext);
  }

  ProbeConnections probes() {
    return probes;
  }

  private boolean isListening(FaultReport.Port port) {
    RespServer listener = port == FaultReport.Port.PLAIN ? plainServer : server;
    return listener != null && listener.isListening();
  }

  /** The options of a port for Redis clients. */
  RespServer.Options options(HostPort listen, NodeTls tls) {
    return new RespServer.Options(
        listen.bindAddress(),
        eventLoopCount(config),
        limits,
        sessionContext.requestMemory(),
        sessionContext.replyMemory(),
        !hasPasswordFile,
        sockets,
        probes.before(tls.clients()),
        sessionContext.descriptors().clients());
  }

  private ProtectedMode protect(
      RespServer.Sessions sessions, NodeTls tls, DataDirectory directory) {
    return new ProtectedMode(
        sessions,
        () -> !access.isOpen(sessionContext) || tls.requiresClientCertificates(),
        () -> isProtected(config, directory, views.get()));
  }

  /** Creates the features that have their own packages, passing each its dependencies. */
  private List<CommandFeature> features(ClusterClients rpc) {
    return List.of(
        access,
        monitors,
        new ScriptCommands(rpc.leaders(), ScriptCommands.TIMEOUT),
        blocking,
        search,
        new PubSubCommands(broker, messages, plainRelay, plainPubSub, queries),
        new TrackingCommands(tracked, plainTracked, redirects),
        new SlotMoveCommands(new SlotOperations(rpc.migration(), rpc.clock()::nowMillis)));
  }

  private static long bytes(NodeConfig config, ConfigKey<Integer> mebibytes) {
    return (long) config.of(mebibytes) << 20;
  }

  /**
   * Starts forwarding published messages and plain clients' queries between all nodes.
   *
   * @param peers mesh that receives messages; has no peers yet
   * @param links dedicated connections that send messages; have no peers yet
   */
  void startPubSubForwarding(PeerMesh peers, PeerMesh links, long incarnation) {
    MessageReceiver.serve(peers, broker);
    messages.connect(loops().home(), links, incarnation);
    plainPubSub.serve(peers);
    plainPubSub.connect(loops().home(), links);
    PeerCalls calls = new PeerCalls(peers);
    probes.start(calls, this::isListening);
    // Answers return over the dedicated connections, so a large one delays no ReadIndex round.
    PeerCalls outgoing = new PeerCalls(links);
    queries.connect(sessionContext, calls, outgoing);
    search.connect(calls, outgoing);
    sessionContext.listings().connect(calls, outgoing);
    redirects.connect(sessionContext, calls, outgoing, links);
    shared.connect(sessionContext, links, loops().home());
    monitors.connect(sessionContext, links, loops().home());
  }

  /**
   * Forwards events of these shards to subscribers and client-side caches. No shard may be open
   * yet.
   *
   * @return the receiver of forwarded commands for these shards
   */
  Receiver listenTo(LocalShards shards) {
    TrackingRelay relay = new TrackingRelay(loops().home(), tracked);
    shards.setListeners(new ShardMessages(broker, messages, plainRelay, plainPubSub), relay);
    shards.onSlotsChanged(sessionContext.router()::refresh);
    shards.pauseSweepsWhile(
        () -> sessionContext.clients().pause().isActive(sessionContext.wallMillis()));
    shards.setScriptCallListener(sessionContext.scriptCalls());
    shards.setMaxRequestBytes(sessionContext.requestMemory().maxBytes());
    RunMemory runs =
        new RunMemory(
            sessionContext.requestMemory(),
            shards.heap().pool(),
            memory::freeHeapBytes,
            loops().home(),
            Duration.ofMillis(config.of(ConfigKeys.WRITE_DEADLINE_MILLIS)));
    return new Receiver(
        loops().home(),
        shards::shard,
        table,
        new ForwardedAdmission(admission, blocking),
        runs,
        relay);
  }

  /** The memory that this node has for one reply. */
  long replyBytes() {
    return memory.budgets().readBytes();
  }

  /** Applies the limits for this node's own clients to forwarded commands. */
  private record ForwardedAdmission(WriteAdmission writes, BlockingCommands blocking)
      implements Admission {
    @Override
    public @Nullable Reply growthRejection(Command command, GroupId shard) {
      return writes.rejection(command, shard);
    }

    @Override
    public @Nullable Reply blockingRejection(byte[][] argv, long blockedBytes) {
      return blocking.rejection(argv, blockedBytes);
    }
  }

  /** Returns the client-side caches of this node's plain clients. */
  TrackingTable plainTracked() {
    return plainTracked;
  }

  MetadataCatchUp catchUp() {
    return catchUp;
  }

  private static CompletableFuture<ApplyResult> barrier(@Nullable ClusterMember member) {
    return member == null
        ? CompletableFuture.failedFuture(new IllegalStateException("the node is starting"))
        : member.client().change(MetadataGroup.BARRIER, ClusterUsers.TIMEOUT);
  }

  /** Whether this node rejects remote clients while it has no password. */
  private static boolean isProtected(NodeConfig config, DataDirectory directory, ClusterView view) {
    if (!config.of(ConfigKeys.CLIENT_PROTECTED_MODE)) {
      return false;
    }
    String set = view.settings().values().get(ClusterSettings.PROTECTED_MODE.name());
    if (set != null) {
      return set.equals("yes");
    }
    // The cluster is not bootstrapped, or not known yet.
    Membership membership = directory.membership();
    return membership == null
        || membership.getPlan().getSettingsList().stream()
            .anyMatch(s -> s.getName().equals(ClusterSettings.PROTECTED_MODE.name()));
  }

  /** Rejects commands that may grow the dataset while the heap or the disk is nearly full. */
  private record ResourceAdmission(
      NodeMemory memory, DiskAdmission disk, RequestMemoryLimit requestMemory)
      implements WriteAdmission {
    @Override
    public @Nullable Reply rejection(Command command, @Nullable GroupId shard) {
      String diskFull = disk.rejection(shard);
      // A script that gets OOM here is still appended to the log, so the full disk takes precedence
      // for scripts.
      if (memory.isFull() && !(command.runsScript() && diskFull != null)) {
        return Meter.OUT_OF_MEMORY;
      }
      return diskFull == null
          ? null
          : new Reply.Error(
              "MISCONF Writes are rejected because " + diskFull + "; free some space");
    }

    /**
     * A request is on the heap twice, as received and as decoded by the state machine, before the
     * guard sees either copy.
     */
    @Override
    public @Nullable Reply largeRequestRejection() {
      return 2 * requestMemory.heldBytes() > memory.freeHeapBytes() ? Meter.OUT_OF_MEMORY : null;
    }
  }

  NodeSearch search() {
    return search;
  }

  ClusterUsers users() {
    return users;
  }

  SessionContext sessionContext() {
    return sessionContext;
  }

  /**
   * Returns the event loops of all sockets. ReadIndex rounds and peer connections run on the home
   * loop.
   */
  EventLoops loops() {
    return Objects.requireNonNull(server, "the client port is not open").loops();
  }

  static int eventLoopCount(NodeConfig config) {
    int configured = config.of(ConfigKeys.CLIENT_EVENT_LOOPS);
    return configured == 0
        ? Math.max(1, Runtime.getRuntime().availableProcessors() / 2)
        : configured;
  }

  int connections() {
    return sessionContext.clients().count();
  }

  /** Waits until pending replies have been sent or the timeout expires. */
  void drain(Duration timeout) {
    long deadline = System.nanoTime() + timeout.toNanos();
    // This node no longer leads any shard: in-flight requests complete within one apply or are
    // rejected, so a short wait suffices.
    while (sessionContext.requestMemory().heldBytes() > 0 && System.nanoTime() - deadline < 0) {
      try {
        Thread.sleep(10);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return;
      }
    }
  }
}
