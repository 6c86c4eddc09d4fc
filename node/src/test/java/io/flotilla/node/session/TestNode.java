package io.flotilla.node.session;

import static org.awaitility.Awaitility.await;

import io.flotilla.node.acl.AclEnforcer;
import io.flotilla.node.acl.ClusterUsers;
import io.flotilla.node.acl.LocalAclUsers;
import io.flotilla.node.backup.BackgroundJob;
import io.flotilla.node.backup.ClusterBackup;
import io.flotilla.node.backup.Persistence;
import io.flotilla.node.backup.RdbExport;
import io.flotilla.node.blocking.BlockingCommands;
import io.flotilla.node.clusterwide.MonitorCommand;
import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.clusterwide.SharedValues;
import io.flotilla.node.commands.ClientList;
import io.flotilla.node.commands.ConfigParameters;
import io.flotilla.node.commands.NodeCommands;
import io.flotilla.node.commands.NodeInfo;
import io.flotilla.node.commands.NodeInfo.Follower;
import io.flotilla.node.commands.ProcessUsage;
import io.flotilla.node.commands.SettingsFailure;
import io.flotilla.node.commands.SlotMoveCommands;
import io.flotilla.node.commands.UnsupportedCommands;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.descriptors.TestDescriptors;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.ClusterView.Node;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.metadata.ClusterView.SlotRange;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.migration.MovingCluster;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.psync.FakeSources;
import io.flotilla.node.psync.RedisReplicas;
import io.flotilla.node.pubsub.MessageSender;
import io.flotilla.node.pubsub.PlainPubSub;
import io.flotilla.node.pubsub.PlainRelay;
import io.flotilla.node.pubsub.PubSubBroker;
import io.flotilla.node.pubsub.PubSubCommands;
import io.flotilla.node.pubsub.PubSubPeers;
import io.flotilla.node.pubsub.ShardMessages;
import io.flotilla.node.resp.RequestLimits;
import io.flotilla.node.resp.RequestMemoryLimit;
import io.flotilla.node.resp.RespServer;
import io.flotilla.node.resp.SocketSettings;
import io.flotilla.node.resp.SocketTransport;
import io.flotilla.node.routing.Router;
import io.flotilla.node.scripts.MachineCluster;
import io.flotilla.node.scripts.ScriptCommands;
import io.flotilla.node.search.NodeSearch;
import io.flotilla.node.session.stats.SlotLoad;
import io.flotilla.node.shard.InMemoryShard;
import io.flotilla.node.shard.LocalShard;
import io.flotilla.node.tls.PortTls;
import io.flotilla.node.tracking.RedirectLinks;
import io.flotilla.node.tracking.TrackingCommands;
import io.flotilla.node.tracking.TrackingTable;
import io.flotilla.proto.admin.SearchIndexStatus;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.apply.DatabaseSize;
import io.flotilla.statemachine.apply.ScriptCounts;
import io.flotilla.statemachine.apply.ShardStats;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.KeySizes;
import io.flotilla.statemachine.keyspace.KeyspaceStats;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A node's session layer on a real socket, with shards that have no log: a {@link InMemoryShard}
 * replies immediately, or when the test releases it.
 *
 * <p>Its cluster view has three nodes and the requested number of shards, with equal slot ranges.
 * This node, A, has a replica of every shard and leads those that the test specifies.
 */
public final class TestNode implements AutoCloseable, NodeInfo {
  private static final long HEAP_BYTES = 2L << 30;

  /** Memory limit for blocked clients: enough for a few thousand. */
  private static final long MAX_WAITING_BYTES = 1 << 20;

  public static final NodeId A = new NodeId("a".repeat(40));
  public static final NodeId B = new NodeId("b".repeat(40));
  public static final NodeId C = new NodeId("c".repeat(40));

  public final List<InMemoryShard> shards = new ArrayList<>();
  public final MachineCluster cluster = new MachineCluster(shards);
  public final MovingCluster moves = new MovingCluster();
  public final ClusterViews views = new ClusterViews();
  public final LeaderHints hints = new LeaderHints();
  public final AtomicLong wallMillis = new AtomicLong(1_700_000_000_000L);
  public final AtomicLong nanos = new AtomicLong(1);
  public final Map<String, String> settings = new TreeMap<>();

  /** How often the shards' statistics were refreshed; reported as their change count. */
  public final AtomicLong refreshes = new AtomicLong();

  /** The cluster's feature level, from the next {@link #publish} on. */
  public int featureLevel = FeatureLevel.NEWEST;

  /** Its pool has small minimums, so that tests can shrink it. */
  public final HeapPlan heap = new HeapPlan(HEAP_BYTES, new MemoryPool(16 << 20));

