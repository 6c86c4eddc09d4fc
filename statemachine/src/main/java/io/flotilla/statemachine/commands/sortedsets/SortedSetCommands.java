package io.flotilla.statemachine.commands.sortedsets;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandGroup;
import java.util.List;

/** The sorted set commands. */
public final class SortedSetCommands {
  /** The command group. */
  public static final CommandGroup GROUP =
      CommandGroup.of(
          "sorted-set",
          AclCategory.SORTEDSET,
          List.of(
              SortedSetAddCommands.specs(),
              SortedSetMemberCommands.specs(),
              SortedSetRangeCommands.specs(),
              RangeCountCommands.specs(),
              SortedSetPopCommands.specs(),
              SortedSetRandomCommands.specs(),
              SortedSetAggregateCommands.specs()));

  private SortedSetCommands() {}
}
