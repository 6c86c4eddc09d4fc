package io.flotilla.node.sentinel;

import static io.flotilla.node.sentinel.SentinelReplies.lowerCase;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.ClusterView.Node;
import io.flotilla.node.resp.Protocol;
import io.flotilla.node.session.ErrorReplies;
import io.flotilla.node.session.GlobMatchBudget;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The Sentinel port's commands that do not depend on the connection. Thread-safe. */
final class SentinelCommands {
  private static final Logger log = LoggerFactory.getLogger(SentinelCommands.class);

  private static final Reply NO_SUCH_MASTER = Reply.error("ERR No such master with that name");
  private static final Reply NEEDS_UPGRADE =
      Reply.error(
          "ERR the Sentinel port needs feature level 3; upgrade all nodes, then run 'flotilla upgrade finalize'");
  private static final Reply NOT_CONFIGURABLE =
      Reply.error(
          "ERR this Sentinel monitors only its own cluster and cannot be changed at run time; see the"
              + " settings sentinel.names, sentinel.password-file and listen.sentinel");
  private final Sentinel.Settings settings;
  private final MasterMonitor monitor;
  private final SentinelHost host;
  private final SentinelInfo info;

  SentinelCommands(
      Sentinel.Settings settings,
      MasterMonitor monitor,
      SentinelHost host,
      SentinelClients clients) {
    this.settings = settings;
    this.monitor = monitor;
    this.host = host;
    this.info = new SentinelInfo(settings, host, clients);
  }

  /** Returns the error for a subcommand that is not in the table. */
  static Reply unknownSubcommand(byte[][] argv) {
    return switch (lowerCase(argv[0]) + "|" + lowerCase(argv[1])) {
      case "sentinel|set", "sentinel|monitor", "sentinel|remove", "sentinel|reset" ->
          NOT_CONFIGURABLE;
      case "acl|setuser", "acl|deluser", "acl|getuser", "acl|list", "acl|users", "acl|log" ->
          Reply.error(
              "ERR this Sentinel has the named users of its cluster; send the command to the master");
      default -> ErrorReplies.unknownSubcommand(argv);
    };
  }

  /** Runs a command whose arity and permissions have been checked. */
  Reply execute(Command command, byte[][] argv) {
    if (command.fullName().endsWith("|help")) {
      return host.describe(command, argv);
    }
    return switch (lowerCase(argv[0])) {
      case "command" -> host.describe(command, argv);
      case "info" -> info.reply(monitor.view(), Stream.of(argv).skip(1).map(Ascii::text).toList());
      case "publish" -> Reply.error("ERR Only HELLO messages are accepted by Sentinel instances.");
      case "role" -> role();
      case "sentinel" -> sentinel(argv);
      default -> throw new AssertionError(command.fullName() + " has no implementation");
    };
  }

  /** Runs SENTINEL, under Redis's and Valkey's names of the subcommands. */
  private Reply sentinel(byte[][] argv) {
    SentinelView view = monitor.view();
    return switch (lowerCase(argv[1])) {
      case "get-master-addr-by-name", "get-primary-addr-by-name" ->
          forMaster(view, argv, Reply.NIL_ARRAY, SentinelCommands::address);
      case "master", "primary" ->
          forMaster(
              view,
              argv,
              NO_SUCH_MASTER,
              master -> SentinelReplies.master(view, Ascii.text(argv[2]), master));
      case "masters", "primaries" -> masters(view);
      case "replicas", "slaves" ->
          forMaster(view, argv, NO_SUCH_MASTER, master -> replicas(view, master));
      case "sentinels" -> forMaster(view, argv, NO_SUCH_MASTER, master -> sentinels(view));
      case "ckquorum" -> forMaster(view, argv, NO_SUCH_MASTER, master -> checkQuorum(view));
      case "failover" -> forMaster(view, argv, NO_SUCH_MASTER, master -> failOver());
      case "myid" -> Reply.bulk(view.self().hex());
      case "config" -> config(view, argv);
      case "flushconfig" -> Reply.OK;
      case "pending-scripts" -> Reply.EMPTY_ARRAY;
      default -> ErrorReplies.unknownSubcommand(argv);
    };
  }

  /** Runs a subcommand whose only argument is a master name. */
  private Reply forMaster(
      SentinelView view, byte[][] argv, Reply ifUnknown, Function<Node, Reply> command) {

    if (!view.isEnabled()) {
      return NEEDS_UPGRADE;
    }
    Node master = view.master();
    return master != null && settings.names().contains(Ascii.text(argv[2]))
        ? command.apply(master)
        : ifUnknown;
  }

