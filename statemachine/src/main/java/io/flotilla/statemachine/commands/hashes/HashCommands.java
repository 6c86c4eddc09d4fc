package io.flotilla.statemachine.commands.hashes;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.datatypes.HashValue;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The hash commands. */
public final class HashCommands {
  /** The command group. */
  public static final CommandGroup GROUP =
      CommandGroup.of(
          "hash",
          AclCategory.HASH,
          List.of(
              HashSetCommands.specs(),
              HashGetCommands.specs(),
              HashScanCommands.specs(),
              HashIncrCommands.specs(),
              HashRandomCommands.specs(),
              HashExpireCommands.specs(),
              HashCompoundCommands.specs()));

  private HashCommands() {}

  /** Reserves the work for {@code count} field lookups. A compact hash is searched linearly. */
  static void reserveLookups(ReadContext context, @Nullable HashValue hash, long count) {
    if (hash != null) {
      long steps =
          hash.isLarge() ? 2L * Meter.ELEMENT_STEPS : hash.size() / 2 + hash.packedBytes() / 1024;
      context.meter().work(count * steps);
    }
  }
}
