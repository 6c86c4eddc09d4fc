package io.flotilla.chaos.ledger;

import io.flotilla.chaos.resp.RespValue;

/** The outcome of a command as its client sees it. */
public sealed interface Outcome {
  /** The command was executed and returned this reply. */
  record Done(RespValue reply) implements Outcome {}

  /** The command was definitely not executed. */
  record NotDone(String reason) implements Outcome {}

  /** The command may have been executed, or may be executed later. */
  record Unknown(String reason) implements Outcome {}
}
