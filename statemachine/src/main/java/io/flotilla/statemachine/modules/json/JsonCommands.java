package io.flotilla.statemachine.modules.json;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.FeatureLevel;
import java.util.stream.Stream;

/** The JSON commands. */
public final class JsonCommands {
  /** The command group. */
  public static final CommandGroup GROUP =
      CommandGroup.of(
          "json",
          AclCategory.JSON,
          Stream.of(
                  JsonSetCommands.specs(),
                  JsonGetCommands.specs(),
                  JsonInspectCommands.specs(),
                  JsonDeleteCommands.specs(),
                  JsonScalarCommands.specs(),
                  JsonArrayCommands.specs())
              .map(specs -> specs.stream().map(spec -> spec.level(FeatureLevel.JSON)).toList())
              .toList());

  /** The complexity of a command that does constant work for each match. */
  static final String PER_MATCH = "O(N) for N values that the path visits";

  /** The complexity of a command whose work for each match depends on the size of a value. */
  static final String PER_BYTE = "O(N+M) for N values that the path visits and M bytes processed";

  private JsonCommands() {}
}
