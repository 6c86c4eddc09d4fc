package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.Flag.ADMIN;
import static io.flotilla.statemachine.command.Flag.ALLOW_BUSY;
import static io.flotilla.statemachine.command.Flag.FAST;
import static io.flotilla.statemachine.command.Flag.LOADING;
import static io.flotilla.statemachine.command.Flag.NOSCRIPT;
import static io.flotilla.statemachine.command.Flag.NO_MULTI;
import static io.flotilla.statemachine.command.Flag.READONLY;
import static io.flotilla.statemachine.command.Flag.STALE;

import io.flotilla.node.session.CommandBook.Bindings;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SlowLog;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Errors;
import io.flotilla.statemachine.command.Row;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;

/** The server itself: its time and role, what took long, and what only operators ask for. */
final class ServerCommands {
  static final List<Row> ROWS =
      List.of(
          Row.node("TIME")
              .since("2.6.0")
              .summary("Returns the server time.")
              .complexity("O(1)")
              .flags(LOADING, STALE, FAST)
              .tips("nondeterministic_output"),
          Row.node("ROLE")
              .since("2.8.12")
              .summary("Returns the replication role.")
              .complexity("O(1)")
              .flags(NOSCRIPT, LOADING, STALE, FAST)
              .categories(AclCategory.ADMIN, AclCategory.DANGEROUS),
          Row.node("LASTSAVE")
              .summary(
                  "Returns the Unix timestamp of the last successful save to disk: now, as every write is saved.")
              .complexity("O(1)")
              .flags(LOADING, STALE, FAST)
              .categories(AclCategory.ADMIN, AclCategory.DANGEROUS)
              .tips("nondeterministic_output"),
          Row.node("LOLWUT [VERSION version]")
              .since("5.0.0")
              .summary("Displays a flotilla and the version.")
              .complexity("O(1)")
              .flags(READONLY, FAST)
              .categories(AclCategory.READ),
          Row.node("MONITOR")
              .summary("Listens for all requests received by the server in real-time.")
              .complexity("O(1) for each of them")
              .flags(ADMIN, NOSCRIPT, LOADING, STALE),
          Row.node("SHUTDOWN [NOSAVE | SAVE] [NOW] [FORCE] [ABORT]")
              .summary("Stops the node.")
              .complexity("O(1)")
              .flags(ADMIN, NOSCRIPT, LOADING, STALE, NO_MULTI, ALLOW_BUSY),
          Row.container("MODULE")
              .since("4.0.0")
              .summary("A container for module commands.")
              .complexity("Depends on subcommand."),
          Row.node("MODULE LIST")
              .since("4.0.0")
              .summary("Returns the loaded modules: none.")
              .complexity("O(1)")
              .flags(ADMIN, NOSCRIPT)
              .tips("nondeterministic_output_order"),
          Row.node("MODULE HELP")
              .since("5.0.0")
              .summary("Returns helpful text about the different subcommands.")
              .complexity("O(1)")
              .flags(LOADING, STALE),
          Row.container("SLOWLOG")
              .since("2.2.12")
              .summary("A container for slow log commands.")
              .complexity("Depends on subcommand."),
          Row.node("SLOWLOG GET [count]")
              .since("2.2.12")
              .summary("Returns the slow log's entries.")
              .complexity("O(N) where N is the number of entries returned")
              .flags(ADMIN, LOADING, STALE)
              .tips("request_policy:all_nodes", "nondeterministic_output"),
          Row.node("SLOWLOG LEN")
              .since("2.2.12")
              .summary("Returns the number of entries in the slow log.")
              .complexity("O(1)")
              .flags(ADMIN, LOADING, STALE)
              .tips(
                  "request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"),
          Row.node("SLOWLOG RESET")
              .since("2.2.12")
              .summary("Clears all entries from the slow log.")
              .complexity("O(N) where N is the number of entries in the slowlog")
              .flags(ADMIN, LOADING, STALE)
              .tips("request_policy:all_nodes", "response_policy:all_succeeded"),
          Row.node("SLOWLOG HELP")
              .since("6.2.0")
              .summary("Returns helpful text about the different subcommands.")
              .complexity("O(1)")
              .flags(LOADING, STALE));

