package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.Flag.ADMIN;
import static io.flotilla.statemachine.command.Flag.LOADING;
import static io.flotilla.statemachine.command.Flag.NOSCRIPT;
import static io.flotilla.statemachine.command.Flag.STALE;

import io.flotilla.node.resp.Protocol;
import io.flotilla.node.session.CommandBook.Bindings;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.command.Errors;
import io.flotilla.statemachine.command.Row;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * DEBUG, as far as it can neither lose data nor hold up another client: what test suites ask for.
 */
final class DebugCommands {
  private static final Logger log = LoggerFactory.getLogger(DebugCommands.class);

  static final List<Row> ROWS =
      List.of(
          Row.node("DEBUG subcommand [argument ...]")
              .summary("A command for debugging.")
              .complexity("Depends on subcommand.")
              .flags(ADMIN, NOSCRIPT, LOADING, STALE));

  private static final long MAX_SLEEP_SECONDS = 3600;
  private static final int MAX_LOGGED_BYTES = 1024;

  private static final Reply NOT_ALLOWED =
      Reply.error(
          "ERR DEBUG command not allowed. Set client.debug-command to \"local\" or \"yes\" in the node's file, and restart the node.");

  private static final Reply HELP =
      Reply.array(
          """
          DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
          ERROR <text>
              Answers with this error.
          LOG <text>
              Writes the text to the node's log.
          PROTOCOL <type>
              Answers with a sample of this type of reply.
          SET-ACTIVE-EXPIRE <0|1>
              With 0, the shards that this node leads keep expired keys in memory.
          SLEEP <seconds>
              Answers after this time. Other connections go on.
          PAUSE-CRON, QUICKLIST-PACKED-THRESHOLD, REPLYBUFFER
              Accepted without effect: they tune what Flotilla does not have.
          HELP
              Print this help.
          """
              .lines()
              .<Reply>map(Reply.Simple::new)
              .toList());

  private final NodeFacts facts;

  DebugCommands(NodeFacts facts) {
    this.facts = facts;
  }

  void bind(Bindings bindings) {
    bindings.inTurn("debug", (NodeCommand.Slow) this::debug);
  }

  private void debug(Session session, byte[][] argv, NodeCommand.Later later) {
    if (!isAllowed(session)) {
      later.answer(NOT_ALLOWED);
    } else if (argv.length == 3 && Ascii.spells(argv[1], "SLEEP")) {
      sleep(session, argv, later);
    } else {
      later.answer(answer(session, argv));
    }
  }

  private static boolean isAllowed(Session session) {
    String remote = session.connection().remote();
    return switch (session.front().settings().debugCommand()) {
      case NO -> false;
      case YES -> true;
      case LOCAL -> remote.startsWith("127.") || remote.startsWith("[0:0:0:0:0:0:0:1]");
    };
  }

  private Reply answer(Session session, byte[][] argv) {
    String word = Words.upper(argv[1]);
    if (argv.length == 2 && word.equals("HELP")) {
      return HELP;
    }
    if (argv.length == 4 && word.equals("REPLYBUFFER")) {
      return Reply.OK;
    }
    if (argv.length != 3) {
      return unknown(argv);
    }
    return switch (word) {
      case "ERROR" -> Reply.error(Ascii.text(argv[2]));
      case "LOG" -> note(argv[2]);
      case "PROTOCOL" -> protocol(session, argv);
      case "SET-ACTIVE-EXPIRE" -> activeExpire(argv[2]);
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

  /** Counts as work, since it is how people try SLOWLOG and LATENCY. */
  private static void sleep(Session session, byte[][] argv, NodeCommand.Later later) {
    double seconds = Doubles.parse(argv[2]);
    if (!(seconds >= 0 && seconds <= MAX_SLEEP_SECONDS)) {
      later.answer(unknown(argv));
      return;
    }
    long nanos = (long) (seconds * TimeUnit.SECONDS.toNanos(1));
    later.ran(nanos);
    session.connection().loop().schedule(() -> later.answer(Reply.OK), nanos);
  }

  private static Reply note(byte[] text) {
    String brief = Ascii.text(Arrays.copyOf(text, Math.min(text.length, MAX_LOGGED_BYTES)));
    log.info("DEBUG LOG: {}", brief.replaceAll("[^ -~]", "?"));
    return Reply.OK;
  }

  private Reply activeExpire(byte[] value) {
    Long on = Words.integer(value);
    if (on == null) {
      return Errors.SYNTAX;
    }
    facts.holdSweeps(on == 0);
    return Reply.OK;
  }

  /** One reply of each kind, for those who write clients. */
  private static Reply protocol(Session session, byte[][] argv) {
    Reply one = Reply.integer(1);
    return switch (Words.upper(argv[2])) {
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
      case "VERBATIM" -> Words.text("This is a verbatim\nstring");
      default ->
          Reply.error(
              "ERR Wrong protocol type name. Please use one of the following:"
                  + " string|integer|double|null|array|set|map|attrib|push|verbatim|true|false");
    };
  }
}
