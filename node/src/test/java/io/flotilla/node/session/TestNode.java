package io.flotilla.node.session;

import static org.awaitility.Awaitility.await;

import io.flotilla.node.acl.AccessRules;
import io.flotilla.node.acl.ClusterUsers;
import io.flotilla.node.acl.NodeUsers;
import io.flotilla.node.blocking.BlockingCommands;
import io.flotilla.node.commands.ClientList;
import io.flotilla.node.commands.NodeCommands;
import io.flotilla.node.commands.NodeFacts;
import io.flotilla.node.commands.NodeFacts.Follower;
import io.flotilla.node.commands.Parameters;
import io.flotilla.node.commands.SettingsFailure;
import io.flotilla.node.commands.SlotMoveCommands;
import io.flotilla.node.commands.Unsupported;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.ClusterView.Node;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.metadata.ClusterView.SlotRange;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.migration.MovingCluster;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.LocalShard;
import io.flotilla.node.proposal.MachineShard;
import io.flotilla.node.proposal.ShardLog.LeaderHint;
import io.flotilla.node.pubsub.Exchange;
import io.flotilla.node.pubsub.OtherNodes;
import io.flotilla.node.pubsub.PubSubCommands;
import io.flotilla.node.pubsub.ShardMessages;
import io.flotilla.node.resp.Intake;
import io.flotilla.node.resp.RequestLimits;
import io.flotilla.node.resp.RespServer;
import io.flotilla.node.resp.SocketTransport;
import io.flotilla.node.routing.Router;
import io.flotilla.node.scripts.MachineCluster;
import io.flotilla.node.scripts.ScriptCommands;
import io.flotilla.node.tls.PortTls;
import io.flotilla.node.tracking.TrackingCommands;
import io.flotilla.node.tracking.TrackingTable;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.apply.ScriptCounts;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Family;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.statemachine.metadata.ShardId;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashMap;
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
 * The front of a node on a real socket, with shards that have no log: {@link MachineShard} answers
 * at once, or when told.
 *
 * <p>The cluster that it believes in has three nodes and as many shards as asked for, of equal slot
 * ranges; this node, A, is a replica of all and leads those that the test says.
 */
public final class TestNode implements AutoCloseable, NodeFacts {
  /** What waiting clients may take: a few thousand of them. */
  private static final long MAX_WAITING_BYTES = 1 << 20;

  public static final NodeId A = new NodeId("a".repeat(40));
  public static final NodeId B = new NodeId("b".repeat(40));
  public static final NodeId C = new NodeId("c".repeat(40));

  public final List<MachineShard> shards = new ArrayList<>();
  public final MachineCluster cluster = new MachineCluster(shards);
  public final MovingCluster moves = new MovingCluster();
  public final ClusterViews views = new ClusterViews();
  public final LeaderHints hints = new LeaderHints();
  public final AtomicLong wallMillis = new AtomicLong(1_700_000_000_000L);
  public final AtomicLong nanos = new AtomicLong(1);
  public final Map<String, String> settings = new TreeMap<>();

  /** How often the shards were asked for their numbers; told as their changes. */
  public final AtomicLong looks = new AtomicLong();

  /** The cluster's feature level, from the next {@link #publish} on. */
  public int featureLevel = FeatureLevel.NEWEST;

  /** Who hears what here; a few thousand subscriptions. */
  public final Exchange exchange = new Exchange(1 << 20);

  /** Takes what is published here to other nodes; there are none until a test says so. */
  public volatile OtherNodes others = new NoOtherNodes();

  /** Who keeps which keys; a few thousand of them. */
  private final TrackingTable tracked = new TrackingTable(1 << 20);

  public volatile boolean shutDown;

  /** The nodes that are not online. */
  public final Map<NodeId, Health> health = new ConcurrentHashMap<>(Map.of(C, Health.FAIL));

  /** What the node's guards say. */
  public volatile Admission admission = Admission.OPEN;

  public final Front front;
  public final Router router;
  private final CommandTable table;
  private final RespServer server;
  private final Map<GroupId, LocalShard> local = new HashMap<>();
  private long version = 1;
  private volatile LongSupplier realNanos = System::nanoTime;
  private @Nullable SettingsFailure settingsProblem;

  /** A node that leads all of its shards. */
  public static TestNode leading(int shards) {
    return new TestNode(shards, shards, SessionSettings.DEFAULTS);
  }

  /** The same on the given transport. */
  public static TestNode leading(int shards, SocketTransport transport) {
    return new TestNode(shards, shards, SessionSettings.DEFAULTS, List.of(), List.of(), transport);
  }

  /** A node that leads the first shards and believes B to lead the others. */
  public TestNode(int count, int led, SessionSettings initial) {
    this(count, led, initial, List.of(), List.of());
  }

  /** The features that every node has, with fakes of what they need of it. */
  private List<NodeFeature> features() {
    return List.of(
        access(),
        new ScriptCommands(cluster, ScriptCommands.TIMEOUT),
        new BlockingCommands(MAX_WAITING_BYTES),
        new PubSubCommands(exchange, new ToOthers()),
        new TrackingCommands(tracked),
        new SlotMoveCommands(new SlotOperations(moves, () -> 0)));
  }

