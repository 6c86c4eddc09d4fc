package io.flotilla.node.clusterwide;

import io.flotilla.statemachine.command.CommandException;
import java.util.function.BooleanSupplier;

/**
 * A command that runs in several steps and is not atomic as a whole. Once a step has changed
 * something, a later step's error must not promise that the command had no effect.
 */
public final class MultiStepChange {
  private int changes;

  /**
   * Runs a step and returns its result: whether it changed anything.
   *
   * @throws CommandException the step's exception, or {@code TIMEOUT} if an earlier step made a
   *     change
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
          "TIMEOUT partially applied: the rest of the command failed: " + e.reply().text());
    }
  }

  /** Runs a step that always changes something. */
  public void change(Runnable step) {
    step(() -> {
      step.run();
      return true;
    });
  }

  /** The number of steps that made a change. */
  public int changes() {
    return changes;
  }
}
