package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.apply.ReplyRecorder;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.BatchItem;
import java.util.List;
import java.util.Objects;

/** Decides which requests need the {@link Coordinator}. All others run as one item on one shard. */
public final class Routing {
  private Routing() {}

  /**
   * Whether a command or transaction that starts in this database needs it, once database 0 is
   * split.
   */
  public static boolean needsCoordinator(
      CommandTable table, Placement placement, int database, BatchItem item) {
    if (item instanceof BatchItem.Single single) {
      Command command = table.find(single.argv());
      if (command == null || (command.singleKeyIndex() > 0 && !command.fullName().equals("move"))) {
        return false;
      }
      if (flushesShards(command, database)) {
        return true;
      }
    }
    Footprint footprint = new Footprint();
    footprint.add(table, database, item);
    if (placement.featureLevel() >= FeatureLevel.UNNAMED_KEYS && !footprint.swapsDatabases) {
      if (footprint.sortsAcrossSlots
          || (footprint.coversDatabase0 && item instanceof BatchItem.Transaction)) {
        return true;
      }
      footprint.keys.addAll(footprint.coveredDatabases);
    }
    return footprint.hasScriptAcrossSlots
        || (footprint.hasScriptInDatabase0 && placement.allowsUndeclaredKeys())
        || !fitOneShard(placement, footprint.keys, placement.separatesSlots());
  }

  /** Whether an item has no WATCH, and only scripts, messages and commands on named keys. */
  public static boolean mayJoinGroup(CommandTable table, BatchItem item) {
    return Footprint.watchedBy(item).isEmpty() && usesNamedKeys(table, item);
  }

  /** Whether an item has only scripts, messages and commands on named keys. */
  public static boolean usesNamedKeys(CommandTable table, BatchItem item) {
    for (byte[][] argv : ReplyRecorder.commandsOf(item)) {
      Command command = table.find(argv);
      boolean usesKeys =
          command != null
              && (command.runsScript()
                  || (command.coverage() == Coverage.NAMED_KEYS
                      && !(command.body() instanceof Command.Body.Node)));
      if (!usesKeys && !Ascii.equalsIgnoreCase(argv[0], "PUBLISH")) {
        return false;
      }
    }
    return true;
  }

  /** Whether it is FLUSHALL, or FLUSHDB in database 0. */
  static boolean flushesShards(Command command, int database) {
    return command.writes() && command.coverage().includesDatabase0(database);
  }

  /** Whether one shard can run a command on these keys. */
  static boolean fitOneShard(Placement placement, List<DatabaseKey> keys, boolean separatesSlots) {
    if (keys.size() < 2) {
      return true;
    }
    int first = keys.getFirst().owningSlot();
    for (DatabaseKey key : keys.subList(1, keys.size())) {
      int slot = key.owningSlot();
      if (slot != first
          && (separatesSlots || !Objects.equals(placement.owner(slot), placement.owner(first)))) {
        return false;
      }
    }
    return true;
  }
}
