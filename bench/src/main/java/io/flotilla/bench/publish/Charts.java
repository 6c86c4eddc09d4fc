package io.flotilla.bench.publish;

import static io.flotilla.bench.publish.Tables.FLOTILLA;
import static io.flotilla.bench.publish.Tables.REDIS;

import io.flotilla.bench.publish.LineChart.Line;
import io.flotilla.bench.publish.LineChart.Panel;
import io.flotilla.bench.publish.LineChart.Point;
import java.util.List;

/** The published charts. Each method maps the fields that a benchmark reports to lines. */
final class Charts {
  private Charts() {}

  static LineChart latency(Run run) {
    Rows set = run.rows("latency").matching("load", "leader SET .*");
    Rows get = run.rows("latency").matching("load", "leader GET .*");
    String x = "offered_per_second";
    return new LineChart(
        "Latency against offered load",
        "Requests per second",
        Axis::linear,
        List.of("Flotilla", run.peer()),
        List.of(
            besideRedis("SET, p50 in ms", set, x, "p50_millis"),
            besideRedis("SET, p99 in ms", set, x, "p99_millis"),
            besideRedis("GET, p50 in ms", get, x, "p50_millis"),
            besideRedis("GET, p99 in ms", get, x, "p99_millis")));
  }

  static LineChart dataset(Run run) {
    Rows rows = Tables.repeatableSizes(run.rows("dataset"));
    return new LineChart(
        "Behavior against dataset size",
        "Keys (logarithmic)",
        Axis::logarithmic,
        List.of("Flotilla", run.peer()),
        List.of(
            besideRedis("SET per second", rows, "keys", "writes_per_second"),
            besideRedis("GET per second", rows, "keys", "reads_per_second"),
            besideRedis("p99 in ms", rows, "keys", "open_loop_p99_millis"),
            besideRedis("Resident memory in MiB", rows, "keys", "resident_mib")));
  }

  static LineChart nodes(Run run) {
    Rows set = run.rows("scale-out").where("load", "SET");
    Rows get = run.rows("scale-out").where("load", "GET");
    return new LineChart(
        "Capacity against nodes",
        "Nodes",
        Axis::linear,
        List.of("One cluster", "Three-node clusters"),
        List.of(
            besideControl("SET per CPU second of the busiest node", set),
            besideControl("GET per CPU second of the busiest node", get)));
  }

  private static Panel besideRedis(String title, Rows rows, String x, String y) {
    return new Panel(title, List.of(line(rows.of(FLOTILLA), x, y), line(rows.of(REDIS), x, y)));
  }

  private static Panel besideControl(String title, Rows rows) {
    String y = "projected_per_second";
    return new Panel(
        title,
        List.of(
            line(rows.matching("target", "1 x .*"), "nodes", y),
            line(rows.matching("target", ".* x 3 nodes"), "nodes", y)));
  }

  private static Line line(Rows rows, String x, String y) {
    return new Line(
        rows.values(x).stream()
            .map(value -> rows.where(x, value))
            .map(row -> new Point(row.number(x), row.rounds(y)))
            .toList());
  }
}
