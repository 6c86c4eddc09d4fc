package io.flotilla.statemachine.modules.json.document;

import io.flotilla.statemachine.command.Meter;
import java.math.BigDecimal;
import java.util.Arrays;

/** Equality and order of values. */
public final class JsonComparison {
  /** The result of {@link #order} for values that have none. */
  public static final int UNORDERED = Integer.MIN_VALUE;

  /** Doubles represent every integer below this magnitude. */
  private static final double EXACT_INTEGERS = 0x1p53;

  private static final int VALUE_STEPS = 3;

  /** The work of opening a cursor on each of two containers. */
  private static final int CONTAINER_STEPS = 20;

  private JsonComparison() {}

  /**
   * Whether two values are equal, ignoring the order of members.
   *
   * @param integersDiffer whether 1 differs from 1.0
   */
  public static boolean equal(JsonNode a, JsonNode b, boolean integersDiffer, JsonBudget budget) {
    budget.work(VALUE_STEPS);
    JsonKind kind = a.kind();
    if (kind.isNumber() && b.kind().isNumber()) {
      int integers = (kind == JsonKind.INTEGER ? 1 : 0) + (b.kind() == JsonKind.INTEGER ? 1 : 0);
      if (integers < 2) {
        return !(integersDiffer && integers == 1) && order(a, b, budget) == 0;
      }
    }
    if (kind != b.kind() || a.count() != b.count()) {
      return false;
    }
    if (kind.isContainer()) {
      return equalMembers(a, b, integersDiffer, budget);
    }
    budget.work(Math.min(a.size(), b.size()) / Meter.BYTES_PER_STEP);
    return ((PackedNode) a).compareTo((PackedNode) b) == 0;
  }

  /** Returns −1, 0 or 1 for two numbers or two strings, and otherwise {@link #UNORDERED}. */
  public static int order(JsonNode a, JsonNode b, JsonBudget budget) {
    if (a.kind() == JsonKind.STRING && b.kind() == JsonKind.STRING) {
      budget.work(Meter.ELEMENT_STEPS + 2 * (JsonStrings.scanSteps(a) + JsonStrings.scanSteps(b)));
      return Integer.signum(Arrays.compareUnsigned(JsonStrings.content(a), JsonStrings.content(b)));
    }
    if (!a.kind().isNumber() || !b.kind().isNumber()) {
      return UNORDERED;
    }
    budget.work(JsonNumbers.conversionSteps(a) + JsonNumbers.conversionSteps(b));
    double x = JsonNumbers.doubleValue(a);
    double y = JsonNumbers.doubleValue(b);
    boolean hasInteger = a.kind() == JsonKind.INTEGER || b.kind() == JsonKind.INTEGER;
    if (x == y && hasInteger && Math.abs(x) >= EXACT_INTEGERS) {
      return exact(a, x).compareTo(exact(b, y));
    }
    return x < y ? -1 : x > y ? 1 : 0;
  }

  private static BigDecimal exact(JsonNode number, double value) {
    return number.kind() == JsonKind.INTEGER
        ? new BigDecimal(JsonNumbers.integerValue(number))
        : new BigDecimal(value);
  }

  private static boolean equalMembers(
      JsonNode a, JsonNode b, boolean integersDiffer, JsonBudget budget) {
    budget.work(CONTAINER_STEPS);
    MemberCursor theirs = b.members(0);
    for (MemberCursor ours = a.members(0); ours.next() && theirs.next(); ) {
      JsonNode other = theirs.value();
      if (a.kind() == JsonKind.OBJECT && !equal(ours.name(), theirs.name(), false, budget)) {
        budget.work(ObjectEditor.findSteps(b, ours.name()) + b.seekSteps());
        int position = b.find(ours.name());
        if (position < 0) {
          return false;
        }
        other = b.child(position);
      }
      if (!equal(ours.value(), other, integersDiffer, budget)) {
        return false;
      }
    }
    return true;
  }
}
