package io.flotilla.cli.output;

import io.flotilla.cli.client.DurationText;
import io.flotilla.cli.client.Terminal;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.StepStatus;
import io.flotilla.proto.json.JsonMapping;
import java.util.Locale;
import java.util.function.ToLongFunction;

/** Renders multi-step operations as text. */
public final class StepViews {
  private StepViews() {}

  public static long sum(OperationStatus operation, ToLongFunction<StepStatus> field) {
    return operation.getStepsList().stream().mapToLong(field).sum();
  }

  public static String plan(OperationStatus operation, Terminal terminal) {
    if (operation.getStepsCount() == 0) {
      return summary(operation);
    }
    Table table =
        new Table().number("STEP", 2).number("DATA", 1).number("TIME", 3).column("WHAT", 0);
    for (int i = 0; i < operation.getStepsCount(); i++) {
      StepStatus step = operation.getSteps(i);
      table.row(
          i + 1,
          step.getBytesExpected() == 0
              ? CellFormat.DASH
              : CellFormat.bytes(step.getBytesExpected()),
          time(step.getExpectedMillis()),
          step.getWhat());
    }
    return table.render(terminal)
        + "\nDry run: this would move "
        + CellFormat.bytes(sum(operation, StepStatus::getBytesExpected))
        + " in about "
        + time(sum(operation, StepStatus::getExpectedMillis))
        + ". Nothing was changed.\n";
  }

  public static String summary(OperationStatus operation) {
    if (operation.getStepsCount() == 0) {
      return operation.getNote().isEmpty() ? "Nothing to move.\n" : operation.getNote() + ".\n";
    }
    return String.format(
        Locale.ROOT,
        "Operation %d (%s), %s: %d of %d steps, %s moved, in %.1f s%s.\n",
        operation.getNumber(),
        TerminalText.line(operation.getWhat()),
        state(operation),
        operation.getStepsDone(),
        operation.getStepsCount(),
        CellFormat.bytes(sum(operation, StepStatus::getBytesMoved)),
        operation.getTookMillis() / 1000.0,
        operation.getNote().isEmpty() ? "" : "; " + TerminalText.line(operation.getNote()));
  }

  /** Describes the operation, and its current step if it has not finished. */
  public static String describe(OperationStatus operation) {
    return operation.getWhat()
        + (operation.getAutomatic() ? " (automatic)" : "")
        + (operation.getStepsDone() < operation.getStepsCount()
            ? ": " + operation.getSteps(operation.getStepsDone()).getWhat()
            : "");
  }

  /** Returns the operation's state as it appears in JSON output. */
  public static String state(OperationStatus operation) {
    return JsonMapping.enumName(operation.getState().getValueDescriptor());
  }

  /** Formats a duration, rounded up to whole seconds. */
  public static String time(long millis) {
    return DurationText.ofSeconds(Math.ceilDiv(millis, 1000));
  }
}
