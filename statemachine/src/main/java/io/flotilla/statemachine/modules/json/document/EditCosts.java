package io.flotilla.statemachine.modules.json.document;

import io.flotilla.statemachine.command.Meter;

/** Upper bounds for the cost of editing a container, from its content alone. */
final class EditCosts {
  private static final int CONTAINER_STEPS = 40;
  private static final int MEMBER_STEPS = 2;

  /** Copying the branches above one leaf. */
  private static final int PATH_STEPS = 200;

  private EditCosts() {}

  /** Copying a new member of this size into a leaf. Larger members are shared. */
  static long insertSteps(long size) {
    return Meter.ELEMENT_STEPS + Math.min(size, Packing.MAX_PACKED_BYTES) / 32;
  }

  /** Reserves the rewriting of the leaves that this many splices can touch. */
  static void reserveRewrite(JsonNode container, int splices, JsonBudget budget) {
    long bytes = Math.min(container.size(), (long) splices * Packing.MAX_PACKED_BYTES);
    long members = container.count();
    if (container instanceof LargeNode) {
      members = Math.min(members, (long) splices * LeafWriter.RUN_BYTES / 2);
      budget.work(PATH_STEPS);
      budget.memory(bytes);
    }
    budget.work(CONTAINER_STEPS + members * MEMBER_STEPS + bytes / 32);
  }
}
