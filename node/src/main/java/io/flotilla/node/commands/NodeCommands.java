package io.flotilla.node.commands;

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

/** All that the node answers itself: the rows for the table, and what is bound to them. */
public final class NodeCommands {
  /**
   * The features that have packages of their own. One that is not built yet brings no commands, and
   * its words say what is missing.
   */
  static final List<Feature> FEATURES =
      List.of(
          new Feature("functions", ScriptCommands.FAMILIES, Set.of()),
          new Feature("publish and subscribe", PubSubCommands.FAMILIES, Set.of()),
          new Feature("access rules", List.of(), Set.of("acl")));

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
                ServerCommands.ROWS, InfoCommand.ROWS, ConfigCommands.ROWS, MemoryCommands.ROWS)),
        Family.of("generic", AclCategory.CONNECTION, List.of(WaitCommands.ROWS)),
        Family.of("generic", AclCategory.KEYSPACE, List.of(MigrateCommand.ROWS)),
        Family.of("cluster", AclCategory.CONNECTION, List.of(ConnectionCommands.CLUSTER_ROWS)),
        Family.of("cluster", List.of(ClusterCommands.ROWS)));
  }

  /** The whole table: these families, those of the features and those of the data. */
  public static CommandTable table(List<Family> dataFamilies) {
    List<Family> all = new ArrayList<>(dataFamilies);
    all.addAll(families());
    FEATURES.forEach(feature -> all.addAll(feature.families()));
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
    new InfoCommand(facts, parameters).bind(bindings);
    new ConfigCommands(facts, parameters).bind(bindings);
    new ServerCommands(facts).bind(bindings);
    new MemoryCommands(facts).bind(bindings);
    WaitCommands.bind(bindings);
    MigrateCommand.bind(bindings);
    new ClusterCommands(facts).bind(bindings);
    Help.bind(bindings, table);
    features.forEach(feature -> feature.bind(bindings));
    return new CommandBook(table, bindings);
  }
}
