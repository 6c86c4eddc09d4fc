package io.flotilla.node;

import io.flotilla.node.acl.AccessRules;
import io.flotilla.node.acl.ClusterUsers;
import io.flotilla.node.admin.LocalNode;
import io.flotilla.node.blocking.BlockingCommands;
import io.flotilla.node.commands.ClientList;
import io.flotilla.node.commands.NodeCommands;
import io.flotilla.node.commands.Parameters;
import io.flotilla.node.commands.SlotMoveCommands;
import io.flotilla.node.commands.Unsupported;
import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.HostPort;
import io.flotilla.node.config.Key;
import io.flotilla.node.config.Keys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.errands.ClusterReach;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.migration.MoveLinks;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.placement.PlacementSetting;
import io.flotilla.node.proposal.LocalShards;
import io.flotilla.node.pubsub.Exchange;
import io.flotilla.node.pubsub.MessageReceiver;
import io.flotilla.node.pubsub.MessageSender;
import io.flotilla.node.pubsub.OtherNodes;
import io.flotilla.node.pubsub.PubSubCommands;
import io.flotilla.node.pubsub.ShardMessages;
import io.flotilla.node.resp.EventLoops;
import io.flotilla.node.resp.Intake;
import io.flotilla.node.resp.RequestLimits;
import io.flotilla.node.resp.RespServer;
import io.flotilla.node.routing.Router;
import io.flotilla.node.scripts.ScriptCommands;
import io.flotilla.node.session.Admission;
import io.flotilla.node.session.Front;
import io.flotilla.node.session.NodeFeature;
import io.flotilla.node.session.ScriptCallViews;
import io.flotilla.node.session.SessionSettings;
import io.flotilla.node.tracking.TrackingCommands;
import io.flotilla.node.tracking.TrackingTable;
import io.flotilla.proto.identity.Membership;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Where Redis clients come in: the listener, the sessions behind it, and the event loops that they
 * share with the peers.
 */
final class ClientServer implements AutoCloseable {
  /** Redis's tcp-keepalive. */
  private static final int KEEP_ALIVE_SECONDS = 300;

  private static final Reply.Error DISK_FULL =
      new Reply.Error("MISCONF The disk of this node is nearly full: writes are refused");

  private final ClusterUsers users;
  private final CommandTable table;
  private final Parameters parameters;
  private final Front front;
  private final RespServer server;
  private final Exchange exchange;
  private final MessageSender messages;
  private final TrackingTable tracked;

  private ClientServer(
      ClusterUsers users,
      CommandTable table,
      Parameters parameters,
      Front front,
      RespServer server,
      Exchange exchange,
      MessageSender messages,
      TrackingTable tracked) {
    this.users = users;
    this.table = table;
    this.parameters = parameters;
    this.front = front;
    this.server = server;
    this.exchange = exchange;
    this.messages = messages;
    this.tracked = tracked;
  }

  /**
   * Listens; until the node knows its cluster, commands wait as for a leader, then hear
   * CLUSTERDOWN.
   */
  static ClientServer open(
      NodeConfig config,
      RunningNode node,
      ClusterViews views,
      LeaderHints hints,
      ClusterReach cluster,
      MoveLinks moves)
      throws IOException, ConfigException {
    HostPort listen = config.of(Keys.LISTEN_CLIENT);
    String password = config.secret(Keys.CLIENT_PASSWORD_FILE);

    CommandTable table = NodeCommands.table(Families.ALL);
    Parameters parameters =
        new Parameters(
            listen.host(),
            listen.port(),
            config.of(Keys.NODE_DIRECTORY).toString(),
            SettingsMapping.valueBytesMax(config));
    Intake intake = Intake.forHeap(Runtime.getRuntime().maxMemory());
    RequestLimits limits = SettingsMapping.requestLimits(config, intake.maxBytes());
    Exchange exchange = new Exchange(bytes(config, Keys.CLIENT_SUBSCRIPTION_MEBIBYTES));
    MessageSender messages = new MessageSender();
    TrackingTable tracked = new TrackingTable(bytes(config, Keys.CLIENT_TRACKING_MEBIBYTES));
    parameters.follow("tracking-table-max-keys", tracked::mostKeys);
    ClusterUsers users =
        new ClusterUsers(
            cluster,
            NodeCommands.names(table),
            () -> node.door().front().settings().password(),
            ClusterUsers.TIMEOUT);
    AccessRules access = new AccessRules(node.users(), users, ClientList::line);
    Front front =
        new Front(
            NodeCommands.book(
                table,
                new RunningNodeFacts(node),
                parameters,
                features(config, access, cluster, moves, exchange, messages, tracked)),
            new Router(views, hints, new NodeId(node.self().getId())),
            hints,
            group -> {
              ClusterMember member = node.member();
              return member == null ? null : member.shards().shard(group);
            },
            new Guarded(node),
            new Unsupported(),
            intake,
            SessionSettings.DEFAULTS
                .withPassword(password == null ? "" : password)
                .withMaxClients(config.of(Keys.CLIENT_MAX_CONNECTIONS))
                .withDebugCommand(config.of(Keys.CLIENT_DEBUG_COMMAND))
                .withParkMillis(config.of(Keys.CLIENT_PARK_MILLIS))
                .withMaxTransactionBytes(limits.maxRequestBytes()),
            System::nanoTime,
            System::currentTimeMillis);
    parameters.follow("latency-monitor-threshold", front.latency()::thresholdMillis);
    int loops = config.of(Keys.CLIENT_EVENT_LOOPS);
    RespServer server =
        RespServer.start(
            new RespServer.Options(
                listen.bindAddress(),
                loops == 0 ? Math.max(1, Runtime.getRuntime().availableProcessors() / 2) : loops,
                limits,
                intake,
                front.replyMemory(),
                password == null,
                KEEP_ALIVE_SECONDS,
                node.tls().clients()),
            new ProtectedMode(
                front,
                () -> !access.isOpen(front) || node.tls().knowsItsClients(),
                () -> isProtected(config, node, views.get())));
    return new ClientServer(users, table, parameters, front, server, exchange, messages, tracked);
  }