  private Reply replicas(SentinelView view, Node master) {
    return Reply.array(
        view.replicas().stream()
            .map(node -> SentinelReplies.replica(view, node, master, host.offset(node.id())))
            .toList());
  }

  private static Reply config(SentinelView view, byte[][] argv) {
    return switch (lowerCase(argv[2])) {
      case "get" -> GlobMatchBudget.run(budget -> matching(parameters(view), argv, budget));
      case "set" -> NOT_CONFIGURABLE;
      default ->
          Reply.error(
              "ERR Only SENTINEL CONFIG GET <param> [<param> <param> ...] / SET <param> <value>"
                  + " [<param> <value> ...] are supported.");
    };
  }

  /** Addresses are announced as they are configured, and Sentinels do not log in to each other. */
  private static Map<String, String> parameters(SentinelView view) {
    Node self = view.cluster().node(view.self());
    Endpoint address = self == null ? null : self.sentinel();
    Map<String, String> values = new LinkedHashMap<>();
    values.put("resolve-hostnames", "yes");
    values.put("announce-hostnames", "yes");
    values.put("announce-ip", address == null ? "" : address.host());
    values.put("announce-port", address == null ? "0" : Integer.toString(address.port()));
    values.put("sentinel-user", "");
    values.put("sentinel-pass", "");
    values.put(
        "loglevel", log.isDebugEnabled() ? "debug" : log.isInfoEnabled() ? "notice" : "warning");
    return values;
  }

  private static Reply matching(Map<String, String> values, byte[][] argv, GlobMatchBudget budget) {
    List<Glob> patterns = Stream.of(argv).skip(3).map(each -> new Glob(each, true)).toList();
    return new Reply.Map(
        values.entrySet().stream()
            .filter(each ->
                patterns.stream()
                    .anyMatch(glob -> budget.matches(glob, Ascii.bytes(each.getKey()))))
            .flatMap(each -> Stream.of(each.getKey(), each.getValue()))
            .map(Reply::bulk)
            .toList());
  }

  private static Reply address(Node master) {
    Endpoint plain = Objects.requireNonNull(master.plain());
    return Reply.array(Reply.bulk(plain.host()), Reply.bulk(Integer.toString(plain.port())));
  }

  private Reply masters(SentinelView view) {
    Node master = view.master();
    if (master == null) {
      return view.isEnabled() ? Reply.EMPTY_ARRAY : NEEDS_UPGRADE;
    }
    return Reply.array(
        settings.names().stream().map(name -> SentinelReplies.master(view, name, master)).toList());
  }

  private static Reply sentinels(SentinelView view) {
    return Reply.array(
        view.otherSentinels().stream().map(node -> SentinelReplies.sentinel(view, node)).toList());
  }

  private static Reply checkQuorum(SentinelView view) {
    String usable =
        (1 + view.otherSentinels().stream().filter(node -> !view.isDown(node)).count())
            + " usable Sentinels. ";
    return view.hearsMetadataQuorum()
        ? new Reply.Simple("OK " + usable + "Quorum and failover authorization can be reached")
        : Reply.error(
            "NOQUORUM "
                + usable
                + "Not enough available Sentinels to reach the majority and authorize a failover");
  }

  /** As in Redis, the reply does not wait for the change. */
  private Reply failOver() {
    return switch (monitor.failOver()) {
      case STARTED -> Reply.OK;
      case IN_PROGRESS -> Reply.error("INPROG Failover already in progress");
      case NO_SUCCESSOR -> Reply.error("NOGOODSLAVE No suitable replica to promote");
    };
  }

  private Reply role() {
    return Reply.array(
        Reply.bulk("sentinel"), Reply.array(settings.names().stream().map(Reply::bulk).toList()));
  }

  /** Returns the reply to HELLO. */
  Reply greeting(Protocol protocol, long clientId) {
    return new Reply.Map(
        List.of(
            Reply.bulk("server"), Reply.bulk("redis"),
            Reply.bulk("version"), Reply.bulk(monitor.view().redisVersion()),
            Reply.bulk("proto"), Reply.integer(protocol.version()),
            Reply.bulk("id"), Reply.integer(clientId),
            Reply.bulk("mode"), Reply.bulk("sentinel"),
            Reply.bulk("modules"), Reply.EMPTY_ARRAY));
  }
}
