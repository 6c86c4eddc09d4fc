package io.flotilla.statemachine.commands.lists;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Family;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.datatypes.ListValue;
import java.util.List;

/** The list commands. */
public final class Lists {
  /** All of them. */
  public static final Family FAMILY =
      Family.of(
          "list",
          AclCategory.LIST,
          List.of(Pushes.rows(), Pops.rows(), Moves.rows(), ByIndex.rows(), ByElement.rows()));

  /** How many elements are skipped or compared in one step. */
  private static final int ELEMENTS_PER_STEP = 2;

  private Lists() {}

  /** Charges for reaching an index. */
  static void sought(Meter meter, ListValue list, long index) {
    meter.worked(list.seekLength(index) / ELEMENTS_PER_STEP);
  }

  /** Charges for comparing so many elements of a list with one of this length. */
  static void compared(Meter meter, ListValue list, long count, int length) {
    long bytes = Math.min(Meter.product(count, length), list.footprint());
    meter.worked(count / ELEMENTS_PER_STEP + bytes / Meter.BYTES_PER_STEP);
  }
}
