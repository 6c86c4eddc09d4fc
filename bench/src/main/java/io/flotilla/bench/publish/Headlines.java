package io.flotilla.bench.publish;

import static io.flotilla.bench.publish.Tables.RATE;
import static java.util.stream.Collectors.joining;

import java.util.List;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/**
 * The README's table, from three result files.
 *
 * @param all that of {@code bin/bench all}
 */
record Headlines(Run all, Run everyday, Run applications) {
  private static final String ONE_SHARD = "flotilla-1";
  private static final String THREE_SHARDS = "flotilla-3";

  Page page() {
    return new Page("README.md", List.of(new Page.Block("headline", run -> table())));
  }

  private String table() {
    Table table = Table.ofText("Load", "Result");
    Rows shards = all.rows("shards").where("shards", Tables.DEFAULT_SHARDS);
    for (String load : shards.values("load")) {
      String name = Tables.loadName(load);
      if (name.equals("SET") || name.equals("GET")) {
        table.row(name + ", 50 cluster clients", clusterResult(shards.where("load", load)));
      }
    }
    Rows requests = everyday.rows(EverydayTables.BENCHMARK);
    Rows means =
        requests.where("load", "Geometric mean").where("at", "leader").where("local_reads", "off");
    table.row(
        "Mean of sixteen everyday requests, plain port",
        plainResult(target -> means.of(target).number(EverydayTables.RATIO)));
    Rows jobs = applications.rows("applications").where("load", "BullMQ");
    table.row(
        "BullMQ, plain port",
        plainResult(target -> ratio(jobs.of(target), jobs.of(Tables.SERVER))));
    table.row(
        "Failover",
        "Writes resume %s s after a leader is killed, and %s s after it stops responding"
            .formatted(gapSeconds("failover"), gapSeconds("elections")));

    long errors = requests.total("errors") + jobs.total("errors");
    return table.below(
            "Medians of `bin/bench all`, `everyday` and `applications`: Flotilla %s and %s on %s.\n"
                .formatted(ofAll(Run::version), ofAll(Run::peer), ofAll(Run::host)))
        + (errors == 0 ? "" : "\nErrors: " + errors + ".\n");
  }

  private static String clusterResult(Rows rows) {
    Rows ours = rows.of(THREE_SHARDS);
    return "%s times the rate of Redis Cluster (%s thousand per second)"
        .formatted(
            Rows.format(ratio(ours, rows.of(Tables.CLUSTER)), 2),
            Rows.format(ours.rounds(RATE).inThousands().median(), 1));
  }

  private static String plainResult(ToDoubleFunction<String> ratioOfTarget) {
    return "%s times the rate of Redis on one shard, and %s on three"
        .formatted(
            Rows.format(ratioOfTarget.applyAsDouble(ONE_SHARD), 2),
            Rows.format(ratioOfTarget.applyAsDouble(THREE_SHARDS), 2));
  }

  private static double ratio(Rows ours, Rows peer) {
    return ours.rounds(RATE).relativeTo(peer.rounds(RATE)).median();
  }

  private String gapSeconds(String benchmark) {
    return Rows.format(all.rows(benchmark).column("gap_seconds").median(), 2);
  }

  private String ofAll(Function<Run, String> property) {
    return Stream.of(all, everyday, applications).map(property).distinct().collect(joining(" or "));
  }
}
