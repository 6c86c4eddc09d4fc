package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.CommandFlag.ADMIN;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.NOSCRIPT;
import static io.flotilla.statemachine.command.CommandFlag.STALE;

import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.clusterwide.PeerQueries.Query;
import io.flotilla.node.metrics.Sensitive;
import io.flotilla.node.resp.Protocol;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The DEBUG subcommands that test suites need, limited to those that cannot lose data or stall
 * other clients.
 */
final class DebugCommands {
  private static final Logger log = LoggerFactory.getLogger(DebugCommands.class);

  static final List<CommandSpec> SPECS =
      List.of(
          CommandSpec.node("DEBUG subcommand [argument ...]")
              .summary("A command for debugging.")
              .complexity("Depends on subcommand.")
              .flags(ADMIN, NOSCRIPT, LOADING, STALE));

  private static final long MAX_SLEEP_SECONDS = 3600;
  private static final int MAX_LOGGED_BYTES = 1024;

  private static final Reply NOT_ALLOWED =
      Reply.error(
          "ERR DEBUG command not allowed. Set client.debug-command to \"local\" or"
              + " \"yes\" in the node's configuration file, and restart the node.");

  private static final Reply HELP =
      Reply.array(
          """
          DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
          ERROR <text>
              Replies with this error.
          LOG <text>
              Writes the text to the node's log.
          PROTOCOL <type>
              Replies with a sample value of this RESP type.
          SET-ACTIVE-EXPIRE <0|1>
              With 0, the shards that this node leads keep expired keys in memory.
          SLEEP <seconds>
              Replies after this delay. Other connections are not blocked.
          PAUSE-CRON, QUICKLIST-PACKED-THRESHOLD, REPLYBUFFER
              Accepted without effect: Flotilla has no such mechanisms.
          HELP
              Print this help.
          """
              .lines()
              .<Reply>map(Reply.Simple::new)
              .toList());

  private final NodeInfo nodeInfo;
  private final PeerQueries queries;

  DebugCommands(NodeInfo nodeInfo, PeerQueries queries) {
    this.queries = queries;
    this.nodeInfo = nodeInfo;
  }

  void bind(Bindings bindings) {
    queries.serveNow(Query.ACTIVE_EXPIRE, request -> activeExpire(request.argv()[2]));
    bindings.inOrder("debug", (NodeCommand.Async) this::debug);
  }

  private void debug(Session session, byte[][] argv, NodeCommand.ReplyCallback later) {
    if (!isAllowed(session)) {
      later.complete(NOT_ALLOWED);
    } else if (argv.length == 3 && Ascii.equalsIgnoreCase(argv[1], "SLEEP")) {
      sleep(session, argv, later);
    } else if (argv.length == 3 && Ascii.equalsIgnoreCase(argv[1], "SET-ACTIVE-EXPIRE")) {
      queries.askAll(session, Query.ACTIVE_EXPIRE, argv, answers -> Reply.OK, later);
    } else {
      later.complete(execute(session, argv));
    }
  }

  private static boolean isAllowed(Session session) {
    String remote = session.connection().remote();
    return switch (session.context().settings().debugCommand()) {
      case NO -> false;
      case YES -> true;
      case LOCAL -> remote.startsWith("127.") || remote.startsWith("[0:0:0:0:0:0:0:1]");
    };
  }

  private Reply execute(Session session, byte[][] argv) {
    String subcommand = CommandUtils.upper(argv[1]);
    if (argv.length == 2 && subcommand.equals("HELP")) {
      return HELP;
    }
    if (argv.length == 4 && subcommand.equals("REPLYBUFFER")) {
      return Reply.OK;
    }
    if (argv.length != 3) {
      return unknown(argv);
    }
    return switch (subcommand) {
      case "ERROR" -> Reply.error(Ascii.text(argv[2]));
      case "LOG" -> logText(argv[2]);
      case "PROTOCOL" -> protocol(session, argv);
      case "PAUSE-CRON", "QUICKLIST-PACKED-THRESHOLD" -> Reply.OK;
      default -> unknown(argv);
    };
  }

  private static Reply unknown(byte[][] argv) {
    return Reply.error(
        "ERR unknown subcommand or wrong number of arguments for '"
            + Ascii.text(argv[1])
            + "'. Try DEBUG HELP.");
  }

  /** Counts as execution time, because DEBUG SLEEP is commonly used to test SLOWLOG and LATENCY. */
  private static void sleep(Session session, byte[][] argv, NodeCommand.ReplyCallback later) {
    double seconds = Doubles.parse(argv[2]);
    if (!(seconds >= 0 && seconds <= MAX_SLEEP_SECONDS)) {
      later.complete(unknown(argv));
      return;
    }
    long nanos = (long) (seconds * TimeUnit.SECONDS.toNanos(1));
    later.addExecutionTime(nanos);
    session.connection().loop().schedule(() -> later.complete(Reply.OK), nanos);
  }

  private static Reply logText(byte[] text) {
    String truncated = Ascii.text(Arrays.copyOf(text, Math.min(text.length, MAX_LOGGED_BYTES)));
    log.info("DEBUG LOG: {}", new Sensitive(truncated.replaceAll("[^ -~]", "?")));
    return Reply.OK;
  }

  private List<byte[]> activeExpire(byte[] value) {
    Long on = CommandUtils.integer(value);
    if (on == null) {
      throw new CommandException(RedisErrors.SYNTAX);
    }
    nodeInfo.pauseSweeps(on == 0);
    return List.of();
  }

  /** Returns a sample reply of the given type, for testing client libraries. */
  private static Reply protocol(Session session, byte[][] argv) {
    Reply one = Reply.integer(1);
    return switch (CommandUtils.upper(argv[2])) {
      case "STRING" -> Reply.bulk("Hello World");
      case "INTEGER" -> Reply.integer(12345);
      case "DOUBLE" -> new Reply.Double(3.141);
      case "NULL" -> Reply.NIL;
      case "ARRAY" -> Reply.array(Reply.ZERO, one, Reply.integer(2));
      case "SET" -> new Reply.Set(List.of(Reply.ZERO, one, Reply.integer(2)));
      case "MAP" ->
          new Reply.Map(
              List.of(
                  Reply.ZERO,
                  new Reply.Bool(false),
                  one,
                  new Reply.Bool(true),
                  Reply.integer(2),
                  new Reply.Bool(false)));
      case "PUSH" ->
          session.client().protocol() == Protocol.RESP3
              ? new Reply.Push(List.of(Reply.bulk("server-cpu-usage"), Reply.integer(42)))
              : Reply.error("ERR RESP2 is not supported by this command");
      case "BIGNUM" -> new Reply.BigNumber("1234567999999999999999999999999999999");
      case "TRUE" -> new Reply.Bool(true);
      case "FALSE" -> new Reply.Bool(false);
      case "VERBATIM" -> CommandUtils.text("This is a verbatim\nstring");
      default ->
          Reply.error(
              "ERR Wrong protocol type name. Please use one of the following:"
                  + " string|integer|double|null|array|set|map|attrib|push|verbatim|true|false");
    };
  }
}
