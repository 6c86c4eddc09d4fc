package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.CommandFlag.ADMIN;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.NOSCRIPT;
import static io.flotilla.statemachine.command.CommandFlag.STALE;

import io.flotilla.node.metrics.DurationHistogram;
import io.flotilla.node.metrics.LatencyEvent;
import io.flotilla.node.metrics.LatencyEvents.History;
import io.flotilla.node.metrics.LatencyEvents.Sample;
import io.flotilla.node.session.BoundCommand;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;

/**
 * The LATENCY subcommands, which report this node's latency spikes and per-command latency
 * histograms.
 */
final class LatencyCommands {
  private static final String[] LATENCY_TIPS = {
    "nondeterministic_output", "request_policy:all_nodes", "response_policy:special"
  };

  static final List<CommandSpec> SPECS =
      List.of(
          CommandSpec.container("LATENCY")
              .since("2.8.13")
              .summary("A container for latency diagnostics commands.")
              .complexity("Depends on subcommand."),
          spec("LATENCY LATEST", "Returns the latest latency samples for all events.")
              .tips(LATENCY_TIPS),
          spec("LATENCY HISTORY event", "Returns timestamp-latency samples for an event.")
              .tips(LATENCY_TIPS),
          spec(
                  "LATENCY RESET [event [event ...]]",
                  "Resets the latency data for one or more events.")
              .tips("request_policy:all_nodes", "response_policy:agg_sum"),
          spec("LATENCY DOCTOR", "Returns a human-readable latency analysis report.")
              .tips(LATENCY_TIPS),
          spec("LATENCY GRAPH event", "Returns a latency graph for an event.").tips(LATENCY_TIPS),
          spec(
                  "LATENCY HISTOGRAM [command [command ...]]",
                  "Returns the cumulative distribution of latencies of commands.")
              .since("7.0.0")
              .tips(LATENCY_TIPS),
          CommandSpec.node("LATENCY HELP")
              .since("2.8.13")
              .summary("Returns helpful text about the different subcommands.")
              .complexity("O(1)")
              .flags(LOADING, STALE));

  private LatencyCommands() {}

  private static CommandSpec spec(String syntax, String summary) {
    return CommandSpec.node(syntax)
        .since("2.8.13")
        .summary(summary)
        .complexity("O(1)")
        .flags(ADMIN, NOSCRIPT, LOADING, STALE);
  }

  static void bind(Bindings bindings) {
    bindings
        .inOrder("latency|latest", CommandUtils.prompt(LatencyCommands::latest))
        .inOrder("latency|history", CommandUtils.prompt(LatencyCommands::history))
        .inOrder("latency|reset", CommandUtils.prompt(LatencyCommands::reset))
        .inOrder(
            "latency|doctor",
            CommandUtils.prompt((session, argv) ->
                CommandUtils.text(
                    LatencyReports.doctor(session.context().latency(), nowSeconds(session)))))
        .inOrder("latency|graph", CommandUtils.prompt(LatencyCommands::graph))
        .inOrder("latency|histogram", CommandUtils.lookup(LatencyCommands::histogram));
  }

  private static long nowSeconds(Session session) {
    return session.context().wallMillis() / 1000;
  }

  private static Optional<History> findHistory(Session session, byte[] name) {
    return session.context().latency().histories().stream()
        .filter(each -> each.event().eventName().equals(Ascii.text(name)))
        .findAny();
  }

  private static Reply latest(Session session, byte[][] argv) {
    List<Reply> replies = new ArrayList<>();
    for (History each : session.context().latency().histories()) {
      Sample last = each.samples().getLast();
      replies.add(
          Reply.array(
              Reply.bulk(each.event().eventName()),
              Reply.integer(last.unixSeconds()),
              Reply.integer(last.millis()),
              Reply.integer(each.worstMillis())));
    }
    return Reply.array(replies);
  }

  private static Reply history(Session session, byte[][] argv) {
    List<Reply> replies = new ArrayList<>();
    for (Sample each : findHistory(session, argv[2]).map(History::samples).orElse(List.of())) {
      replies.add(Reply.array(Reply.integer(each.unixSeconds()), Reply.integer(each.millis())));
    }
    return Reply.array(replies);
  }

  private static Reply graph(Session session, byte[][] argv) {
    return findHistory(session, argv[2])
        .map(history -> CommandUtils.text(LatencyReports.graph(history, nowSeconds(session))))
        .orElseGet(
            () -> Reply.error("ERR No samples available for event '" + Ascii.text(argv[2]) + "'"));
  }

  private static Reply reset(Session session, byte[][] argv) {
    int resetCount = 0;
    for (LatencyEvent event : LatencyEvent.values()) {
      boolean selected =
          argv.length == 2
              || Arrays.stream(argv)
                  .skip(2)
                  .map(Ascii::text)
                  .anyMatch(event.eventName()::equalsIgnoreCase);
      if (selected && session.context().latency().reset(event)) {
        resetCount++;
      }
    }
    return Reply.integer(resetCount);
  }

  /** LATENCY HISTOGRAM: cumulative counts in power-of-two microsecond buckets, as in Redis. */
  private static Reply histogram(Session session, byte[][] argv) {
    Set<String> names = new LinkedHashSet<>();
    for (int i = 2; i < argv.length; i++) {
      names.add(Ascii.text(argv[i]).toLowerCase(Locale.ROOT));
    }
    List<BoundCommand> all = session.context().registry().entries();
    Set<BoundCommand> selected = new LinkedHashSet<>(names.isEmpty() ? all : List.of());
    for (String name : names) {
      String container = name + "|";
      for (BoundCommand entry : all) {
        String full = entry.command().fullName();
        if (full.equals(name) || full.startsWith(container)) {
          selected.add(entry);
        }
      }
    }
    List<Reply> replies = new ArrayList<>();
    selected.forEach(entry -> addHistogram(replies, entry));
    return new Reply.Map(replies);
  }

  private static void addHistogram(List<Reply> replies, BoundCommand entry) {
    DurationHistogram durations = entry.durations();
    List<Reply> buckets = new ArrayList<>();
    long calls = 0;
    for (int i = 0; i < DurationHistogram.BUCKETS; i++) {
      if (durations.count(i) > 0) {
        calls += durations.count(i);
        buckets.add(Reply.integer(1L << i));
        buckets.add(Reply.integer(calls));
      }
    }
    if (calls > 0) {
      replies.add(Reply.bulk(entry.command().fullName()));
      replies.add(
          new Reply.Map(
              List.of(
                  Reply.bulk("calls"),
                  Reply.integer(calls),
                  Reply.bulk("histogram_usec"),
                  new Reply.Map(buckets))));
    }
  }
}
