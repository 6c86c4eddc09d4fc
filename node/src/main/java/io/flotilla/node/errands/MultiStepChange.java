package io.flotilla.node.errands;

import io.flotilla.statemachine.command.CommandException;
import java.util.function.BooleanSupplier;

/**
 * One command that is carried out in several steps, which are not atomic together. Once a step has
 * changed something, a later step's error must not promise that the command had no effect.
 */
public final class MultiStepChange {
  private int changes;

  /**
   * Runs a step, which returns whether it changed something, and passes that result on.
   *
   * @throws CommandException the step's own, or {@code TIMEOUT} if an earlier step made a change
   */
  public boolean step(BooleanSupplier step) {
    try {
      boolean changed = step.getAsBoolean();
      changes += changed ? 1 : 0;
      return changed;
    } catch (CommandException e) {
      if (changes == 0 || e.reply().code().equals("TIMEOUT")) {
        throw e;
      }
      throw new CommandException(
          "TIMEOUT outcome unknown: only a part of the command was done: " + e.reply().text());
    }
  }

  /** Runs a step that always changes something. */
  public void change(Runnable step) {
    step(() -> {
      step.run();
      return true;
    });
  }

  /** How many steps have changed something. */
  public int changes() {
    return changes;
  }
}
