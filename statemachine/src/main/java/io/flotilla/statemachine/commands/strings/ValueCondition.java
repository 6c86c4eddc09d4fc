package io.flotilla.statemachine.commands.strings;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Condition of SET or DELEX, which compares a string or its digest with an operand. */
enum ValueCondition {
  IFEQ(true, false),
  IFNE(false, false),
  IFDEQ(true, true),
  IFDNE(false, true);

  /** The conditions in a syntax line. */
  static final String SYNTAX =
      "IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest";

  private static final List<ValueCondition> ALL = List.of(values());
  private static final Reply.Error DIGEST_LENGTH =
      new Reply.Error("ERR must be exactly 16 hexadecimal characters");

  private final boolean wantsEqual;
  private final boolean byDigest;

  ValueCondition(boolean wantsEqual, boolean byDigest) {
    this.wantsEqual = wantsEqual;
    this.byDigest = byDigest;
  }

  /** Parses the condition at the given argument index, or returns null if there is none. */
  static @Nullable ValueCondition at(Arguments arguments, int index) {
    for (ValueCondition condition : ALL) {
      if (arguments.is(index, condition.name())) {
        return condition;
      }
    }
    return null;
  }

  /** Whether the condition holds. A missing string differs from every operand. */
  boolean holds(Meter meter, @Nullable StringValue string, byte[] operand) {
    return wantsEqual == (string != null && isEqual(meter, string, operand));
  }

  private boolean isEqual(Meter meter, StringValue string, byte[] operand) {
    if (!byDigest) {
      return string.contentEquals(operand);
    }
    if (operand.length != StringDigest.LENGTH) {
      throw new CommandException(DIGEST_LENGTH);
    }
    return StringDigest.of(meter, string).equalsIgnoreCase(Ascii.text(operand));
  }
}
