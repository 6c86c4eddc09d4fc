package io.flotilla.node.commands;

import io.flotilla.node.acl.AclEnforcer;
import io.flotilla.node.clusterwide.ClientPause;
import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.clusterwide.SharedValues;
import io.flotilla.node.pubsub.PubSubCommands;
import io.flotilla.node.scripts.ScriptCommands;
import io.flotilla.node.search.NodeSearch;
import io.flotilla.node.sentinel.SentinelTable;
import io.flotilla.node.session.ClusterScanCommand;
import io.flotilla.node.session.CommandFeature;
import io.flotilla.node.session.CommandRegistry;
import io.flotilla.node.session.EntryCommand;
import io.flotilla.node.session.SlotStatsCommand;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Assembles the commands that the node handles itself: their specs and their handlers. */
public final class NodeCommands {
  /** Command groups of the features that have their own packages. */
  private static final List<List<CommandGroup>> FEATURES =
      List.of(
          ScriptCommands.COMMAND_GROUPS,
          PubSubCommands.COMMAND_GROUPS,
          AclEnforcer.COMMAND_GROUPS,
          NodeSearch.COMMAND_GROUPS);

  private NodeCommands() {}

  /** Returns the node's command groups. */
  public static List<CommandGroup> commandGroups() {
    return List.of(
        CommandGroup.of(
            "connection",
            AclCategory.CONNECTION,
            List.of(ConnectionCommands.SPECS, ClientCommands.SPECS)),
        CommandGroup.of("connection", List.of(ClientCommands.CONTAINER)),
        CommandGroup.of("server", AclCategory.CONNECTION, List.of(CommandCommands.SPECS)),
        CommandGroup.of(
            "server",
            List.of(
                ServerCommands.SPECS,
                PersistenceCommands.SPECS,
                ReplicationCommands.SPECS,
                CommandLogCommands.SPECS,
                LatencyCommands.SPECS,
                DebugCommands.SPECS,
                InfoCommand.SPECS,
                ConfigCommands.SPECS,
                MemoryCommands.SPECS)),
        CommandGroup.of("generic", AclCategory.CONNECTION, List.of(WaitCommands.SPECS)),
        CommandGroup.of("generic", AclCategory.KEYSPACE, List.of(MigrateCommand.SPECS)),
        CommandGroup.of(
            "cluster", AclCategory.CONNECTION, List.of(ConnectionCommands.CLUSTER_SPECS)),
        CommandGroup.of(
            "cluster",
            List.of(
                ClusterCommands.SPECS,
                SlotMoveCommands.SPECS,
                List.of(
                    SlotStatsCommand.SPEC,
                    ClusterScanCommand.SPEC,
                    PersistenceCommands.SAVE_CONFIG))));
  }

  /** Builds the full command table from the node's, the features' and the data command groups. */
  public static CommandTable table(List<CommandGroup> dataGroups) {
    List<CommandGroup> all = new ArrayList<>(dataGroups);
    all.addAll(commandGroups());
    FEATURES.forEach(all::addAll);
    return new CommandTable(all);
  }

  /**
   * Builds the registry that binds each node command in the table to its handler.
   *
   * @param features the features that have their own packages; their gates run in this order
   */
  public static CommandRegistry registry(
      CommandTable table,
      NodeInfo nodeInfo,
      ConfigParameters parameters,
      PeerQueries queries,
      SharedValues shared,
      ClusterAccess cluster,
      List<CommandFeature> features) {
    CommandRegistry.Bindings bindings = new CommandRegistry.Bindings();
    ConnectionCommands.bind(bindings, nodeInfo);
    ClientCommands.bind(bindings, new ClientPause(queries, shared));
    ClientList.bind(bindings, queries);
    new CommandCommands(table).bind(bindings);
    long startupBytes = HeapStats.now().used(); // no shard is open yet
    LastSave lastSave = new LastSave(shared);
    new InfoCommand(nodeInfo, parameters, queries, lastSave, startupBytes).bind(bindings);
    new ConfigCommands(nodeInfo, parameters, queries, shared, cluster).bind(bindings);
    new ServerCommands(nodeInfo).bind(bindings);
    new CommandLogCommands(queries).bind(bindings);
    LatencyCommands.bind(bindings, queries);
    new DebugCommands(nodeInfo, queries).bind(bindings);
    new MemoryCommands(nodeInfo, startupBytes).bind(bindings);
    new PersistenceCommands(nodeInfo.persistence(), queries, lastSave).bind(bindings);
    ReplicationCommands.bind(bindings, nodeInfo);
    WaitCommands.bind(bindings);
    new ClusterCommands(nodeInfo).bind(bindings);
    SlotStatsCommand slotStats = new SlotStatsCommand();
    bindings.run("cluster|slot-stats", slotStats).inEntry("cluster|slot-stats", slotStats);
    ClusterScanCommand clusterScan = new ClusterScanCommand();
    bindings.run("clusterscan", clusterScan).inEntry("clusterscan", clusterScan);
    ContainerHelp.bind(bindings, table);
    features.forEach(feature -> feature.bind(bindings));
    for (String name : List.of("readonly", "readwrite", "asking")) {
      // As in Redis, these do not reach the connection of the script's client.
      bindings.forScripts(
          name, (context, call) -> call.plain() ? PortGate.CLUSTER_DISABLED : Reply.OK);
    }
    bindings.inEntry("time", EntryCommand.UNCHANGED);
    bindings.inEntry("client|no-touch", EntryCommand.thenOnNode(EntryCommand.UNCHANGED));
    bindings.gate(new PortGate());
    return new CommandRegistry(table, bindings);
  }

  /**
   * Returns a test for the full command names that ACL rules may use: all of Redis's, including
   * unsupported ones.
   */
  public static Predicate<String> names(CommandTable table) {
    Set<String> supported =
        Stream.concat(table.all().stream(), SentinelTable.TABLE.all().stream())
            .map(each -> each.fullName())
            .collect(Collectors.toSet());
    return name -> supported.contains(name) || UnsupportedCommands.has(name);
  }
}
