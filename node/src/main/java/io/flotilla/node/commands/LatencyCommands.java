package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.Flag.ADMIN;
import static io.flotilla.statemachine.command.Flag.LOADING;
import static io.flotilla.statemachine.command.Flag.NOSCRIPT;
import static io.flotilla.statemachine.command.Flag.STALE;

import io.flotilla.node.metrics.Durations;
import io.flotilla.node.metrics.LatencyEvent;
import io.flotilla.node.metrics.LatencyEvents.History;
import io.flotilla.node.metrics.LatencyEvents.Sample;
import io.flotilla.node.session.CommandBook;
import io.flotilla.node.session.CommandBook.Bindings;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Row;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;

/** LATENCY: what has made this node's clients wait, and how long each command takes. */
final class LatencyCommands {
  private static final String[] LATENCY_TIPS = {
    "nondeterministic_output", "request_policy:all_nodes", "response_policy:special"
  };

  static final List<Row> ROWS =
      List.of(
          Row.container("LATENCY")
              .since("2.8.13")
              .summary("A container for latency diagnostics commands.")
              .complexity("Depends on subcommand."),
          latency("LATENCY LATEST", "Returns the latest latency samples for all events.")
              .tips(LATENCY_TIPS),
          latency("LATENCY HISTORY event", "Returns timestamp-latency samples for an event.")
              .tips(LATENCY_TIPS),
          latency(
                  "LATENCY RESET [event [event ...]]",
                  "Resets the latency data for one or more events.")
              .tips("request_policy:all_nodes", "response_policy:agg_sum"),
          latency("LATENCY DOCTOR", "Returns a human-readable latency analysis report.")
              .tips(LATENCY_TIPS),
          latency("LATENCY GRAPH event", "Returns a latency graph for an event.")
              .tips(LATENCY_TIPS),
          latency(
                  "LATENCY HISTOGRAM [command [command ...]]",
                  "Returns the cumulative distribution of latencies of commands.")
              .since("7.0.0")
              .tips(LATENCY_TIPS),
          Row.node("LATENCY HELP")
              .since("2.8.13")
              .summary("Returns helpful text about the different subcommands.")
              .complexity("O(1)")
              .flags(LOADING, STALE));

  private LatencyCommands() {}

  private static Row latency(String reference, String summary) {
    return Row.node(reference)
        .since("2.8.13")
        .summary(summary)
        .complexity("O(1)")
        .flags(ADMIN, NOSCRIPT, LOADING, STALE);
  }

  static void bind(Bindings bindings) {
    bindings
        .inTurn("latency|latest", Words.prompt(LatencyCommands::latest))
        .inTurn("latency|history", Words.prompt(LatencyCommands::history))
        .inTurn("latency|reset", Words.prompt(LatencyCommands::reset))
        .inTurn(
            "latency|doctor",
            Words.prompt((session, argv) ->
                Words.text(LatencyReports.doctor(session.front().latency(), nowSeconds(session)))))
        .inTurn("latency|graph", Words.prompt(LatencyCommands::graph))
        .inTurn("latency|histogram", Words.lookup(LatencyCommands::histogram));
  }

  private static long nowSeconds(Session session) {
    return session.front().wallMillis() / 1000;
  }

  private static Optional<History> named(Session session, byte[] name) {
    return session.front().latency().histories().stream()
        .filter(each -> each.event().word().equals(Ascii.text(name)))
        .findAny();
  }

  private static Reply latest(Session session, byte[][] argv) {
    List<Reply> told = new ArrayList<>();
    for (History each : session.front().latency().histories()) {
      Sample last = each.samples().getLast();
      told.add(
          Reply.array(
              Reply.bulk(each.event().word()),
              Reply.integer(last.unixSeconds()),
              Reply.integer(last.millis()),
              Reply.integer(each.worstMillis())));
    }
    return Reply.array(told);
  }

  private static Reply history(Session session, byte[][] argv) {
    List<Reply> told = new ArrayList<>();
    for (Sample each : named(session, argv[2]).map(History::samples).orElse(List.of())) {
      told.add(Reply.array(Reply.integer(each.unixSeconds()), Reply.integer(each.millis())));
    }
    return Reply.array(told);
  }

  private static Reply graph(Session session, byte[][] argv) {
    return named(session, argv[2])
        .map(history -> Words.text(LatencyReports.graph(history, nowSeconds(session))))
        .orElseGet(
            () -> Reply.error("ERR No samples available for event '" + Ascii.text(argv[2]) + "'"));
  }

  private static Reply reset(Session session, byte[][] argv) {
    int forgotten = 0;
    for (LatencyEvent event : LatencyEvent.values()) {
      boolean meant =
          argv.length == 2
              || Arrays.stream(argv)
                  .skip(2)
                  .map(Ascii::text)
                  .anyMatch(event.word()::equalsIgnoreCase);
      if (meant && session.front().latency().reset(event)) {
        forgotten++;
      }
    }
    return Reply.integer(forgotten);
  }

  /**
   * LATENCY HISTOGRAM: cumulative counts by powers of two of a microsecond, as Redis tells them.
   */
  private static Reply histogram(Session session, byte[][] argv) {
    Set<String> names = new LinkedHashSet<>();
    for (int i = 2; i < argv.length; i++) {
      names.add(Ascii.text(argv[i]).toLowerCase(Locale.ROOT));
    }
    List<CommandBook.BoundCommand> all = session.front().book().entries();
    Set<CommandBook.BoundCommand> meant = new LinkedHashSet<>(names.isEmpty() ? all : List.of());
    for (String name : names) {
      String container = name + "|";
      for (CommandBook.BoundCommand entry : all) {
        String full = entry.command().fullName();
        if (full.equals(name) || full.startsWith(container)) {
          meant.add(entry);
        }
      }
    }
    List<Reply> told = new ArrayList<>();
    meant.forEach(entry -> addHistogram(told, entry));
    return new Reply.Map(told);
  }

  private static void addHistogram(List<Reply> told, CommandBook.BoundCommand entry) {
    Durations durations = entry.durations();
    List<Reply> buckets = new ArrayList<>();
    long calls = 0;
    for (int i = 0; i < Durations.BUCKETS; i++) {
      if (durations.count(i) > 0) {
        calls += durations.count(i);
        buckets.add(Reply.integer(1L << i));
        buckets.add(Reply.integer(calls));
      }
    }
    if (calls > 0) {
      told.add(Reply.bulk(entry.command().fullName()));
      told.add(
          new Reply.Map(
              List.of(
                  Reply.bulk("calls"),
                  Reply.integer(calls),
                  Reply.bulk("histogram_usec"),
                  new Reply.Map(buckets))));
    }
  }
}
