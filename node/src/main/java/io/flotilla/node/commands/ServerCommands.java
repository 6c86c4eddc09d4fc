package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.CommandFlag.ADMIN;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.NOSCRIPT;
import static io.flotilla.statemachine.command.CommandFlag.READONLY;
import static io.flotilla.statemachine.command.CommandFlag.STALE;

import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.ServerQuery;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTrait;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** Server commands: time, role, slow log and other operator commands. */
final class ServerCommands {
  static final List<CommandSpec> SPECS =
      List.of(
          CommandSpec.node("TIME")
              .since("2.6.0")
              .summary("Returns the server time.")
              .complexity("O(1)")
              .flags(LOADING, STALE, FAST)
              .tips("nondeterministic_output"),
          CommandSpec.node("ROLE")
              .since("2.8.12")
              .summary("Returns the replication role.")
              .complexity("O(1)")
              .flags(NOSCRIPT, LOADING, STALE, FAST)
              .categories(AclCategory.ADMIN, AclCategory.DANGEROUS),
          CommandSpec.node("LOLWUT [VERSION version]")
              .since("5.0.0")
              .summary("Displays a flotilla and the version.")
              .complexity("O(1)")
              .flags(READONLY, FAST)
              .categories(AclCategory.READ),
          CommandSpec.node("MONITOR")
              .traits(CommandTrait.NEEDS_OPEN_CONNECTION)
              .summary("Listens for all requests received by the server in real-time.")
              .complexity("O(1) per request")
              .flags(ADMIN, NOSCRIPT, LOADING, STALE),
          ShutdownCommand.SPEC,
          CommandSpec.container("MODULE")
              .since("4.0.0")
              .summary("A container for module commands.")
              .complexity("Depends on subcommand."),
          CommandSpec.node("MODULE LIST")
              .since("4.0.0")
              .summary("Returns the built-in modules.")
              .complexity("O(1)")
              .flags(ADMIN, NOSCRIPT)
              .tips("nondeterministic_output_order"),
          CommandSpec.node("MODULE HELP")
              .since("5.0.0")
              .summary("Returns helpful text about the different subcommands.")
              .complexity("O(1)")
              .flags(LOADING, STALE),
          CommandSpec.container("SLOWLOG")
              .since("2.2.12")
              .summary("A container for slow log commands.")
              .complexity("Depends on subcommand."),
          CommandSpec.node("SLOWLOG GET [count]")
              .since("2.2.12")
              .summary("Returns the slow log's entries.")
              .complexity("O(N) where N is the number of entries returned")
              .flags(ADMIN, LOADING, STALE)
              .tips("request_policy:all_nodes", "nondeterministic_output"),
          CommandSpec.node("SLOWLOG LEN")
              .since("2.2.12")
              .summary("Returns the number of entries in the slow log.")
              .complexity("O(1)")
              .flags(ADMIN, LOADING, STALE)
              .tips(
                  "request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"),
          CommandSpec.node("SLOWLOG RESET")
              .since("2.2.12")
              .summary("Clears all entries from the slow log.")
              .complexity("O(N) where N is the number of entries in the slowlog")
              .flags(ADMIN, LOADING, STALE)
              .tips("request_policy:all_nodes", "response_policy:all_succeeded"),
          CommandSpec.node("SLOWLOG HELP")
              .since("6.2.0")
              .summary("Returns helpful text about the different subcommands.")
              .complexity("O(1)")
              .flags(LOADING, STALE));

  private final NodeInfo nodeInfo;

  ServerCommands(NodeInfo nodeInfo) {
    this.nodeInfo = nodeInfo;
  }

  void bind(Bindings bindings) {
    bindings
        .immediate("time", CommandUtils.prompt(ServerCommands::time))
        .inOrder("role", CommandUtils.prompt(this::role))
        .immediate("lolwut", (ServerQuery) this::lolwut)
        .run("shutdown", new ShutdownCommand(nodeInfo))
        .immediate(
            "module|list",
            CommandUtils.prompt((session, argv) -> BuiltInModules.list(session.context())));
  }

  private static Reply time(Session session, byte[][] argv) {
    return Reply.time(session.context().wallMicros());
  }

  private Reply role(Session session, byte[][] argv) {
    return new ReplicationInfo(nodeInfo, session.context(), ClientPort.of(session)).role();
  }

  private Reply lolwut(SessionContext context, byte[][] argv) {
    if (argv.length > 2
        && Ascii.equalsIgnoreCase(argv[1], "VERSION")
        && !Integers.isStrict(argv[2])) {
      return RedisErrors.NOT_AN_INTEGER;
    }
    String boats =
        """
              |\\         |\\         |\\
              | \\        | \\        | \\
            __|__\\___  __|__\\___  __|__\\___
            \\_______/  \\_______/  \\_______/
        ~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~~
        """;
    return CommandUtils.text(
        boats
            + "\nRedis ver. "
            + CommandUtils.redisVersion(context)
            + ", Flotilla ver. "
            + nodeInfo.version()
            + "\n");
  }
}