  /** The pub/sub broker, sized for a few thousand subscriptions. */
  public final PubSubBroker broker = new PubSubBroker(1 << 20, heap.pool());

  /** Forwards published messages to other nodes; a no-op unless a test replaces it. */
  public volatile PubSubPeers others = new NoOtherNodes();

  /** The tracking table, sized for a few thousand keys. */
  private final TrackingTable tracked = new TrackingTable(1 << 20, heap.pool());

  /** Sends what the node relays for plain clients, while {@link #hasPlainPorts} is set. */
  public final MessageSender relayed = new MessageSender(heap.pool());

  public volatile boolean hasPlainPorts;
  private final PlainRelay relay = new PlainRelay(relayed, () -> hasPlainPorts);

  /** Exchanges subscriber counts once it is connected, while {@link #hasPlainPorts} is set. */
  public final PlainPubSub plainPubSub = new PlainPubSub(broker, relayed, () -> hasPlainPorts);

  private final PeerQueries queries = new PeerQueries(TestTimeouts.WAIT);
  public final SharedValues shared = new SharedValues(queries);

  public volatile boolean shutDown;

  /** What SAVE runs. */
  public volatile BackgroundJob.Task save = () -> {};

  /** What SYNC sends. */
  public volatile RdbExport export = (content, out) -> ClusterBackup.writeLibraries(List.of(), out);

  private final Persistence persistence =
      new Persistence(
          (content, out) -> export.write(content, out),
          new BackgroundJob(
              "saving", () -> save.run(), Thread::startVirtualThread, wallMillis::get),
          new BackgroundJob(
              "log compaction", () -> {}, Thread::startVirtualThread, wallMillis::get),
          false);

  private final RedisReplicas redisReplicas = new RedisReplicas(new FakeSources().environment());

  /** The nodes that are not online. */
  public final Map<NodeId, Health> health = new ConcurrentHashMap<>(Map.of(C, Health.FAIL));

  /** The node's admission check. */
  public volatile WriteAdmission admission = WriteAdmission.OPEN;

  public final SessionContext context;
  public final Router router;
  private final CommandTable table;
  private final RespServer server;
  private final RespServer.Options options;
  private @Nullable RespServer plainServer;
  final Map<GroupId, LocalShard> local = new ConcurrentHashMap<>();
  private long version = 1;
  private volatile LongSupplier realNanos = System::nanoTime;
  private @Nullable SettingsFailure settingsProblem;

  /** A node that leads all of its shards. */
  public static TestNode leading(int shards) {
    return new TestNode(shards, shards, SessionSettings.DEFAULTS);
  }

  /** A node that leads all of its shards, on the given transport. */
  public static TestNode leading(int shards, SocketTransport transport) {
    return new TestNode(shards, shards, SessionSettings.DEFAULTS, List.of(), List.of(), transport);
  }

  /** A node that leads the first shards and treats B as the leader of the others. */
  public TestNode(int count, int led, SessionSettings initial) {
    this(count, led, initial, List.of(), List.of());
  }

  /** The standard features, with fakes of their dependencies. */
  private List<CommandFeature> features() {
    return List.of(
        access(),
        new MonitorCommand(queries),
        new ScriptCommands(cluster, ScriptCommands.TIMEOUT),
        new BlockingCommands(MAX_WAITING_BYTES, heap.pool(), queries),
        new PubSubCommands(broker, new ToOthers(), relay, plainPubSub, queries),
        new TrackingCommands(tracked, new TrackingTable(1 << 20, heap.pool()), new RedirectLinks()),
        new NodeSearch(A, cluster, () -> context.router().table(), heap.pool()),
        new SlotMoveCommands(new SlotOperations(moves, () -> 0)));
  }

  private AclEnforcer access() {
    LocalAclUsers users =
        new LocalAclUsers(A.hex(), MetadataState.getDefaultInstance(), stored -> {}, Runnable::run);
    users.follow(cluster.metadata(), new ClientRegistry());
    cluster.memory().track(users::heapBytes);
    cluster.users =
        () -> {
          users.follow(cluster.metadata(), context.clients());
          return users.enforcedVersion();
        };
    Predicate<String> isCommand = name -> NodeCommands.names(context.registry().table()).test(name);
    return new AclEnforcer(
        users,
        new ClusterUsers(
            cluster, isCommand, () -> context.settings().password(), ClusterUsers.TIMEOUT),
        queries,
        ClientList::line,
        heap.pool());
  }

  private static final class NoOtherNodes implements PubSubPeers {
    @Override
    public void publish(byte[] channel, byte[] text) {}

    @Override
    public void whenBelowLimit(Runnable task) {
      task.run();
    }
  }

