package io.flotilla.node.sentinel;

import static io.flotilla.node.sentinel.SentinelReplies.help;
import static io.flotilla.node.sentinel.SentinelReplies.lowerCase;
import static io.flotilla.node.sentinel.SentinelReplies.wrongArity;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.ClusterView.Node;
import io.flotilla.node.resp.Protocol;
import io.flotilla.node.session.ErrorReplies;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The Sentinel port's commands that do not depend on the connection. Thread-safe. */
final class SentinelCommands {
  private static final Reply NO_SUCH_MASTER = Reply.error("ERR No such master with that name");
  private static final Reply NEEDS_UPGRADE =
      Reply.error(
          "ERR the Sentinel port needs feature level 3; upgrade all nodes, then run 'flotilla upgrade finalize'");
  private static final Reply NOT_CONFIGURABLE =
      Reply.error(
          "ERR this Sentinel monitors only its own cluster and cannot be changed at run time; see the"
              + " settings sentinel.names, sentinel.password-file and listen.sentinel");
  private static final Reply HELP =
      help(
          "SENTINEL",
          "CKQUORUM <master-name>",
          "Checks whether enough nodes respond for the master to be replaced.",
          "FAILOVER <master-name>",
          "Names another node as the master. No data or leadership moves.",
          "GET-MASTER-ADDR-BY-NAME <master-name>",
          "Returns the host and the plain port of the master.",
          "MASTER <master-name>",
          "Describes the master.",
          "MASTERS",
          "Describes the master under each of its names.",
          "MYID",
          "Returns the ID of this node.",
          "REPLICAS <master-name>",
          "Returns an empty list: no node is read-only.",
          "SENTINELS <master-name>",
          "Describes the other nodes that have a Sentinel port.");

  private final Sentinel.Settings settings;
  private final MasterMonitor monitor;
  private final IntSupplier clientCount;

  SentinelCommands(Sentinel.Settings settings, MasterMonitor monitor, IntSupplier clientCount) {
    this.settings = settings;
    this.monitor = monitor;
    this.clientCount = clientCount;
  }

  /** Runs SENTINEL, under Redis's and Valkey's names of the subcommands. */
  Reply sentinel(byte[][] argv) {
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
      case "masters", "primaries" -> argv.length == 2 ? masters(view) : wrongSubcommandArity(argv);
      case "replicas", "slaves" ->
          forMaster(view, argv, NO_SUCH_MASTER, master -> Reply.EMPTY_ARRAY);
      case "sentinels" -> forMaster(view, argv, NO_SUCH_MASTER, master -> sentinels(view));
      case "ckquorum" -> forMaster(view, argv, NO_SUCH_MASTER, master -> checkQuorum(view));
      case "failover" -> forMaster(view, argv, NO_SUCH_MASTER, master -> failOver());
      case "myid" -> argv.length == 2 ? Reply.bulk(view.self().hex()) : wrongSubcommandArity(argv);
      case "set", "monitor", "remove", "reset", "config", "flushconfig" -> NOT_CONFIGURABLE;
      case "help" -> HELP;
      default -> ErrorReplies.unknownSubcommand(argv);
    };
  }

  /** Runs a subcommand whose only argument is a master name. */
  private Reply forMaster(
      SentinelView view, byte[][] argv, Reply ifUnknown, Function<Node, Reply> command) {
    if (argv.length != 3) {
      return wrongSubcommandArity(argv);
    }
    if (!view.isEnabled()) {
      return NEEDS_UPGRADE;
    }
    Node master = view.master();
    return master != null && settings.names().contains(Ascii.text(argv[2]))
        ? command.apply(master)
        : ifUnknown;
  }

  private static Reply wrongSubcommandArity(byte[][] argv) {
    return wrongArity("sentinel|" + lowerCase(argv[1]));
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

  Reply role() {
    return Reply.array(
        Reply.bulk("sentinel"), Reply.array(settings.names().stream().map(Reply::bulk).toList()));
  }

  /** Returns the reply to HELLO. */
  Reply greeting(Protocol protocol, long clientId) {
    return new Reply.Map(
        List.of(
            Reply.bulk("server"), Reply.bulk("redis"),
            Reply.bulk("version"), Reply.bulk(version(monitor.view())),
            Reply.bulk("proto"), Reply.integer(protocol.version()),
            Reply.bulk("id"), Reply.integer(clientId),
            Reply.bulk("mode"), Reply.bulk("sentinel"),
            Reply.bulk("modules"), Reply.EMPTY_ARRAY));
  }

  private static String version(SentinelView view) {
    return ClusterSettings.redisVersion(
            view.cluster().settings().values(), view.cluster().featureLevel())
        .toString();
  }

  /** Runs INFO with these section names. */
  Reply info(List<String> requested) {
    SentinelView view = monitor.view();
    Map<String, List<String>> sections = new LinkedHashMap<>();
    sections.put(
        "Server",
        List.of(
            "redis_version:" + version(view),
            "redis_mode:sentinel",
            "process_id:" + ProcessHandle.current().pid(),
            "run_id:" + view.self().hex(),
            "tcp_port:" + settings.port()));
    sections.put(
        "Clients",
        List.of(
            "connected_clients:" + clientCount.getAsInt(), "maxclients:" + settings.maxClients()));
    sections.put("Sentinel", sentinelSection(view));
    Predicate<String> isRequested = name -> requested.stream().anyMatch(name::equalsIgnoreCase);
    boolean all =
        requested.isEmpty() || Stream.of("all", "default", "everything").anyMatch(isRequested);
    String text =
        sections.entrySet().stream()
            .filter(section -> all || isRequested.test(section.getKey()))
            .map(section ->
                "# " + section.getKey() + "\r\n" + String.join("\r\n", section.getValue()) + "\r\n")
            .collect(Collectors.joining("\r\n"));
    return new Reply.Verbatim("txt", Ascii.bytes(text));
  }

  private List<String> sentinelSection(SentinelView view) {
    Node master = view.master();
    List<String> lines = new ArrayList<>();
    lines.add("sentinel_masters:" + (master == null ? 0 : settings.names().size()));
    lines.add("sentinel_tilt:0");
    for (int i = 0; master != null && i < settings.names().size(); i++) {
      lines.add(
          "master"
              + i
              + ":name="
              + settings.names().get(i)
              + ",status="
              + (view.isDown(master) ? "sdown" : "ok")
              + ",address="
              + master.plain()
              + ",slaves=0,sentinels="
              + (view.otherSentinels().size() + 1));
    }
    return lines;
  }
}
