package io.flotilla.bench;

import io.flotilla.bench.load.LoadStats;
import io.flotilla.bench.server.BenchException;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.StringJoiner;
import java.util.function.Supplier;
import tools.jackson.databind.node.ObjectNode;

/** The results of {@link SizeBenchmark} for one server and dataset, printed as they arrive. */
final class SizeResults {
  private static final List<String> SUMS = List.of("errors", "elections", "full_collections");
  private static final List<String> MAXIMA =
      List.of("slowest_request_millis", "longest_gc_pause_millis", "resident_mib");
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("HH:mm:ss", Locale.ROOT);

  private final Supplier<ObjectNode> rows;
  private final String target;
  private final String dataset;
  private final Map<String, Double> summary = new LinkedHashMap<>();
  private boolean failed;
  private boolean anomalous;

  SizeResults(Supplier<ObjectNode> rows, String target, String dataset) {
    this.rows = rows;
    this.target = target;
    this.dataset = dataset;
  }

  String name() {
    return target + "-" + dataset;
  }

  /** Returns the figures that every load reports, in a map that the caller may extend. */
  static Map<String, Double> figuresOf(LoadStats stats) {
    Map<String, Double> figures = new LinkedHashMap<>();
    figures.put("seconds", stats.seconds());
    figures.put("per_second", stats.perSecond());
    figures.put("errors", (double) stats.errorCount());
    figures.put("p50_millis", stats.percentileMillis(50));
    figures.put("p99_millis", stats.percentileMillis(99));
    figures.put("slowest_request_millis", stats.slowestMillis());
    if (stats.sendDelayMillis() > 0) {
      figures.put("generator_delay_millis", stats.sendDelayMillis());
    }
    return figures;
  }

  /** Prints and records the figures of one phase, and its errors by message. */
  void add(String phase, Map<String, Double> figures, Map<String, Long> errors) {
    ObjectNode row = row(phase);
    figures.forEach(row::put);
    StringJoiner line = new StringJoiner(", ");
    figures.forEach((name, value) -> line.add(label(name) + " " + format(value)));
    print(phase, line.toString());
    errors.forEach((message, count) -> {
      row.withObjectProperty("errors_by_message").put(message, count);
      System.out.println("    " + count + " x " + message);
    });
    anomalous |= !errors.isEmpty();
  }

  /** Adds the counts and maxima of a phase without faults to the summary. */
  void accumulate(Map<String, Double> figures) {
    figures.forEach((name, value) -> {
      if (SUMS.contains(name)) {
        summary.merge(name, value, Double::sum);
        anomalous |= value > 0;
      } else if (MAXIMA.contains(name)) {
        summary.merge(name, value, Math::max);
      }
    });
  }

  void summarize(String name, double value) {
    summary.put(name, value);
  }

  void addSummary() {
    add("summary", summary, Map.of());
  }

  /** Records that a phase could not be completed. */
  void fail(String phase, RuntimeException cause) {
    failed = true;
    String message = String.valueOf(cause instanceof BenchException ? cause.getMessage() : cause);
    row(phase).put("failure", message);
    print(phase, "FAILED: " + message.strip());
  }

  boolean failed() {
    return failed;
  }

  /** Whether there was a failure, an error, or an unprovoked election or full collection. */
  boolean needsLogs() {
    return failed || anomalous;
  }

  /** Returns a table of this summary beside the peer's. */
  List<List<String>> compareWith(SizeResults peer) {
    List<List<String>> table = new ArrayList<>();
    table.add(List.of(dataset, target, peer.target, "ratio"));
    summary.forEach((name, ours) -> {
      Double theirs = peer.summary.get(name);
      String ratio = theirs == null || theirs == 0 ? "" : Report.ratio(ours / theirs);
      table.add(List.of(label(name), format(ours), theirs == null ? "" : format(theirs), ratio));
    });
    return table;
  }

  private ObjectNode row(String phase) {
    return rows.get().put("target", target).put("dataset", dataset).put("phase", phase);
  }

  private void print(String phase, String text) {
    String time = TIME.format(LocalTime.now(ZoneOffset.UTC));
    System.out.println(time + " " + name() + " " + phase + ": " + text);
  }

  private static String label(String name) {
    return name.replace("_millis", " ms").replace("_mib", " MiB").replace('_', ' ');
  }

  private static String format(double value) {
    return String.format(Locale.ROOT, value >= 100 || value % 1 == 0 ? "%.0f" : "%.1f", value);
  }
}
