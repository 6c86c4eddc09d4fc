package io.flotilla.node.commands;

import io.flotilla.node.acl.AccessRules;
import io.flotilla.node.pubsub.PubSubCommands;
import io.flotilla.node.scripts.ScriptCommands;
import io.flotilla.node.session.CommandBook;
import io.flotilla.node.session.NodeFeature;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Family;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** All that the node answers itself: the rows for the table, and what is bound to them. */
public final class NodeCommands {
  /** The commands of the features that have packages of their own. */
  private static final List<List<Family>> FEATURES =
      List.of(ScriptCommands.FAMILIES, PubSubCommands.FAMILIES, AccessRules.FAMILIES);

  private NodeCommands() {}

  /** The families of the node. */
  public static List<Family> families() {
    return List.of(
        Family.of(
            "connection",
            AclCategory.CONNECTION,
            List.of(ConnectionCommands.ROWS, ClientCommands.ROWS)),
        Family.of("connection", List.of(ClientCommands.CONTAINER)),
        Family.of("server", AclCategory.CONNECTION, List.of(CommandCommands.ROWS)),
        Family.of(
            "server",
            List.of(
                ServerCommands.ROWS,
                LatencyCommands.ROWS,
                DebugCommands.ROWS,
                InfoCommand.ROWS,
                ConfigCommands.ROWS,
                MemoryCommands.ROWS)),
        Family.of("generic", AclCategory.CONNECTION, List.of(WaitCommands.ROWS)),
        Family.of("generic", AclCategory.KEYSPACE, List.of(MigrateCommand.ROWS)),
        Family.of("cluster", AclCategory.CONNECTION, List.of(ConnectionCommands.CLUSTER_ROWS)),
        Family.of("cluster", List.of(ClusterCommands.ROWS, SlotMoveCommands.ROWS)));
  }

  /** The whole table: these families, those of the features and those of the data. */
  public static CommandTable table(List<Family> dataFamilies) {
    List<Family> all = new ArrayList<>(dataFamilies);
    all.addAll(families());
    FEATURES.forEach(all::addAll);
    return new CommandTable(all);
  }

  /**
   * The book of the table, every command of the node bound to what it does.
   *
   * @param features those that have packages of their own; their gates stand in this order
   */
  public static CommandBook book(
      CommandTable table, NodeFacts facts, Parameters parameters, List<NodeFeature> features) {
    CommandBook.Bindings bindings = new CommandBook.Bindings();
    ConnectionCommands.bind(bindings, facts);
    ClientCommands.bind(bindings);
    ClientList.bind(bindings);
    new CommandCommands(table).bind(bindings);
    long startupBytes = Heap.now().used(); // no shard is open yet
    new InfoCommand(facts, parameters, startupBytes).bind(bindings);
    new ConfigCommands(facts, parameters).bind(bindings);
    new ServerCommands(facts).bind(bindings);
    LatencyCommands.bind(bindings);
    new DebugCommands(facts).bind(bindings);
    new MemoryCommands(facts, startupBytes).bind(bindings);
    WaitCommands.bind(bindings);
    new ClusterCommands(facts).bind(bindings);
    Help.bind(bindings, table);
    features.forEach(feature -> feature.bind(bindings));
    return new CommandBook(table, bindings);
  }

  /**
   * Knows the full names that access rules may speak of: Redis's, also those that make no sense
   * here.
   */
  public static Predicate<String> names(CommandTable table) {
    Set<String> ours =
        table.all().stream().map(each -> each.fullName()).collect(Collectors.toSet());
    return name -> ours.contains(name) || Unsupported.has(name);
  }
}
