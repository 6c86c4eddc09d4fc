package io.flotilla.cli;

import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.StepStatus;
import java.util.Locale;
import java.util.function.ToLongFunction;

/** Operations that have steps, for people. */
final class StepPages {
  private StepPages() {}

  static long sum(OperationStatus operation, ToLongFunction<StepStatus> what) {
    return operation.getStepsList().stream().mapToLong(what).sum();
  }

  static String plan(OperationStatus operation, Terminal terminal) {
    if (operation.getStepsCount() == 0) {
      return sentence(operation);
    }
    Table table =
        new Table().number("STEP", 2).number("DATA", 1).number("TIME", 3).column("WHAT", 0);
    for (int i = 0; i < operation.getStepsCount(); i++) {
      StepStatus step = operation.getSteps(i);
      table.row(
          i + 1,
          step.getBytesExpected() == 0 ? Words.NOTHING : Words.bytes(step.getBytesExpected()),
          OperationCommands.time(step.getExpectedMillis()),
          step.getWhat());
    }
    return table.render(terminal)
        + "\nThis would move "
        + Words.bytes(sum(operation, StepStatus::getBytesExpected))
        + " in about "
        + OperationCommands.time(sum(operation, StepStatus::getExpectedMillis))
        + ". Nothing was changed.\n";
  }

  static String sentence(OperationStatus operation) {
    if (operation.getStepsCount() == 0) {
      return "Nothing needs to move.\n";
    }
    return String.format(
        Locale.ROOT,
        "Operation %d (%s), %s: %d of %d steps, %s moved, in %.1f s%s.\n",
        operation.getNumber(),
        operation.getWhat(),
        OperationCommands.state(operation),
        operation.getStepsDone(),
        operation.getStepsCount(),
        Words.bytes(sum(operation, StepStatus::getBytesMoved)),
        operation.getTookMillis() / 1000.0,
        operation.getNote().isEmpty() ? "" : "; " + operation.getNote());
  }

  /** What it is, and where it stands if it has not reached its end. */
  static String what(OperationStatus operation) {
    return operation.getWhat()
        + (operation.getAutomatic() ? " (automatic)" : "")
        + (operation.getStepsDone() < operation.getStepsCount()
            ? ": " + operation.getSteps(operation.getStepsDone()).getWhat()
            : "");
  }
}
