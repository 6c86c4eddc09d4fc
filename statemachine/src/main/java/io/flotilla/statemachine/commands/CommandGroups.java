package io.flotilla.statemachine.commands;

import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.commands.bitmaps.BitmapCommands;
import io.flotilla.statemachine.commands.geo.GeoCommands;
import io.flotilla.statemachine.commands.hashes.HashCommands;
import io.flotilla.statemachine.commands.hyperloglogs.HyperLogLogCommands;
import io.flotilla.statemachine.commands.keys.KeyCommands;
import io.flotilla.statemachine.commands.lists.ListCommands;
import io.flotilla.statemachine.commands.scripts.ScriptingCommands;
import io.flotilla.statemachine.commands.sets.SetCommands;
import io.flotilla.statemachine.commands.sortedsets.SortedSetCommands;
import io.flotilla.statemachine.commands.streams.StreamCommands;
import io.flotilla.statemachine.commands.strings.StringCommands;
import io.flotilla.statemachine.commands.transactions.TransactionCommands;
import io.flotilla.statemachine.modules.bloom.BloomCommands;
import io.flotilla.statemachine.modules.cms.CountMinCommands;
import io.flotilla.statemachine.modules.cuckoo.CuckooCommands;
import io.flotilla.statemachine.modules.json.JsonCommands;
import io.flotilla.statemachine.modules.tdigest.TDigestCommands;
import io.flotilla.statemachine.modules.topk.TopKCommands;
import java.util.List;

/**
 * Command groups that a shard's state machine executes. The node adds its own (connection, server,
 * cluster) to build the full command table.
 */
public final class CommandGroups {
  /** All groups, one per line. */
  public static final List<CommandGroup> ALL =
      List.of(
          BitmapCommands.GROUP,
          BloomCommands.GROUP,
          CountMinCommands.GROUP,
          CuckooCommands.GROUP,
          GeoCommands.GROUP,
          HashCommands.GROUP,
          HyperLogLogCommands.GROUP,
          JsonCommands.GROUP,
          KeyCommands.GROUP,
          KeyCommands.SERVER,
          KeyCommands.MEMORY,
          KeyCommands.CLUSTER,
          ListCommands.GROUP,
          ScriptingCommands.GROUP,
          ScriptingCommands.CONTAINER,
          SetCommands.GROUP,
          SortedSetCommands.GROUP,
          StreamCommands.GROUP,
          StringCommands.GROUP,
          TDigestCommands.GROUP,
          TopKCommands.GROUP,
          TransactionCommands.GROUP);

  private CommandGroups() {}
}