  /** The features that have packages of their own, each with what it needs of the node. */
  private static List<NodeFeature> features(
      NodeConfig config,
      AccessRules access,
      ClusterReach cluster,
      MoveLinks moves,
      Exchange exchange,
      OtherNodes others,
      TrackingTable tracked) {
    return List.of(
        access,
        new ScriptCommands(cluster, ScriptCommands.TIMEOUT),
        new BlockingCommands(bytes(config, Keys.CLIENT_WAITING_MEBIBYTES)),
        new PubSubCommands(exchange, others),
        new TrackingCommands(tracked),
        new SlotMoveCommands(new SlotOperations(moves, System::currentTimeMillis)));
  }

  private static long bytes(NodeConfig config, Key<Integer> mebibytes) {
    return (long) config.of(mebibytes) << 20;
  }

  /**
   * From now on, what is published at any node is heard at all.
   *
   * @param peers brings it here; has no peers yet
   * @param links connections of their own that take it from here; have no peers yet
   */
  void exchangeMessages(PeerMesh peers, PeerMesh links, long incarnation) {
    MessageReceiver.serve(peers, exchange);
    messages.connect(loops().home(), links, incarnation);
  }

  /**
   * Subscribers and clients' caches hear what happens in these shards, none of which is open yet.
   */
  void listenTo(LocalShards shards) {
    shards.tell(new ShardMessages(exchange, messages), tracked);
    shards.onSlotsChanged(front.router()::refresh);
    shards.watchScripts(new ScriptCallViews(front));
    front.limitRepliesBy(shards::readBytes);
  }

  /** Whether this node refuses clients of other machines while it has no password. */
  private static boolean isProtected(NodeConfig config, RunningNode node, ClusterView view) {
    if (!config.of(Keys.CLIENT_PROTECTED_MODE)) {
      return false;
    }
    String set = view.settings().values().get(ProtectedMode.SETTING);
    if (set != null) {
      return set.equals("yes");
    }
    // The cluster is not formed, or not known yet.
    Membership membership = node.membership();
    return membership == null
        || membership.getPlan().getSettingsList().stream()
            .anyMatch(s -> s.getName().equals(ProtectedMode.SETTING));
  }

  /** Refuses what may grow the data while the heap or the disk is nearly full. */
  private record Guarded(RunningNode node) implements Admission {
    @Override
    public @Nullable Reply refusal(Command command) {
      // A script that hears OOM here still goes into the log, so for it the disk comes first.
      if (node.isShortOfMemory() && !(command.runsScript() && node.disk().isFull())) {
        return Meter.OUT_OF_MEMORY;
      }
      return node.disk().isFull() ? DISK_FULL : null;
    }

    /**
     * A request stands in the heap as it came and as its machine has read it, before the guard can
     * see either.
     */
    @Override
    public @Nullable Reply refusalOfLarge() {
      return 2 * node.door().front().intake().heldBytes() > node.memory().heapRoomBytes()
          ? Meter.OUT_OF_MEMORY
          : null;
    }
  }

  /** Every command, the node's and the data's. */
  CommandTable table() {
    return table;
  }

  ClusterUsers users() {
    return users;
  }

  Front front() {
    return front;
  }

  /** The threads of all sockets; rounds are driven and peers met on their home loop. */
  EventLoops loops() {
    return server.loops();
  }

  int connections() {
    return front.clients().count();
  }

  List<LocalNode.ClusterSetting> clusterSettings() {
    List<LocalNode.ClusterSetting> settings = new ArrayList<>();
    parameters
        .shared(front.router().table().view().featureLevel())
        .forEach((name, initial) -> settings.add(new Shared(name, initial)));
    return settings;
  }

  private final class Shared implements LocalNode.ClusterSetting {
    private final String name;
    private final String initial;

    Shared(String name, String initial) {
      this.name = name;
      this.initial = initial;
    }

    @Override
    public String name() {
      return name;
    }

    @Override
    public String defaultValue() {
      return initial;
    }

    @Override
    public String description() {
      if (name.equals(Meter.MAX_STEPS_SETTING)) {
        return "The work that one command, script or transaction may do, in steps of about 10 ns.";
      }
      return Stream.of(PlacementSetting.values())
          .filter(own -> own.key.equals(name))
          .map(own -> own.meaning)
          .findAny()
          .orElse("Redis's " + name + "; the same on all nodes.");
    }

    @Override
    public String normal(String value) {
      return parameters.normal(front, name, value);
    }
  }

  /** Waits until the replies that are due have left, or the time is over. */
  void drain(Duration timeout) {
    long deadline = System.nanoTime() + timeout.toNanos();
    // Leaderships are gone: requests in flight get their replies within an apply or are refused; a
    // moment is enough.
    while (front.intake().heldBytes() > 0 && System.nanoTime() - deadline < 0) {
      try {
        Thread.sleep(10);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return;
      }
    }
  }

  @Override
  public void close() {
    server.close();
  }
}
