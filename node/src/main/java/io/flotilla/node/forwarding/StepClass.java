package io.flotilla.node.forwarding;

import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionStep;

/** How a run is admitted, which depends on the transaction step that it starts with. */
enum StepClass {
  /** A client's commands. */
  NONE,

  /** A step that is admitted like a client's command. */
  MAY_WAIT,

  /** A step that other runs may be waiting for, so it must not wait for them. */
  URGENT,

  /** An urgent step that is logged without a number. */
  IDEMPOTENT;

  static StepClass of(Call first) {
    TransactionStep.Kind kind = StepCodec.kindOf(first.item());
    if (kind == null) {
      return NONE;
    }
    return kind.mayWait() ? MAY_WAIT : kind.isIdempotent() ? IDEMPOTENT : URGENT;
  }

  boolean isUrgent() {
    return this == URGENT || this == IDEMPOTENT;
  }
}
