package io.flotilla.statemachine.commands.lists;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.datatypes.ListValue;
import java.util.List;

/** The list commands. */
public final class ListCommands {
  /** The command group. */
  public static final CommandGroup GROUP =
      CommandGroup.of(
          "list",
          AclCategory.LIST,
          List.of(
              ListPushCommands.specs(),
              ListPopCommands.specs(),
              ListMoveCommands.specs(),
              ListIndexCommands.specs(),
              ListElementCommands.specs()));

  /** Elements skipped or compared per step. */
  private static final int ELEMENTS_PER_STEP = 2;

  private ListCommands() {}

  /** Charges for seeking to an index. */
  static void chargeSeek(Meter meter, ListValue list, long index) {
    meter.worked(list.seekLength(index) / ELEMENTS_PER_STEP);
  }

  /** Charges for comparing {@code count} list elements with a value of the given length. */
  static void chargeComparisons(Meter meter, ListValue list, long count, int length) {
    long bytes = Math.min(Meter.product(count, length), list.footprint());
    meter.worked(count / ELEMENTS_PER_STEP + bytes / Meter.BYTES_PER_STEP);
  }
}
