package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.CommandFlag.ADMIN;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.NOSCRIPT;
import static io.flotilla.statemachine.command.CommandFlag.STALE;

import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.clusterwide.PeerQueries.Query;
import io.flotilla.node.metrics.DurationHistogram;
import io.flotilla.node.metrics.LatencyEvent;
import io.flotilla.node.metrics.LatencyEvents.History;
import io.flotilla.node.metrics.LatencyEvents.Sample;
import io.flotilla.node.session.BoundCommand;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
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
 * The LATENCY subcommands, which report latency spikes and per-command latency histograms: of this
 * node, or at the plain port of all nodes.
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

  /** A subcommand that presents the latency events. */
  private interface Report {
    Reply of(Session session, byte[][] argv, List<History> histories);
  }

  static void bind(Bindings bindings, PeerQueries queries) {
    queries.serveNow(
        Query.LATENCY_EVENTS,
        request ->
            request.context().latency().histories().stream().map(LatencyAnswers::encode).toList());
    queries.serveNow(Query.LATENCY_RESET, request -> reset(request.context(), request.argv()));
    queries.serveNow(
        Query.LATENCY_HISTOGRAM, request -> histograms(request.context(), request.argv()));
    bindings
        .inOrder("latency|latest", report(queries, (session, argv, all) -> latest(all)))
        .inOrder("latency|history", report(queries, (session, argv, all) -> history(argv, all)))
        .inOrder("latency|doctor", report(queries, (session, argv, all) -> doctor(session, all)))
        .inOrder("latency|graph", report(queries, LatencyCommands::graph))
        .inOrder(
            "latency|reset",
            queries.command(Query.LATENCY_RESET, (argv, answers) -> distinctCount(answers)))
        .inOrder(
            "latency|histogram",
            queries.command(Query.LATENCY_HISTOGRAM, (argv, answers) -> histogram(answers)));
  }

  private static NodeCommand.Async report(PeerQueries queries, Report report) {
    return (session, argv, later) ->
        queries.askAll(
            session,
            Query.LATENCY_EVENTS,
            argv,
            answers -> report.of(session, argv, LatencyAnswers.histories(answers)),
            later);
  }

  private static Reply doctor(Session session, List<History> histories) {
    long thresholdMillis = session.context().latency().thresholdMillis();
    return CommandUtils.text(
        LatencyReports.doctor(histories, thresholdMillis, nowSeconds(session)));
  }

  private static long nowSeconds(Session session) {
    return session.context().wallMillis() / 1000;
  }

  private static Optional<History> findHistory(List<History> histories, byte[] name) {
    return histories.stream()
        .filter(each -> each.event().eventName().equals(Ascii.text(name)))
        .findAny();
  }

  private static Reply latest(List<History> histories) {
    List<Reply> replies = new ArrayList<>();
    for (History each : histories) {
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

  private static Reply history(byte[][] argv, List<History> histories) {
    List<Reply> replies = new ArrayList<>();
    for (Sample each : findHistory(histories, argv[2]).map(History::samples).orElse(List.of())) {
      replies.add(Reply.array(Reply.integer(each.unixSeconds()), Reply.integer(each.millis())));
    }
    return Reply.array(replies);
  }

  private static Reply graph(Session session, byte[][] argv, List<History> histories) {
    return findHistory(histories, argv[2])
        .map(history -> CommandUtils.text(LatencyReports.graph(history, nowSeconds(session))))
        .orElseGet(
            () -> Reply.error("ERR No samples available for event '" + Ascii.text(argv[2]) + "'"));
  }

  /** Returns the names of the events that had samples. */
  private static List<byte[]> reset(SessionContext context, byte[][] argv) {
    List<byte[]> names = new ArrayList<>();
    for (LatencyEvent event : LatencyEvent.values()) {
      boolean selected =
          argv.length == 2
              || Arrays.stream(argv)
                  .skip(2)
                  .map(Ascii::text)
                  .anyMatch(event.eventName()::equalsIgnoreCase);
      if (selected && context.latency().reset(event)) {
        names.add(Ascii.bytes(event.eventName()));
      }
    }
    return names;
  }

  private static Reply distinctCount(List<List<byte[]>> answers) {
    return Reply.integer(
        answers.stream().flatMap(List::stream).map(Ascii::text).distinct().count());
  }

  private static List<byte[]> histograms(SessionContext context, byte[][] argv) {
    if (CommandUtils.hasTooManyLookups(argv)) {
      throw new CommandException(CommandUtils.TOO_MANY_LOOKUPS);
    }
    Set<String> names = new LinkedHashSet<>();
    for (int i = 2; i < argv.length; i++) {
      names.add(Ascii.text(argv[i]).toLowerCase(Locale.ROOT));
    }
    List<BoundCommand> all = context.registry().entries();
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
    return selected.stream()
        .filter(entry -> entry.calls() > 0)
        .map(LatencyAnswers::encode)
        .toList();
  }

  /** LATENCY HISTOGRAM: cumulative counts in power-of-two microsecond buckets, as in Redis. */
  private static Reply histogram(List<List<byte[]>> answers) {
    List<Reply> replies = new ArrayList<>();
    LatencyAnswers.histograms(answers)
        .forEach((name, counts) -> addHistogram(replies, name, counts));
    return new Reply.Map(replies);
  }

  private static void addHistogram(List<Reply> replies, String name, long[] counts) {
    List<Reply> buckets = new ArrayList<>();
    long calls = 0;
    for (int i = 0; i < DurationHistogram.BUCKETS; i++) {
      if (counts[i] > 0) {
        calls += counts[i];
        buckets.add(Reply.integer(1L << i));
        buckets.add(Reply.integer(calls));
      }
    }
    if (calls > 0) {
      replies.add(Reply.bulk(name));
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