  private final class ToOthers implements PubSubPeers {
    @Override
    public void publish(byte[] channel, byte[] text) {
      others.publish(channel, text);
    }

    @Override
    public void whenBelowLimit(Runnable task) {
      others.whenBelowLimit(task);
    }
  }

  /** A node with additional features, and with commands that no real node has. */
  TestNode(
      int count,
      int led,
      SessionSettings initial,
      List<CommandGroup> extraCommands,
      List<CommandFeature> features) {
    this(count, led, initial, extraCommands, features, SocketTransport.preferred());
  }

  private TestNode(
      int count,
      int led,
      SessionSettings initial,
      List<CommandGroup> extraCommands,
      List<CommandFeature> features,
      SocketTransport transport) {
    List<CommandFeature> all = new ArrayList<>(features());
    all.addAll(features);
    List<CommandGroup> groups = new ArrayList<>(CommandGroups.ALL);
    groups.addAll(extraCommands);
    table = NodeCommands.table(groups);
    for (int i = 0; i < count; i++) {
      SlotRange range = range(i, count);
      InMemoryShard shard =
          new InMemoryShard(
              group(i),
              table,
              range.first(),
              range.last(),
              new ShardMessages(broker, new ToOthers(), relay, plainPubSub),
              tracked);
      shards.add(shard);
      local.put(shard.group(), shard);
      hints.offer(shard.group(), new LeaderHint(1, i < led ? A : B));
    }
    publish(count);
    router = new Router(views, hints, A, shard -> false);
    ConfigParameters parameters =
        new ConfigParameters("127.0.0.1", 7000, "/data", RequestLimits.DEFAULT_MAX_BULK_BYTES);
    parameters.subscribe("tracking-table-max-keys", tracked::maxKeys);
    SocketSettings sockets = new SocketSettings();
    parameters.subscribe("client-query-buffer-limit", sockets::setQueryBufferBytes);
    heap.pool().resize(HEAP_BYTES);
    RequestMemoryLimit requestMemory = new RequestMemoryLimit(1 << 24, 1 << 28, heap.pool());
    context =
        new SessionContext(
            new ClientRegistry(),
            new SlotLoad(),
            NodeCommands.registry(table, this, parameters, queries, shared, cluster, all),
            router,
            hints,
            local::get,
            (command, shard) -> admission.rejection(command, shard),
            new UnsupportedCommands(),
            requestMemory,
            initial,
            this::nanoTime,
            wallMillis::get,
            heap,
            TestDescriptors.ample());
    parameters.subscribe("latency-monitor-threshold", context.latency()::thresholdMillis);
    shards.forEach(shard -> shard.setScriptCallListener(context.scriptCalls()));
    options =
        new RespServer.Options(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
            2,
            RequestLimits.DEFAULTS,
            requestMemory,
            context.replyMemory(),
            true,
            sockets,
            PortTls.PLAIN,
            context.descriptors().clients());
    try {
      server = RespServer.start(options, transport, context);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  public static GroupId group(int number) {
    return new GroupId(new UUID(7, number));
  }

  private static SlotRange range(int shard, int of) {
    return new SlotRange(shard * 16384 / of, (shard + 1) * 16384 / of - 1);
  }

  /** Publishes a new view with this many shards. */
  public void publish(int count) {
    ClusterView.Builder view =
        new ClusterView.Builder()
            .clusterId("f".repeat(40))
            .version(version++)
            .epoch(5)
            .featureLevel(featureLevel);
    view.settings(new ClusterView.Settings(version, new TreeMap<>(settings)));
    int port = 7000;
    for (NodeId id : List.of(A, B, C)) {
      Endpoint client = new Endpoint("127.0.0.1", port);
      view.node(
          new Node(
              id,
              "n" + port,
              client,
              new Endpoint("127.0.0.1", port + 10_000),
              client,
              client,
              client,
              1,
              true));
      port++;
    }
    for (int i = 0; i < count; i++) {
      view.shard(
          new Shard(
              new ShardId(Integer.toString(i + 1).repeat(40)),
              i,
              group(i),
              List.of(A, B, C),
              A,
              null,
              3 + i,
              List.of(range(i, count))));
    }
    views.publish(view.build());
  }

  /** A new connection. */
  public RespClient connect() {
    return new RespClient(port());
  }

  /** A new connection to the plain port, which serves only node commands: nothing is forwarded. */
  public RespClient connectPlain() {
    return new RespClient(plainPort());
  }

  /** The plain port, which opens on first use. */
  public int plainPort() {
    if (plainServer == null) {
      try {
        plainServer = RespServer.start(options, server.loops(), context::openPlain);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
    return plainServer.address().getPort();
  }

  /** The client port. */
  public int port() {
    return server.address().getPort();
  }

  private long nanoTime() {
    return nanos.get() + realNanos.getAsLong();
  }

  /** From now on only {@link #nanos} advances the node's clock, so a stall causes no timeout. */
  public TestNode freezeClock() {
    long now = System.nanoTime();
    realNanos = () -> now;
    return this;
  }

  /** Waits until the node has received the client's command and started its timeout. */
  public void awaitReceived(RespClient client, String command) {
    Session session =
        await(command + " is received")
            .until(
                () ->
                    context.clients().all().stream()
                        .filter(
                            each -> each.connection().remote().endsWith(":" + client.localPort()))
                        .filter(each -> each.client().lastCommand().equals(command))
                        .findAny(),
                Optional::isPresent)
            .orElseThrow();
    // The session records the name first; an empty task runs after the rest of its handling.
    CompletableFuture.runAsync(() -> {}, session.connection().loop()::execute).join();
  }

  /** Advances the clock by the time that a command waits for a leader. */
  public void advancePastLeaderWait() {
    nanos.addAndGet(context.settings().parkNanos());
  }

  /** Makes CONFIG SET of a shared setting fail with this problem; null makes it succeed. */
  public void rejectSettings(@Nullable SettingsFailure problem) {
    settingsProblem = problem;
  }

  @Override
  public void close() {
    if (plainServer != null) {
      plainServer.close();
    }
    server.close();
  }

  // Node information.

  @Override
  public NodeId self() {
    return A;
  }

  @Override
  public String version() {
    return "0.1.0";
  }

  @Override
  public long startedMillis() {
    return wallMillis.get() - 90_000;
  }

  @Override
  public String configFile() {
    return "";
  }

  @Override
  public boolean isInQuorumOfAllShards() {
    return false;
  }

  @Override
  public boolean isLoading() {
    return false;
  }

  @Override
  public Health health(NodeId node) {
    return health.getOrDefault(node, Health.ONLINE);
  }

  @Override
  public long offset(NodeId node) {
    return node.equals(A) ? 10L * shards.size() : 0;
  }

  @Override
  public List<Follower> followers() {
    return List.of(new Follower(B, 3, 1200), new Follower(C, 9, 60_000));
  }

  @Override
  public long lastContactMillis(NodeId node) {
    return 123;
  }

  @Override
  public long messagesSent() {
    return 0;
  }

  @Override
  public long messagesReceived() {
    return 0;
  }

  @Override
  public List<Link> links() {
    return List.of(new Link(B, true, 5, 0));
  }

  @Override
  public List<Replica> replicas() {
    List<Replica> replicas = new ArrayList<>();
    for (int i = 0; i < shards.size(); i++) {
      replicas.add(
          new Replica(
              new ShardId(Integer.toString(i + 1).repeat(40)),
              i,
              true,
              1,
              10,
              10,
              new ShardStats(
                  refreshes.get(),
                  3,
                  4,
                  shards.get(i).keyspaceHits(),
                  shards.get(i).keyspaceMisses(),
                  1_000_000,
                  List.of(new DatabaseSize(0, 2, 1, wallMillis.get() + 5000, KeySizes.NONE)),
                  KeyspaceStats.Expirations.NONE),
              memory().used() / shards.size()));
    }
    return replicas;
  }

  @Override
  public CompletableFuture<?> refresh() {
    refreshes.incrementAndGet();
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public CompletableFuture<?> resetCounts() {
    shards.forEach(InMemoryShard::resetCounts);
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public Memory memory() {
    return new Memory(1000, 2000, 3000, 0, 900, 9000, false);
  }

  @Override
  public ProcessUsage processUsage() {
    return new ProcessUsage(2, 1, 3000);
  }

  @Override
  public ScriptCounts scripts() {
    return ScriptCounts.NONE;
  }

  @Override
  public List<SearchIndexStatus> searchIndexes() {
    return List.of();
  }

  @Override
  public Storage storage() {
    return Storage.NONE;
  }

  @Override
  public void pauseSweeps(boolean paused) {} // its shards never sweep

  @Override
  public void changeSettings(
      Map<String, String> changes, Consumer<@Nullable SettingsFailure> done) {
    if (settingsProblem == null) {
      settings.putAll(changes);
      shards.forEach(shard -> shard.applySettings(version, settings));
      publish(shards.size());
    }
    done.accept(settingsProblem);
  }

  @Override
  public Persistence persistence() {
    return persistence;
  }

  @Override
  public RedisReplicas redisReplicas() {
    return redisReplicas;
  }

  @Override
  public void shutDown(String client) {
    shutDown = true;
  }
}
