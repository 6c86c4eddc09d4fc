package io.flotilla.statemachine.acl;

import io.flotilla.statemachine.bytes.Glob;
import java.util.function.LongConsumer;

/**
 * Limits the work of one ACL check, in steps of about 10 ns. Without it a check costs the product
 * of the sizes of the rules and the arguments. Once the budget is exhausted, no pattern matches.
 */
final class AclCheckBudget implements LongConsumer {
  /** About 50 ms. */
  private static final long BASE_STEPS = 5_000_000;

  private static final long STEPS_PER_ARGUMENT = 256;
  private static final long STEPS_PER_BYTE = 2;

  private long stepsLeft;

  private AclCheckBudget(long steps) {
    this.stepsLeft = steps;
  }

  static AclCheckBudget unlimited() {
    return new AclCheckBudget(Long.MAX_VALUE);
  }

  /** A budget that is linear in the size of these arguments. */
  static AclCheckBudget of(byte[]... arguments) {
    long steps = BASE_STEPS;
    for (byte[] argument : arguments) {
      steps += STEPS_PER_ARGUMENT + STEPS_PER_BYTE * argument.length;
    }
    return new AclCheckBudget(steps);
  }

  void charge(long steps) {
    stepsLeft -= steps;
  }

  boolean isExhausted() {
    return stepsLeft < 0;
  }

  /** Whether the pattern matches the name within the remaining budget. */
  boolean matches(Glob pattern, byte[] name) {
    try {
      return pattern.matches(name, this);
    } catch (ExhaustedException e) {
      return false;
    }
  }

  /** Charges the steps that a match reports, and aborts it if they exceed the budget. */
  @Override
  public void accept(long steps) {
    charge(steps);
    if (isExhausted()) {
      throw new ExhaustedException();
    }
  }

  private static final class ExhaustedException extends RuntimeException {
    private static final long serialVersionUID = 1;

    ExhaustedException() {
      super(null, null, false, false);
    }
  }
}
