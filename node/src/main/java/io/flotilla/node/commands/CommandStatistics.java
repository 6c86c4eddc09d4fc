package io.flotilla.node.commands;

import static io.flotilla.node.commands.InfoText.decimal;
import static io.flotilla.node.commands.InfoText.field;

import io.flotilla.node.session.CommandBook;
import io.flotilla.node.session.Front;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** INFO's sections with a line for each command or error. */
final class CommandStatistics {
  private CommandStatistics() {}

  static void commandStats(Front front, StringBuilder out) {
    for (CommandBook.BoundCommand entry : front.book().entries()) {
      if (entry.calls() + entry.rejectedCalls() + entry.failedCalls() > 0) {
        double each = entry.calls() == 0 ? 0 : (double) entry.micros() / entry.calls();
        field(
            out,
            "cmdstat_" + entry.command().fullName(),
            "calls="
                + entry.calls()
                + ",usec="
                + entry.micros()
                + ",usec_per_call="
                + decimal(each)
                + ",rejected_calls="
                + entry.rejectedCalls()
                + ",failed_calls="
                + entry.failedCalls());
      }
    }
  }

  static void errorStats(Front front, StringBuilder out) {
    front
        .counters()
        .errors()
        .forEach((code, count) -> field(out, "errorstat_" + code, "count=" + count));
  }

  static void latencyStats(Front front, Parameters parameters, StringBuilder out) {
    String percentiles = parameters.value(front, "latency-tracking-info-percentiles");
    if (percentiles.isEmpty() || parameters.value(front, "latency-tracking").equals("no")) {
      return;
    }
    for (CommandBook.BoundCommand entry : front.book().entries()) {
      if (entry.durations().count() > 0) {
        List<String> told = new ArrayList<>();
        for (String percent : percentiles.split(" ", -1)) {
          long nanos = entry.durations().percentileNanos(Double.parseDouble(percent));
          told.add(String.format(Locale.ROOT, "p%s=%.3f", percent, nanos / 1000.0));
        }
        field(
            out, "latency_percentiles_usec_" + entry.command().fullName(), String.join(",", told));
      }
    }
  }
}