  private static final int DEFAULT_SLOWLOG_COUNT = 10;

  private final NodeFacts facts;

  ServerCommands(NodeFacts facts) {
    this.facts = facts;
  }

  void bind(Bindings bindings) {
    bindings
        .atOnce("time", Words.prompt(ServerCommands::time))
        .inTurn("role", Words.prompt(this::role))
        .atOnce(
            "lastsave",
            Words.prompt((session, argv) -> Reply.integer(session.front().wallMillis() / 1000)))
        .atOnce("lolwut", Words.prompt((session, argv) -> lolwut()))
        .inTurn("monitor", Words.prompt(ServerCommands::monitor))
        .inTurn("shutdown", Words.prompt(this::shutdown))
        .inTurn("slowlog|get", Words.prompt(ServerCommands::slowLog))
        .inTurn(
            "slowlog|len",
            Words.prompt((session, argv) -> Reply.integer(session.front().slowLog().length())))
        .inTurn(
            "slowlog|reset",
            Words.prompt((session, argv) -> {
              session.front().slowLog().reset();
              return Reply.OK;
            }))
        .atOnce("module|list", Words.prompt((session, argv) -> Reply.EMPTY_ARRAY));
  }

  private static Reply time(Session session, byte[][] argv) {
    long millis = session.front().wallMillis();
    return Reply.array(
        Reply.bulk(Long.toString(millis / 1000)), Reply.bulk(Long.toString(millis % 1000 * 1000)));
  }

  private Reply role(Session session, byte[][] argv) {
    return new Replication(facts, session.front().router().table()).role();
  }

  private Reply lolwut() {
    String boats =
        """
              |\\         |\\         |\\
              | \\        | \\        | \\
            __|__\\___  __|__\\___  __|__\\___
            \\_______/  \\_______/  \\_______/
        ~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~
        """;
    return Words.text(
        boats
            + "\nRedis ver. "
            + InfoCommand.REDIS_VERSION
            + ", Flotilla ver. "
            + facts.version()
            + "\n");
  }

  private static Reply monitor(Session session, byte[][] argv) {
    session.monitor();
    return Reply.OK;
  }

  private Reply shutdown(Session session, byte[][] argv) {
    boolean now = false;
    for (int i = 1; i < argv.length; i++) {
      switch (Words.upper(argv[i])) {
        case "NOSAVE",
            "SAVE",
            "FORCE" -> {} // every acknowledged write is on disk, whatever is said
        case "NOW" -> now = true;
        case "ABORT" -> {
          return Reply.error("ERR No shutdown in progress.");
        }
        default -> {
          return Errors.SYNTAX;
        }
      }
    }
    facts.shutDown(session.connection().remote(), !now);
    session.leave();
    return Reply.OK;
  }

  private static Reply slowLog(Session session, byte[][] argv) {
    int count = DEFAULT_SLOWLOG_COUNT;
    if (argv.length > 3) {
      return Errors.SYNTAX;
    }
    if (argv.length == 3) {
      Long asked = Words.integer(argv[2]);
      if (asked == null || asked < -1) {
        return Reply.error("ERR count should be greater than or equal to -1");
      }
      count = asked == -1 ? Integer.MAX_VALUE : (int) Math.min(asked, Integer.MAX_VALUE);
    }
    List<Reply> entries = new ArrayList<>();
    for (SlowLog.Entry entry : session.front().slowLog().latest(count)) {
      entries.add(
          Reply.array(
              Reply.integer(entry.id()),
              Reply.integer(entry.unixSeconds()),
              Reply.integer(entry.micros()),
              Reply.array(entry.arguments().stream().map(Reply::bulk).toList()),
              Reply.bulk(entry.client()),
              Reply.bulk(entry.name())));
    }
    return Reply.array(entries);
  }
}
