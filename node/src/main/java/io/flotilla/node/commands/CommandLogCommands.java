package io.flotilla.node.commands;

import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.stats.SlowLog;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.function.Function;
import java.util.function.IntFunction;

/** Valkey's COMMANDLOG: the slow log, and similar logs of large requests and large replies. */
final class CommandLogCommands {
  private static final String TYPE = "<SLOW | LARGE-REQUEST | LARGE-REPLY>";

  static final List<CommandSpec> SPECS =
      List.of(
          CommandSpec.container("COMMANDLOG")
              .since("8.1.0")
              .level(FeatureLevel.REDIS_8)
              .summary("A container for the logs of slow commands, large requests and replies.")
              .complexity("Depends on subcommand."),
          spec("GET count " + TYPE, "Returns the newest entries of a log.")
              .flags(CommandFlag.ADMIN)
              .tips("request_policy:all_nodes", "nondeterministic_output"),
          spec("LEN " + TYPE, "Returns the number of entries in a log.")
              .flags(CommandFlag.ADMIN)
              .tips(
                  "request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"),
          spec("RESET " + TYPE, "Removes all entries from a log.")
              .flags(CommandFlag.ADMIN)
              .tips("request_policy:all_nodes", "response_policy:all_succeeded"),
          spec("HELP", "Lists the subcommands."));

  private static final Reply BAD_COUNT =
      Reply.error("ERR count should be greater than or equal to -1");

  private CommandLogCommands() {}

  private static CommandSpec spec(String syntax, String summary) {
    return CommandSpec.node("COMMANDLOG " + syntax)
        .since("8.1.0")
        .level(FeatureLevel.REDIS_8)
        .summary(summary)
        .complexity("O(N) where N is the number of entries returned or removed")
        .flags(CommandFlag.LOADING, CommandFlag.STALE);
  }

  static void bind(Bindings bindings) {
    bindings
        .inOrder(
            "commandlog|get",
            CommandUtils.prompt((session, argv) ->
                withCount(argv[2], count -> withLog(session, argv[3], log -> entries(log, count)))))
        .inOrder(
            "commandlog|len",
            CommandUtils.prompt(
                (session, argv) -> withLog(session, argv[2], log -> Reply.integer(log.length()))))
        .inOrder(
            "commandlog|reset",
            CommandUtils.prompt(
                (session, argv) -> withLog(session, argv[2], CommandLogCommands::reset)));
  }

  private static Reply reset(SlowLog log) {
    log.reset();
    return Reply.OK;
  }

  private static Reply withLog(Session session, byte[] type, Function<SlowLog, Reply> handler) {
    return switch (CommandUtils.upper(type)) {
      case "SLOW" -> handler.apply(session.context().slowLog());
      case "LARGE-REQUEST" -> handler.apply(session.context().largeRequestLog());
      case "LARGE-REPLY" -> handler.apply(session.context().largeReplyLog());
      default ->
          Reply.error("ERR type should be one of the following: slow, large-request, large-reply");
    };
  }

  /** Computes the reply from a number of entries, for which -1 means all. */
  static Reply withCount(byte[] argument, IntFunction<Reply> handler) {
    Long count = CommandUtils.integer(argument);
    if (count == null || count < -1) {
      return BAD_COUNT;
    }
    return handler.apply(
        count == -1 ? Integer.MAX_VALUE : (int) Math.min(count, Integer.MAX_VALUE));
  }

  /** Returns the newest entries of a log. */
  static Reply entries(SlowLog log, int count) {
    return Reply.array(log.latest(count).stream().map(CommandLogCommands::describe).toList());
  }

  private static Reply describe(SlowLog.Entry entry) {
    return Reply.array(
        Reply.integer(entry.id()),
        Reply.integer(entry.unixSeconds()),
        Reply.integer(entry.amount()),
        Reply.array(entry.arguments().stream().map(Reply::bulk).toList()),
        Reply.bulk(entry.client()),
        Reply.bulk(entry.name()));
  }
}
