package io.flotilla.statemachine.commands.streams;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandGroup;
import java.util.List;

/** The stream commands. Blocking commands reply immediately only if they do not need to block. */
public final class StreamCommands {
  /** The command group. */
  public static final CommandGroup GROUP =
      CommandGroup.of(
          "stream",
          AclCategory.STREAM,
          List.of(
              StreamWriteCommands.specs(),
              StreamDeleteCommands.specs(),
              StreamRangeCommands.specs(),
              StreamReadCommands.specs(),
              StreamGroupCommands.specs(),
              StreamClaimCommands.specs(),
              StreamReleaseCommand.specs(),
              StreamProducerCommands.specs(),
              StreamInfoCommands.specs()));

  private StreamCommands() {}
}
