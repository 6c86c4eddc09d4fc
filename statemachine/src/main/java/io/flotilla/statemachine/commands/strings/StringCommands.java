package io.flotilla.statemachine.commands.strings;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandGroup;
import java.util.List;

/** The string commands. */
public final class StringCommands {
  /** The command group. */
  public static final CommandGroup GROUP =
      CommandGroup.of(
          "string",
          AclCategory.STRING,
          List.of(
              StringSetCommands.specs(),
              StringGetCommands.specs(),
              MultiKeyStringCommands.specs(),
              StringCompareCommands.specs(),
              StringIncrCommands.specs(),
              IncrexCommand.specs(),
              SubstringCommands.specs(),
              LcsCommand.specs()));

  private StringCommands() {}
}
