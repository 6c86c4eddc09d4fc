package io.flotilla.node.sentinel;

import static io.flotilla.statemachine.command.AclCategory.CONNECTION;
import static io.flotilla.statemachine.command.AclCategory.DANGEROUS;
import static io.flotilla.statemachine.command.CommandFlag.ADMIN;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandFlag.NO_AUTH;
import static io.flotilla.statemachine.command.CommandFlag.PUBSUB;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.CommandTrait;
import java.util.List;

/** The commands of the Sentinel port, with the ACL categories that they have in Redis Sentinel. */
public final class SentinelTable {
  private static final String HELP = "Lists the subcommands.";

  private static final List<CommandSpec> CONNECTION_SPECS =
      List.of(
          spec("AUTH [username] password", "Authenticates the connection.").flags(NO_AUTH, FAST),
          spec("HELLO [protover [AUTH username password] [SETNAME name]]", "Selects the protocol.")
              .flags(NO_AUTH, FAST),
          spec("PING [message]", "Tests the connection.").flags(FAST),
          spec("QUIT", "Closes the connection.").arity(-1).flags(NO_AUTH, FAST),
          CommandSpec.container("CLIENT").summary("Manages the clients of this Sentinel."),
          spec("CLIENT GETNAME", "Returns the name of this connection."),
          spec("CLIENT HELP", HELP),
          spec("CLIENT ID", "Returns the ID of this connection."),
          spec("CLIENT INFO", "Describes this connection."),
          admin(
              "CLIENT KILL filter [value ...]",
              "Closes connections by ID, ADDR, LADDR, USER or TYPE."),
          admin("CLIENT LIST [TYPE type | ID id [id ...]]", "Describes the connections."),
          spec(
              "CLIENT SETINFO attribute value",
              "Sets the name or version of the client's library."),
          spec("CLIENT SETNAME name", "Names this connection."),
          spec("COMMAND [subcommand [argument ...]]", "Describes all commands."),
          spec("COMMAND COUNT", "Counts the commands."),
          spec("COMMAND DOCS [name ...]", "Documents commands."),
          spec("COMMAND HELP", HELP),
          spec("COMMAND INFO [name ...]", "Describes commands."),
          spec("COMMAND LIST [FILTERBY filter value]", "Lists the names of the commands."));

  private static final List<CommandSpec> SERVER_SPECS =
      List.of(
          CommandSpec.container("ACL").summary("Describes the user of this connection."),
          spec("ACL HELP", HELP),
          spec("ACL WHOAMI", "Returns the username. The client port manages the users."),
          spec("INFO [section ...]", "Describes this Sentinel.").categories(DANGEROUS),
          spec("ROLE", "Returns the master names.")
              .flags(FAST)
              .categories(AclCategory.ADMIN, DANGEROUS));

  private static final List<CommandSpec> PUBSUB_SPECS =
      List.of(
          spec("SUBSCRIBE channel [channel ...]", "Listens for events.")
              .flags(PUBSUB)
              .traits(CommandTrait.SUBSCRIBES_TO_CHANNELS),
          spec("PSUBSCRIBE pattern [pattern ...]", "Listens for events by pattern.")
              .flags(PUBSUB)
              .traits(CommandTrait.SUBSCRIBES_TO_PATTERNS),
          spec("UNSUBSCRIBE [channel ...]", "Ends subscriptions to channels.").flags(PUBSUB),
          spec("PUNSUBSCRIBE [pattern ...]", "Ends subscriptions to patterns.").flags(PUBSUB),
          spec("PUBLISH channel message", "Fails: only Sentinels publish.").flags(PUBSUB, FAST));

  private static final List<CommandSpec> SENTINEL_SPECS =
      List.of(
          CommandSpec.container("SENTINEL")
              .summary("Finds the master and its replicas.")
              .flags(ADMIN),
          admin(
              "SENTINEL CKQUORUM name",
              "Checks whether enough nodes respond to replace the master."),
          admin("SENTINEL CONFIG action pattern [pattern ...]", "With GET, returns settings."),
          admin("SENTINEL FAILOVER name", "Names another master. No data or leadership moves."),
          admin("SENTINEL FLUSHCONFIG", "Confirms that the master is recorded on disk."),
          admin(
              "SENTINEL GET-MASTER-ADDR-BY-NAME name", "Returns the master's host and plain port."),
          admin("SENTINEL GET-PRIMARY-ADDR-BY-NAME name", "Same as GET-MASTER-ADDR-BY-NAME."),
          spec("SENTINEL HELP", HELP),
          admin("SENTINEL MASTER name", "Describes the master."),
          admin("SENTINEL MASTERS", "Describes the master under each of its names."),
          admin("SENTINEL MYID", "Returns the ID of this node."),
          admin("SENTINEL PENDING-SCRIPTS", "Lists the notification scripts: none."),
          admin("SENTINEL PRIMARIES", "Same as MASTERS."),
          admin("SENTINEL PRIMARY name", "Same as MASTER."),
          admin("SENTINEL REPLICAS name", "Describes the other nodes that have a plain port."),
          admin("SENTINEL SENTINELS name", "Describes the other nodes that have a Sentinel port."),
          admin("SENTINEL SLAVES name", "Same as REPLICAS."));

  public static final CommandTable TABLE =
      new CommandTable(
          List.of(
              CommandGroup.of("connection", CONNECTION, List.of(CONNECTION_SPECS)),
              CommandGroup.of("server", List.of(SERVER_SPECS)),
              CommandGroup.of("pubsub", AclCategory.PUBSUB, List.of(PUBSUB_SPECS)),
              CommandGroup.of("sentinel", List.of(SENTINEL_SPECS))));

  private SentinelTable() {}

  private static CommandSpec spec(String syntax, String summary) {
    return CommandSpec.node(syntax).summary(summary);
  }

  private static CommandSpec admin(String syntax, String summary) {
    return spec(syntax, summary).flags(ADMIN);
  }
}
