package io.flotilla.node.commands;

import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.clusterwide.PeerQueries.Query;
import io.flotilla.node.clusterwide.PeerQueries.Request;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.ErrorReplies;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.ScriptCommand;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.node.session.SessionSettings;
import io.flotilla.node.session.stats.SlowLog;
import io.flotilla.node.shard.hooks.NodeCall;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * SLOWLOG, and Valkey's COMMANDLOG, which adds similar logs of large requests and large replies.
 *
 * <p>At the plain port, the logs of all nodes are merged by time. An entry's ID is the number of
 * entries that these nodes logged before it.
 */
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

  private static final byte[] SLOW = Ascii.bytes("SLOW");
  private static final byte[] DEFAULT_COUNT = Ascii.bytes("10");

  /** An answer has the numbers of added and of present entries, followed by the entries. */
  private static final int HEADER_ELEMENTS = 2;

  private record Log(SlowLog entries, int maxLength) {}

  private final PeerQueries queries;

  CommandLogCommands(PeerQueries queries) {
    this.queries = queries;
  }

  private static CommandSpec spec(String syntax, String summary) {
    return CommandSpec.node("COMMANDLOG " + syntax)
        .since("8.1.0")
        .level(FeatureLevel.REDIS_8)
        .summary(summary)
        .complexity("O(N) where N is the number of entries returned or removed")
        .flags(CommandFlag.LOADING, CommandFlag.STALE);
  }

  void bind(Bindings bindings) {
    queries.serveNow(Query.COMMAND_LOG_GET, CommandLogCommands::excerpt);
    queries.serveNow(
        Query.COMMAND_LOG_RESET,
        request -> {
          log(request.context(), request.argv()[0]).entries().reset();
          return List.of();
        });
    Map<String, NodeCommand.Async> handlers =
        Map.of(
            "commandlog|get", (session, argv, later) -> get(session, argv[3], argv[2], later),
            "commandlog|len", (session, argv, later) -> length(session, argv[2], later),
            "commandlog|reset", (session, argv, later) -> reset(session, argv[2], later),
            "slowlog|get", this::getSlow,
            "slowlog|len", (session, argv, later) -> length(session, SLOW, later),
            "slowlog|reset", (session, argv, later) -> reset(session, SLOW, later));
    handlers.forEach(bindings::inOrder);
    bindings
        .forScripts("slowlog|get", (context, call) -> getInScript(context, call.argv()))
        .forScripts(
            "slowlog|len", (context, call) -> Reply.integer(context.slowLog().latest(0).length()))
        .forScripts("slowlog|reset", new ResetInScript());
  }

  /** A script cannot wait for other nodes, so it reads the log of the node that runs it. */
  private static Reply getInScript(SessionContext context, byte[][] argv) {
    if (argv.length > 3) {
      return ErrorReplies.tooManyArguments(argv);
    }
    Long given = CommandUtils.integer(argv.length == 3 ? argv[2] : DEFAULT_COUNT);
    if (given == null || given < -1) {
      return BAD_COUNT;
    }
    long count = given == -1 ? Long.MAX_VALUE : given;
    return merged(List.of(encode(context.slowLog().latest(count))), count);
  }

  private static final class ResetInScript implements ScriptCommand {
    @Override
    public Reply reply(SessionContext context, NodeCall call) {
      return Reply.OK;
    }

    @Override
    public void apply(SessionContext context) {
      context.slowLog().reset();
    }
  }

  private static Log log(SessionContext context, byte[] type) {
    SessionSettings settings = context.settings();
    return switch (CommandUtils.upper(type)) {
      case "SLOW" -> new Log(context.slowLog(), settings.slowLogLength());
      case "LARGE-REQUEST" ->
          new Log(context.largeRequestLog(), settings.largeRequestLog().maxLength());
      case "LARGE-REPLY" -> new Log(context.largeReplyLog(), settings.largeReplyLog().maxLength());
      default ->
          throw new CommandException(
              "ERR type should be one of the following: slow, large-request, large-reply");
    };
  }

  private void getSlow(Session session, byte[][] argv, ReplyCallback later) {
    if (argv.length > 3) {
      later.complete(ErrorReplies.tooManyArguments(argv));
    } else {
      get(session, SLOW, argv.length == 3 ? argv[2] : DEFAULT_COUNT, later);
    }
  }

  private void get(Session session, byte[] type, byte[] countArgument, ReplyCallback later) {
    Long given = CommandUtils.integer(countArgument);
    if (given == null || given < -1) {
      later.complete(BAD_COUNT);
      return;
    }
    long count = given == -1 ? Long.MAX_VALUE : given;
    queries.askAll(
        session,
        Query.COMMAND_LOG_GET,
        new byte[][] {type, PeerQueries.element(count)},
        answers -> merged(answers, Math.min(count, mergedLength(session, type, answers))),
        later);
  }

  private void length(Session session, byte[] type, ReplyCallback later) {
    queries.askAll(
        session,
        Query.COMMAND_LOG_GET,
        new byte[][] {type, PeerQueries.element(0)},
        answers -> Reply.integer(mergedLength(session, type, answers)),
        later);
  }

  private void reset(Session session, byte[] type, ReplyCallback later) {
    queries.askAll(
        session, Query.COMMAND_LOG_RESET, new byte[][] {type}, answers -> Reply.OK, later);
    if (session.isPlain()) {
      later.recordTime(); // before the commands that run while the other nodes respond
    }
  }

  private static long mergedLength(Session session, byte[] type, List<List<byte[]>> answers) {
    return Math.min(PeerQueries.sum(answers, 1), log(session.context(), type).maxLength());
  }

  private static List<byte[]> excerpt(Request request) {
    byte[][] argv = request.argv();
    return encode(log(request.context(), argv[0]).entries().latest(PeerQueries.number(argv[1])));
  }

  private static List<byte[]> encode(SlowLog.Excerpt excerpt) {
    List<byte[]> answer = new ArrayList<>();
    answer.add(PeerQueries.element(excerpt.added()));
    answer.add(PeerQueries.element(excerpt.length()));
    for (SlowLog.Entry entry : excerpt.entries()) {
      ByteSink sink = new ByteSink(128).signed(entry.unixMicros()).signed(entry.amount());
      sink.varint(entry.arguments().size());
      entry.arguments().forEach(sink::block);
      answer.add(
          sink.block(Ascii.bytes(entry.client())).block(Ascii.bytes(entry.name())).toByteArray());
    }
    return answer;
  }

  private static SlowLog.Entry decode(byte[] element) {
    ByteSource source = new ByteSource(element);
    return new SlowLog.Entry(
        source.signed(),
        source.signed(),
        Stream.generate(source::block).limit(source.count(1)).toList(),
        Ascii.text(source.block()),
        Ascii.text(source.block()));
  }

  private static Reply merged(List<List<byte[]>> answers, long count) {
    List<SlowLog.Entry> newest =
        answers.stream()
            .flatMap(answer -> answer.stream().skip(HEADER_ELEMENTS))
            .map(CommandLogCommands::decode)
            .sorted(Comparator.comparingLong(SlowLog.Entry::unixMicros).reversed())
            .limit(count)
            .toList();
    long lastId = PeerQueries.sum(answers, 0) - 1;
    return Reply.array(
        IntStream.range(0, newest.size())
            .mapToObj(i -> describe(lastId - i, newest.get(i)))
            .toList());
  }

  private static Reply describe(long id, SlowLog.Entry entry) {
    return Reply.array(
        Reply.integer(id),
        Reply.integer(TimeUnit.MICROSECONDS.toSeconds(entry.unixMicros())),
        Reply.integer(entry.amount()),
        Reply.array(entry.arguments().stream().map(Reply::bulk).toList()),
        Reply.bulk(entry.client()),
        Reply.bulk(entry.name()));
  }
}
