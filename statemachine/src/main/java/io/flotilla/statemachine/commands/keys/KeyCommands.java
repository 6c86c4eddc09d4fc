package io.flotilla.statemachine.commands.keys;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandGroup;
import java.util.List;

/** The commands on keys of any type, Redis's group {@code generic}. */
public final class KeyCommands {
  /** The generic commands that a shard executes. */
  public static final CommandGroup GROUP =
      CommandGroup.of(
          "generic",
          AclCategory.KEYSPACE,
          List.of(
              KeyExistenceCommands.specs(),
              ExpireCommands.specs(),
              RenameCopyCommands.specs(),
              KeyListingCommands.specs(),
              ScanCommand.specs(),
              ObjectCommands.specs(),
              SortCommand.specs(),
              DumpRestoreCommands.specs()));

  /** Shard-wide commands that Redis documents in the {@code server} group. */
  public static final CommandGroup SERVER =
      CommandGroup.of(
          "server",
          AclCategory.KEYSPACE,
          List.of(ShardWideCommands.serverSpecs(), DumpRestoreCommands.serverSpecs()));

  /** MEMORY and its subcommands that need a shard's keys. The node handles the rest. */
  public static final CommandGroup MEMORY =
      CommandGroup.of("server", List.of(MemoryUsageCommand.specs()));

  /** CLUSTER and its subcommands that need a shard's keys. The node handles the rest. */
  public static final CommandGroup CLUSTER =
      CommandGroup.of("cluster", List.of(ShardWideCommands.clusterSpecs()));

  private KeyCommands() {}
}
