package io.flotilla.node.commands;

import static io.flotilla.node.commands.InfoText.decimal;
import static io.flotilla.node.commands.InfoText.field;

import io.flotilla.node.session.BoundCommand;
import io.flotilla.node.session.SessionContext;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Writes the INFO sections that have one line per command or error code. */
final class CommandStatistics {
  private CommandStatistics() {}

  static void commandStats(SessionContext context, StringBuilder out) {
    for (BoundCommand entry : context.registry().entries()) {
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

  static void errorStats(SessionContext context, StringBuilder out) {
    context
        .counters()
        .errors()
        .forEach((code, count) -> field(out, "errorstat_" + code, "count=" + count));
  }

  static void latencyStats(SessionContext context, ConfigParameters parameters, StringBuilder out) {
    String percentiles = parameters.value(context, "latency-tracking-info-percentiles");
    if (percentiles.isEmpty() || parameters.value(context, "latency-tracking").equals("no")) {
      return;
    }
    for (BoundCommand entry : context.registry().entries()) {
      if (entry.durations().count() > 0) {
        List<String> fields = new ArrayList<>();
        for (String percent : percentiles.split(" ", -1)) {
          long nanos = entry.durations().percentileNanos(Double.parseDouble(percent));
          fields.add(String.format(Locale.ROOT, "p%s=%.3f", percent, nanos / 1000.0));
        }
        field(
            out,
            "latency_percentiles_usec_" + entry.command().fullName(),
            String.join(",", fields));
      }
    }
  }
}