  private AccessRules access() {
    NodeUsers users =
        new NodeUsers(A.hex(), MetadataState.getDefaultInstance(), kept -> {}, Runnable::run);
    users.follow(cluster.metadata(), new Clients());
    cluster.users =
        () -> {
          users.follow(cluster.metadata(), front.clients());
          return users.obeyedVersion();
        };
    Predicate<String> isCommand = name -> NodeCommands.names(front.book().table()).test(name);
    return new AccessRules(
        users,
        new ClusterUsers(
            cluster, isCommand, () -> front.settings().password(), ClusterUsers.TIMEOUT),
        ClientList::line);
  }

  private static final class NoOtherNodes implements OtherNodes {
    @Override
    public void publish(byte[] channel, byte[] text) {}

    @Override
    public void whenRelieved(Runnable task) {
      task.run();
    }
  }

  private final class ToOthers implements OtherNodes {
    @Override
    public void publish(byte[] channel, byte[] text) {
      others.publish(channel, text);
    }

    @Override
    public void whenRelieved(Runnable task) {
      others.whenRelieved(task);
    }
  }

  /** A node with these features besides, and with commands that are in no real node's table. */
  TestNode(
      int count,
      int led,
      SessionSettings initial,
      List<Family> furtherRows,
      List<NodeFeature> features) {
    this(count, led, initial, furtherRows, features, SocketTransport.preferred());
  }

  private TestNode(
      int count,
      int led,
      SessionSettings initial,
      List<Family> furtherRows,
      List<NodeFeature> features,
      SocketTransport transport) {
    List<NodeFeature> all = new ArrayList<>(features());
    all.addAll(features);
    List<Family> families = new ArrayList<>(Families.ALL);
    families.addAll(furtherRows);
    table = NodeCommands.table(families);
    for (int i = 0; i < count; i++) {
      SlotRange range = range(i, count);
      MachineShard shard =
          new MachineShard(
              group(i),
              table,
              range.first(),
              range.last(),
              new ShardMessages(exchange, new ToOthers()),
              tracked);
      shards.add(shard);
      local.put(shard.group(), shard);
      hints.offer(shard.group(), new LeaderHint(1, i < led ? A : B));
    }
    publish(count);
    router = new Router(views, hints, A);
    Parameters parameters =
        new Parameters("127.0.0.1", 7000, "/data", RequestLimits.DEFAULT_MAX_BULK_BYTES);
    parameters.follow("tracking-table-max-keys", tracked::mostKeys);
    Intake intake = new Intake(1 << 24, 1 << 28);
    front =
        new Front(
            NodeCommands.book(table, this, parameters, all),
            router,
            hints,
            local::get,
            command -> admission.refusal(command),
            new Unsupported(),
            intake,
            initial,
            this::nanoTime,
            wallMillis::get);
    parameters.follow("latency-monitor-threshold", front.latency()::thresholdMillis);
    shards.forEach(shard -> shard.watchScripts(new ScriptCallViews(front)));
    try {
      server =
          RespServer.start(
              new RespServer.Options(
                  new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                  2,
                  RequestLimits.DEFAULTS,
                  intake,
                  front.replyMemory(),
                  true,
                  300,
                  PortTls.PLAIN),
              transport,
              front);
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

  /** Publishes the view of that many shards, again. */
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

  /** Where clients connect. */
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
                    front.clients().all().stream()
                        .filter(
                            each -> each.connection().remote().endsWith(":" + client.localPort()))
                        .filter(each -> each.client().lastCommand().equals(command))
                        .findAny(),
                Optional::isPresent)
            .orElseThrow();
    // The session records the name first; an empty task runs after the rest of its handling.
    CompletableFuture.runAsync(() -> {}, session.connection().loop()::execute).join();
  }

  /** The time that a command waits for a leader goes by. */
  public void passParkTime() {
    nanos.addAndGet(front.settings().parkNanos());
  }

  /** CONFIG SET of a shared setting fails with this; null: it works. */
  public void refuseSettings(@Nullable SettingsFailure problem) {
    settingsProblem = problem;
  }

  @Override
  public void close() {
    server.close();
  }

  // What the node says of itself.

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
  public long lastHeardMillis(NodeId node) {
    return 123;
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
              2,
              1,
              looks.get(),
              3,
              4,
              shards.get(i).keyspaceHits(),
              shards.get(i).keyspaceMisses(),
              1_000_000,
              wallMillis.get() + 5000));
    }
    return replicas;
  }

  @Override
  public CompletableFuture<?> refresh() {
    looks.incrementAndGet();
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public CompletableFuture<?> resetCounts() {
    shards.forEach(MachineShard::resetCounts);
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public Memory memory() {
    return new Memory(1000, 2000, 3000, 0, 900, 9000, false);
  }

  @Override
  public ScriptCounts scripts() {
    return ScriptCounts.NONE;
  }

  @Override
  public Storage storage() {
    return Storage.NONE;
  }

  @Override
  public void holdSweeps(boolean held) {} // its shards never sweep

  @Override
  public void changeSettings(
      Map<String, String> changes, Consumer<@Nullable SettingsFailure> done) {
    if (settingsProblem == null) {
      settings.putAll(changes);
      shards.forEach(shard -> shard.settle(version, settings));
      publish(shards.size());
    }
    done.accept(settingsProblem);
  }

  @Override
  public void shutDown(String client, boolean drain) {
    shutDown = true;
  }
}
