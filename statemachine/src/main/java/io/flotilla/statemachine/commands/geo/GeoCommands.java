package io.flotilla.statemachine.commands.geo;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandGroup;
import java.util.List;

/** The geo commands. */
public final class GeoCommands {
  /** The command group. */
  public static final CommandGroup GROUP =
      CommandGroup.of(
          "geo", AclCategory.GEO, List.of(GeoMemberCommands.specs(), GeoSearchCommands.specs()));

  private GeoCommands() {}
}
